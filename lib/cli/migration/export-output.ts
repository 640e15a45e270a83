/** Writes an export to standard output, and an export or a backup to a file. */
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { type FileHandle, realpath, rm, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ZooKeeperError } from '../../model/errors.ts'
import { renameEntry, syncDirectory, syncFile, withFile } from '../../platform/files/durable-file.ts'
import type { Output } from '../output.ts'

const BLOCK_LENGTH = 64 * 1024

export async function printLines(lines: Iterable<string>, out: Output, signal: AbortSignal): Promise<void> {
  for (const block of blocksOf(lines)) {
    signal.throwIfAborted()
    out.text(block.trimEnd())
    await out.drained()
  }
}

/** Replaces the file atomically, with mode 0600 since it may hold secrets. Rejects with STORAGE_FAILED. */
export async function saveFile(
  content: Iterable<string> | AsyncIterable<Uint8Array>,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  // Under Yarn's Plug'n'Play, `writeFile` takes no iterable.
  const write = async (handle: FileHandle): Promise<void> => {
    for await (const piece of content) await handle.writeFile(piece, { signal })
  }
  try {
    const exists = existsSync(file)
    // A rename would replace a pipe or a device instead of writing to it.
    if (exists && !(await stat(file)).isFile()) return await withFile(file, 'w', write)
    const target = exists ? await realpath(file) : file
    const temporary = `${target}.${randomUUID()}.tmp`
    try {
      await withFile(temporary, 'wx', handle => write(handle).then(() => syncFile(handle)))
      await renameEntry(temporary, target)
      await syncDirectory(dirname(target))
    } finally {
      await rm(temporary, { force: true })
    }
  } catch (cause) {
    if (cause instanceof ZooKeeperError) throw cause
    throw new ZooKeeperError('STORAGE_FAILED', `${file} cannot be written: ${(cause as Error).message}`, { cause })
  }
}

export function* blocksOf(lines: Iterable<string>): Generator<string> {
  let block = ''
  for (const line of lines) {
    block += `${line}\n`
    if (block.length < BLOCK_LENGTH) continue
    yield block
    block = ''
  }
  if (block !== '') yield block
}
