/** The files that lie beside the store in the default folder of `start()`. */
import { randomUUID } from 'node:crypto'
import { link, mkdir, readFile, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { removeFile, syncDirectory, unlessMissing, writeDurably } from '../../platform/files/durable-file.ts'

const NAMES = ['.gitignore', 'secret']

/**
 * Returns a function that writes these files again if they are missing. A leader makes a deleted store again, as after
 * `git clean`, and no later process could open that store without its secret.
 */
export function fileKeeper(storeUrl: string): () => Promise<void> {
  const folder = dirname(fileURLToPath(storeUrl))
  const texts = new Map<string, string>()
  return async () => {
    for (const file of NAMES.map(name => join(folder, name))) {
      const text = await readFile(file, 'utf8').catch(unlessMissing)
      if (text !== undefined) texts.set(file, text)
      else if (texts.has(file)) await createOnce(file, texts.get(file)!)
    }
  }
}

/** The file appears whole or not at all. */
export async function createOnce(file: string, text: string): Promise<void> {
  if (await stat(file).catch(unlessMissing)) return
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
  const draft = `${file}.${randomUUID()}`
  await writeDurably(draft, Buffer.from(text))
  try {
    await link(draft, file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  } finally {
    await removeFile(draft)
  }
  await Promise.all([dirname(file), dirname(dirname(file))].map(syncDirectory))
}
