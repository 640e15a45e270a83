/**
 * The znodes of a checkpoint in memory. They are a frozen state of the replica's own table, so a peer has one tree.
 * - A snapshot has the same znodes as on a disk. A system znode is in it only as an image or a checkpoint has given it.
 */
import { FrozenZnodes } from '../../core/table/frozen-znodes.ts'
import { contentState } from '../../core/tree/digest.ts'
import { type SharedChanges, SharedZnodes } from '../../core/tree/shared-znodes.ts'
import { SYSTEM_PATHS, stored } from '../../core/tree/stored-znode.ts'
import type { StoredZnode, Znode } from '../../model/tree/znode.ts'

const isSystem = (path: string) => (SYSTEM_PATHS as readonly string[]).includes(path)
const storedAt = (path: string, znode: Znode) => stored(znode, znode.acl, contentState(path, znode.data))

/** Immutable. */
export class MemoryZnodes {
  readonly #frozen: FrozenZnodes
  readonly #system: ReadonlyMap<string, StoredZnode>

  constructor(frozen = new FrozenZnodes(), system: ReadonlyMap<string, StoredZnode> = new Map()) {
    this.#frozen = frozen
    this.#system = system
  }

  /** Changes without `frozen` take a copy of all znodes. A replica never makes such changes for this storage. */
  after({ nodes, frozen }: SharedChanges): MemoryZnodes {
    if (frozen === undefined) return this.copy(nodes).checkpoint()
    const system = new Map(this.#system)
    for (const path of SYSTEM_PATHS) {
      const znode = nodes.get(path)
      if (znode !== undefined) system.set(path, storedAt(path, znode))
    }
    return new MemoryZnodes(frozen, system)
  }

  copy(changes: SharedChanges['nodes'] = new Map()): LoadedZnodes {
    const loaded = new LoadedZnodes()
    for (const [path, znode] of this) if (!changes.has(path)) loaded.add(path, znode)
    for (const [path, znode] of changes) if (znode !== undefined) loaded.add(path, storedAt(path, znode))
    return loaded
  }

  /** In the order of snapshots. */
  *[Symbol.iterator](): Generator<readonly [path: string, znode: StoredZnode], void, undefined> {
    for (const [path, inTable] of this.#frozen) {
      const znode = isSystem(path) ? this.#system.get(path) : inTable
      if (znode !== undefined) yield [path, znode]
    }
  }
}

/** The znodes for a new replica. */
export class LoadedZnodes extends SharedZnodes {
  readonly #system = new Map<string, StoredZnode>()

  override add(path: string, znode: StoredZnode): boolean {
    if (isSystem(path)) this.#system.set(path, znode)
    return super.add(path, znode)
  }

  /** Call it after the last `add`. */
  checkpoint(): MemoryZnodes {
    return new MemoryZnodes(this.freeze(), this.#system)
  }
}
