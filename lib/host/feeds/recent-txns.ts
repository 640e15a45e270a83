/**
 * The most recently applied txns. They bridge the gap between the end of the durable log and the live feed.
 * - It has every txn after `from` that touches the tree.
 * - It is bounded. A subscription that is too far behind keeps reading the log.
 */
import type { Proposal } from '../../model/messages/proposal.js'
import type { TouchedZnode } from '../../model/tree/znode.js'
import { isAfter, type Zxid } from '../../model/zxid.js'

/** More than a peer may have applied before its own disk has it (core/zab/zab-log.ts). */
const TXNS_MAX = 8192
const BYTES_MAX = 64 * 1024 * 1024

export interface AppliedTxn {
  readonly proposal: Proposal
  readonly touched: readonly TouchedZnode[]
}

export class RecentTxns {
  #from: Zxid
  #txns: AppliedTxn[] = []
  #bytes = 0

  constructor(from: Zxid) {
    this.#from = from
  }

  push(txn: AppliedTxn): void {
    this.#txns.push(txn)
    this.#bytes += bytesOf(txn)
    if (this.#txns.length <= TXNS_MAX && this.#bytes <= BYTES_MAX) return
    const dropped = this.#txns.splice(0, Math.ceil(this.#txns.length / 2))
    this.#from = dropped.at(-1)!.proposal.zxid
    for (const each of dropped) this.#bytes -= bytesOf(each)
  }

  /** The txns after `at`. Undefined if some of them are gone. */
  after(at: Zxid): readonly AppliedTxn[] | undefined {
    if (isAfter(this.#from, at)) return undefined
    return this.#txns.filter(({ proposal }) => isAfter(proposal.zxid, at))
  }
}

function bytesOf({ touched }: AppliedTxn): number {
  return touched.reduce((sum, { before, after }) => sum + (before?.data?.length ?? 0) + (after?.data?.length ?? 0), 0)
}
