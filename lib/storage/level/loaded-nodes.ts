/**
 * Decodes the znodes of a tree as they are read from disk, into the table that the replica then uses.
 * Before: tree-reader.ts, received-tree.ts. After: core/tree/loaded-znodes.ts.
 */
import { decodeStoredZnode, SharedParts } from '../../codec/tree-codec.js'
import { LoadedZnodes } from '../../core/tree/loaded-znodes.js'
import { pathState } from '../../model/crc32.js'
import { ZooKeeperError } from '../../model/errors.js'

export class LoadedNodes extends LoadedZnodes {
  readonly #shared = new SharedParts()
  #hasTwice = false

  /**
   * Adds the znode entry frame[start, end). If `trusted`, its checksum is not verified again.
   * Throws DATA_CORRUPT or DATA_TOO_NEW.
   */
  add(path: string, frame: Buffer, start: number, end: number, trusted: boolean): void {
    const znode = decodeStoredZnode(frame, start, end, pathState(path), this.#shared, trusted)
    if (!this.contents.add(path, znode)) this.#hasTwice = true
  }

  /** Called after the last `add`. Throws DATA_CORRUPT when a path came twice. */
  end(): void {
    if (this.#hasTwice) throw new ZooKeeperError('DATA_CORRUPT', 'a znode is there twice')
  }
}
