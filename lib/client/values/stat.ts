/**
 * A znode's Stat for applications. Zxids and the owner are bigints, and 0n means no owner.
 * ZooKeeper: the Stat record. model/tree/znode.ts has the replica's own form.
 */
import { sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import type { Stat as ModelStat } from '../../model/tree/znode.ts'
import { zxidToBigint } from '../../model/zxid.ts'

/**
 * The metadata of a znode. `JSON.stringify` writes its bigints as decimal strings.
 *
 * A copy by `{ ...stat }` or `structuredClone` has plain bigints, which JSON refuses. Versions wrap, so compare them
 * only for equality, and order states by `mzxid`. In a request, the version −1 matches any. `update` and `transact`
 * also work at that version, except that `update` rejects with BAD_VERSION on Apache ZooKeeper.
 */
export interface Stat {
  /** The transaction that created the znode. */
  readonly czxid: bigint
  /** The transaction that last set its data. */
  readonly mzxid: bigint
  /** The transaction that last created or deleted one of its children. */
  readonly pzxid: bigint
  /** When it was created and its data last set: wall-clock milliseconds of the leader. */
  readonly ctime: number
  readonly mtime: number
  /** How often its data, its children and its ACL have changed. Signed 32 bits, wraps. */
  readonly version: number
  readonly cversion: number
  readonly aversion: number
  /** The session that owns it, if it is ephemeral; 0n for every other znode, as in ZooKeeper. */
  readonly ephemeralOwner: bigint
  /** In bytes. */
  readonly dataLength: number
  readonly numChildren: number
}

export function toStat(stat: ModelStat): Stat {
  return withJsonForm({
    czxid: zxidToBigint(stat.czxid),
    mzxid: zxidToBigint(stat.mzxid),
    pzxid: zxidToBigint(stat.pzxid),
    ctime: stat.ctime,
    mtime: stat.mtime,
    version: stat.version,
    cversion: stat.cversion,
    aversion: stat.aversion,
    ephemeralOwner: stat.ephemeralOwner === undefined ? 0n : sessionIdToBigint(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  })
}
