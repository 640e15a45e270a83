/**
 * The state that a peer with a store uploads when its process exits. It must have every acknowledged write (A30).
 * - If all voters have disks, followers answer writes that the leader has only acknowledged (zab/early-commit.ts). So
 *   the exit applies those too, although they may never commit (A44).
 * - With a voter in memory, the store may be the only copy of the tree, and gets only committed txns.
 * - The znode history must not show a change of data that has failed. So the leader acknowledges no change of a kept
 *   znode (Z36). Locks stay quick: a restore deletes their znodes anyway.
 */
import { hasVolatileVoter } from '../model/members/ensemble-config.ts'
import type { Txn } from '../model/messages/txn.ts'
import type { ReplacedZnode } from '../model/tree/history-piece.ts'
import { CONTAINER_SENTINEL, sessionOf } from '../model/tree/znode.ts'
import { isAfter, later, type Zxid } from '../model/zxid.ts'
import type { Outbox } from './outbox.ts'
import type { MemberLists } from './quorum/member-lists.ts'
import type { StateMachine } from './state-machine.ts'
import type { TreeReports } from './tree-reports.ts'
import type { ZabLog } from './zab/zab-log.ts'

interface ExitParts {
  readonly outbox: Outbox
  readonly log: ZabLog
  readonly members: MemberLists
  readonly state: StateMachine
  readonly reports: TreeReports
}

export class ExitUpload {
  readonly #parts: ExitParts

  constructor(parts: ExitParts) {
    this.#parts = parts
  }

  /** No follower gets the leader's acknowledgement of this txn, or of a later one, before it is committed. */
  needsCommit(txn: Txn): boolean {
    return this.#parts.reports.isInHistory(txn) && this.#isOnDisks && !this.#isOfLeases(txn)
  }

  /**
   * Adds to the replica what a client may have seen. The log does not learn of it, so no step may follow.
   * Returns the states for the znode history.
   * @param acked the last acknowledgement that this peer has sent as a leader
   */
  apply(acked: Zxid, now: number): readonly ReplacedZnode[] {
    const { outbox, log, state, reports } = this.#parts
    const last = this.#isOnDisks ? later(log.committed, acked) : log.committed
    for (const proposal of log.installing ? [] : log.unapplied()) {
      if (isAfter(proposal.zxid, last)) break
      const touched = reports.before(proposal, state.replica)
      state.apply(proposal, now)
      if (touched !== undefined) reports.after(proposal, touched, state.replica)
    }
    return outbox.take().flatMap(effect => (effect.kind === 'replaced' ? effect.states : []))
  }

  /** Whether it changes only ephemeral znodes, and creates containers. A znode that is not applied counts as data. */
  #isOfLeases(txn: Txn): boolean {
    if (txn.kind === 'multi') return txn.steps.every(step => step.kind === 'check' || this.#isOfLeases(step))
    if (txn.kind === 'create') return txn.owner === CONTAINER_SENTINEL || sessionOf(txn.owner) !== undefined
    return 'path' in txn && sessionOf(this.#parts.state.replica.tree.get(txn.path)?.owner) !== undefined
  }

  /** The leader acknowledges nothing while its log has a later list. So this list held at each open acknowledgement. */
  get #isOnDisks(): boolean {
    return !hasVolatileVoter(this.#parts.members.applied)
  }
}
