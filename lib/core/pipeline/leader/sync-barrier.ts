/**
 * Syncs that wait at the leader. A sync is answered when both hold (C8):
 * - Everything proposed before it is committed.
 * - A quorum has answered a heartbeat that was sent after the sync arrived, so this peer still leads.
 * ZooKeeper is less strict: a deposed leader may answer there (ZOOKEEPER-2136).
 */
import type { PeerId, SessionId } from '../../../model/ids.ts'
import { isAtMost, type Zxid } from '../../../model/zxid.ts'

export interface WaitingSync {
  readonly from: PeerId
  readonly session: SessionId
  readonly cxid: number
  readonly zxid: Zxid
  /** The ping that proves the leadership. */
  readonly proof: number
  /** Set for a traced sync (traced-requests.ts). */
  readonly span?: number | undefined
}

export class SyncBarrier {
  #waiting: WaitingSync[] = []

  get size(): number {
    return this.#waiting.length
  }

  add(sync: WaitingSync): void {
    this.#waiting.push(sync)
  }

  /** Removes the syncs of a session that has moved. */
  remove(session: SessionId): readonly WaitingSync[] {
    const removed = this.#waiting.filter(each => each.session === session)
    if (removed.length > 0) this.#waiting = this.#waiting.filter(each => each.session !== session)
    return removed
  }

  /** Removes the syncs that may be answered now, in order of arrival. Both bounds only grow along the list. */
  take(committed: Zxid, confirmed: number): readonly WaitingSync[] {
    let count = 0
    for (const sync of this.#waiting) {
      if (sync.proof > confirmed || !isAtMost(sync.zxid, committed)) break
      count += 1
    }
    if (count === 0) return []
    const ready = this.#waiting.slice(0, count)
    this.#waiting = this.#waiting.slice(count)
    return ready
  }
}
