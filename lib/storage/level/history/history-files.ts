/**
 * The files with the znode history's states, one per checkpoint. Each is written once and released whole. Inside
 * LevelDB, compactions would rewrite them several times.
 * - A file and its name are durable before the index refers to it.
 * - The next file overwrites the last released one. Allocating new page-cache pages took two to ten times the CPU time
 *   (measured).
 */

import { constants, readdir, rename } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from '../../../model/codec/checksum.js'
import type { HistoryPiece } from '../../../model/tree/history-piece.js'
import { formatZxid, type Zxid } from '../../../model/zxid.js'
import { syncDirectory, unlessMissing, withFile } from '../directory/durable-file.js'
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
  await withFile(location, constants.O_WRONLY | constants.O_CREAT, async handle => {
    const { bytesWritten } = await handle.writev(pieces.map(({ states }) => states))
    if (bytesWritten !== offset) throw new Error(`wrote only ${bytesWritten} of ${offset} bytes to ${location}`)
    await handle.truncate(offset)
    await handle.sync()
  })
  await syncDirectory(directory)
  return stored
}

/** The states of a piece. Undefined if they are deleted or damaged. */
export function readPiece(directory: string, piece: StoredPiece): Promise<Uint8Array | undefined> {
  return withFile(path.join(directory, nameOf(piece.file)), 'r', async handle => {
    const { buffer } = await handle.read(Buffer.alloc(piece.length), 0, piece.length, piece.offset)
    return crc32(buffer) === piece.checksum ? buffer : undefined
  }).catch(unlessMissing)
}

/** Releases the files that contain none of these pieces. Each becomes the spare file, replacing the previous one. */
export async function releaseOtherFiles(directory: string, kept: readonly StoredPiece[]): Promise<void> {
  const names = new Set(kept.map(({ file }) => nameOf(file)))
  for (const name of await readdir(directory))
    if (name.endsWith(ENDING) && !names.has(name))
      await rename(path.join(directory, name), path.join(directory, SPARE)).catch(unlessMissing)
}

function nameOf(file: Zxid): string {
  return `${formatZxid(file)}${ENDING}`
}
