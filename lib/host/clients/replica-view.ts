/**
 * Reads this peer's replica synchronously, and caches decoded data.
 *
 * - Reads have no session order, and the replica may lag behind the leader. `zxid` shows its progress.
 * - The result of a look-up is a value. Later writes change only `numChildren` and `cversion` of its `stat`.
 * - A snapshot replaces the whole replica, so each look-up fetches the current one.
 */
import { type Stat, toStat } from '../../client/values/stat.ts'
import type { DataTree } from '../../core/tree/data-tree.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { sumOfDigest } from '../../model/tree/digest.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { zxidToBigint } from '../../model/zxid.ts'
import type { SteppedCore } from '../stepped-core.ts'

/** A znode at the moment of the look-up. */
export interface ViewedZnode {
  /** Shared by all look-ups of this value, and possibly with the replica. Do not modify the bytes. */
  readonly data: Uint8Array | null
  /** Built on each access. `numChildren` and `cversion` are current as of that access. */
  readonly stat: Stat
}

/** `peer.view`: synchronous reads of this peer's replica. */
export interface ReplicaView {
  /** The last transaction that this replica has applied. */
  readonly zxid: bigint
  /** A 64-bit checksum of the whole state. Replicas at the same zxid have the same digest. */
  readonly digest: bigint
  /** @example peer.view.get('/config')?.data */
  get(path: string): ViewedZnode | undefined
  exists(path: string): boolean
  /** Sorted names; undefined when there is no such znode. */
  children(path: string): readonly string[] | undefined
}

export class LocalView implements ReplicaView {
  readonly #core: Pick<SteppedCore, 'replica'>
  readonly #decoded = new DecodedData()

  constructor(core: Pick<SteppedCore, 'replica'>) {
    this.#core = core
  }

  get zxid(): bigint {
    return zxidToBigint(this.#core.replica.zxid)
  }

  get digest(): bigint {
    const { high, low } = sumOfDigest(this.#core.replica.digest)
    return (BigInt(high) << 32n) | BigInt(low)
  }

  get(path: string): ViewedZnode | undefined {
    const tree = this.#core.replica.tree
    const znode = tree.get(path)
    return znode === undefined ? undefined : new LookedUp(tree, path, znode, this.#decoded)
  }

  exists(path: string): boolean {
    return this.#core.replica.tree.has(path)
  }

  children(path: string): readonly string[] | undefined {
    const tree = this.#core.replica.tree
    return tree.has(path) ? [...tree.childrenOf(path)].sort() : undefined
  }
}

class LookedUp implements ViewedZnode {
  readonly #tree: DataTree
  readonly #path: string
  readonly #znode: Znode
  readonly #decoded: DecodedData

  constructor(tree: DataTree, path: string, znode: Znode, decoded: DecodedData) {
    this.#tree = tree
    this.#path = path
    this.#znode = znode
    this.#decoded = decoded
  }

  get data(): Uint8Array | null {
    const { data } = this.#znode
    return typeof data === 'string' ? this.#decoded.bytesOf(this.#path, data) : data
  }

  get stat(): Stat {
    const now = this.#tree.get(this.#path)
    const stat = toStat(this.#tree.statOf(this.#path, this.#znode))
    return now?.cversion === this.#znode.cversion ? stat : withChildrenOf(this.#tree.stat(this.#path, now), stat)
  }

  toJSON(): ViewedZnode {
    return { data: this.data, stat: this.stat }
  }
}

/** A copy of `stat` with the current counts of children. `now` is undefined if the znode is deleted. */
export function withChildrenOf(now: Pick<Stat, 'cversion' | 'numChildren'> | undefined, stat: Stat): Stat {
  const { cversion, numChildren } = now ?? { cversion: (stat.cversion + stat.numChildren) | 0, numChildren: 0 }
  return withJsonForm({ ...stat, cversion, numChildren })
}

/** About 2 MiB with the longest strings (znode-data.ts). */
const DECODED_MAX = 4096

/** Caches the bytes of recently read values by path. The cache is cleared when it is full. */
class DecodedData {
  readonly #entries = new Map<string, { readonly data: string; readonly bytes: Uint8Array | null }>()

  bytesOf(path: string, data: string): Uint8Array | null {
    const known = this.#entries.get(path)
    if (known?.data === data) return known.bytes
    const bytes = bytesOfData(data)
    if (this.#entries.size >= DECODED_MAX) this.#entries.clear()
    this.#entries.set(path, { data, bytes })
    return bytes
  }
}
