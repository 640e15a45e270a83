/**
 * The files with the states of a history, one for each checkpoint. They are written once and given up whole. Inside
 * LevelDB, compactions would write them several times.
 * - A file and its name are durable before the index names it.
 * - The last file that was given up is overwritten by the next one. New pages of the system's cache took two to ten
 *   times the CPU time (measured).
 */
import { constants, open, readdir, rename } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from '../../../model/codec/checksum.js'
import type { HistoryPiece } from '../../../model/tree/history-piece.js'
import { formatZxid, type Zxid } from '../../../model/zxid.js'
import { syncDirectory } from '../directory/durable-file.js'
import type { StoredPiece } from './history-index.js'

const ENDING = '.states'
const SPARE = 'spare'

export async function writePieces(directory: string, pieces: readonly HistoryPiece[]): Promise<StoredPiece[]> {
  const file = pieces.at(-1)?.last
  if (file === undefined) return []
  const stored: StoredPiece[] = []
  let offset = 0
  for (const { states, ...summary } of pieces) {
    stored.push({ ...summary, file, offset, length: states.length, checksum: crc32(states) })
    offset += states.length
  }
  const location = path.join(directory, nameOf(file))
  await rename(path.join(directory, SPARE), location).catch(unlessMissing)
  const handle = await open(location, constants.O_WRONLY | constants.O_CREAT, 0o600)
  try {
    const { bytesWritten } = await handle.writev(pieces.map(({ states }) => states))
    if (bytesWritten !== offset) throw new Error(`the disk took ${bytesWritten} of ${offset} bytes for ${location}`)
    await handle.truncate(offset)
    await handle.sync()
  } finally {
    await handle.close()
  }
  await syncDirectory(directory)
  return stored
}

/** The states of a piece. Undefined if they are deleted or damaged. */
export async function readPiece(directory: string, piece: StoredPiece): Promise<Uint8Array | undefined> {
  const handle = await open(path.join(directory, nameOf(piece.file))).catch(unlessMissing)
  if (handle === undefined) return undefined
  try {
    const { buffer } = await handle.read(Buffer.alloc(piece.length), 0, piece.length, piece.offset)
    return crc32(buffer) === piece.checksum ? buffer : undefined
  } finally {
    await handle.close()
  }
}

/** Gives up the files that have none of these pieces. Each replaces the spare one. */
export async function giveUpOtherFiles(directory: string, kept: readonly StoredPiece[]): Promise<void> {
  const names = new Set(kept.map(({ file }) => nameOf(file)))
  for (const name of await readdir(directory))
    if (name.endsWith(ENDING) && !names.has(name))
      await rename(path.join(directory, name), path.join(directory, SPARE)).catch(unlessMissing)
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}

function nameOf(file: Zxid): string {
  return `${formatZxid(file)}${ENDING}`
}
