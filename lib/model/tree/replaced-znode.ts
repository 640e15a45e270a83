import type { SessionId } from '../ids.js'
import type { Zxid } from '../zxid.js'
import type { Znode } from './znode.js'

/** A znode without the counters of its children. */
export type ReplacedState = Omit<Znode, 'pzxid' | 'cversion'>

/** A state that a znode had until a txn replaced it. */
export interface ReplacedZnode {
  readonly path: string
  /** Undefined if the txn created the znode. */
  readonly before: ReplacedState | undefined
  /** `zxid`, `time` and `session` are those of the replacing txn. */
  readonly zxid: Zxid
  readonly time: number
  readonly session: SessionId
}
