import type { Znode } from './znode.js'

/** One znode that a txn has touched, before and after it. */
export interface TouchedZnode {
  readonly path: string
  /** Undefined if the txn created it. */
  readonly before: Znode | undefined
  /** Undefined if the txn deleted it. */
  readonly after: Znode | undefined
  /** The child count of `after` at that moment, for its Stat. */
  readonly numChildren: number
}
