/**
 * Metadata files: small texts beside the databases. docs/internals/format.md "Metadata files".
 * - A file is replaced atomically. Its last line is the CRC32 of its text.
 * - It needs no open store, so a peer can have one before it has an id. A repair leaves it in place.
 */
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import { writeAtomically } from '../../../platform/files/durable-file.ts'
import type { NoteName } from '../../storage.ts'
import { asStorageError } from '../leveldb/fail-stop.ts'
import { checksumOf } from './identity.ts'
import { locateData, ownDirectory } from './own-directory.ts'

/** Undefined if there is no such file. Rejects with DATA_CORRUPT or STORAGE_FAILED. */
export async function readNote(dataDir: string, name: NoteName): Promise<string | undefined> {
  try {
    const file = fileOf(await locateData(dataDir), name)
    const content = await readFile(file, 'utf8')
    const text = content.slice(0, content.lastIndexOf('\ncrc32 '))
    if (content !== withChecksum(text)) throw new ZooKeeperError('DATA_CORRUPT', `${file} is damaged`)
    return text
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw asStorageError(`reading ${fileOf(dataDir, name)}`, error)
  }
}

/**
 * Creates `dataDir` if it is missing. Rejects with STORAGE_FAILED, or with DATA_CORRUPT if it holds foreign files.
 * @param isOpen `dataDir` is the directory of an open store, and is not created again
 */
export async function saveNote(dataDir: string, name: NoteName, text: string, isOpen = false): Promise<void> {
  try {
    const location = isOpen ? dataDir : (await ownDirectory(dataDir, () => undefined)).location
    await writeAtomically(fileOf(location, name), Buffer.from(withChecksum(text)))
  } catch (error) {
    throw asStorageError(`saving ${fileOf(dataDir, name)}`, error)
  }
}

function fileOf(location: string, name: NoteName): string {
  return path.join(location, `${name}.note`)
}

function withChecksum(text: string): string {
  return `${text}\ncrc32 ${checksumOf(text)}\n`
}
