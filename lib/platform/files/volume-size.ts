/** The size of the volume that has a path. */
import { statfs } from 'node:fs/promises'

/** `freeBytes` is for an ordinary user, without the bytes that are reserved for root. */
export async function volumeOf(location: string): Promise<{ readonly bytes: number; readonly freeBytes: number }> {
  const volume = await statfs(location)
  // Blocks are counted in `frsize`, which Node.js 26.15 has and 26.0 lacks. On virtiofs, `bsize` is 256 times as large.
  const blockBytes = (volume as { frsize?: number }).frsize || volume.bsize
  return { bytes: volume.blocks * blockBytes, freeBytes: volume.bavail * blockBytes }
}
