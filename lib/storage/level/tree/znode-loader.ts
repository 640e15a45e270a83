/** Decodes the znodes of a tree as they are read from disk, into the table that the replica then uses. */

import { IndexedZnodes } from '../../../core/tree/indexed-znodes.js'
import type { SnapshotChunkReader } from '../../../model/codec/snapshot-chunk.js'
import { decodeStoredZnode, SharedParts } from '../../../model/codec/tree-codec.js'
import { pathState } from '../../../model/crc32.js'
import { ZooKeeperError } from '../../../model/errors.js'

export class ZnodeLoader extends IndexedZnodes {
  readonly #shared = new SharedParts()
  /** Single znodes whose outdated pack entry has not been seen yet. */
  readonly #singles = new Set<string>()
  #hasDuplicate = false

  /** Adds the znode entry at the end of `entry`. Singles come before packs. Throws DATA_CORRUPT or DATA_TOO_NEW. */
  addSingle(path: string, entry: Buffer, start: number): void {
    if (!this.#add(path, entry, start, entry.length, false)) this.#hasDuplicate = true
    this.#singles.add(path)
  }

  /** Adds a chunk's current entry, which its checksum covers, unless a single overrides it. Throws as `addSingle`. */
  addPacked(path: string, { frame, valueStart, valueEnd }: SnapshotChunkReader): void {
    if (!this.#add(path, frame, valueStart, valueEnd, true) && !this.#singles.delete(path)) this.#hasDuplicate = true
  }

  /** For a znode that was deleted after its pack was written. */
  remove(path: string): void {
    const znode = this.contents.znodes.get(path)
    if (znode !== undefined) this.contents.remove(path, znode)
  }

  #add(path: string, frame: Buffer, start: number, end: number, trusted: boolean): boolean {
    return this.contents.add(path, decodeStoredZnode(frame, start, end, pathState(path), this.#shared, trusted))
  }

  /** Called after the last znode. Throws DATA_CORRUPT if a path occurred twice. */
  end(): void {
    this.#singles.clear()
    if (this.#hasDuplicate) throw new ZooKeeperError('DATA_CORRUPT', 'a znode occurs twice')
  }
}
