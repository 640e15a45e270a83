/**
 * One receiver's subscription to a subtree, with its position.
 *
 * - The receiver gets the changes of one txn together, and the txns of one batch of steps in one call.
 * - It is not called after `end`. A receiver that throws is ended, and does not affect the others.
 */

import type {
  CommittedChange,
  CommittedTransaction,
  FollowedZnode,
  FollowOptions,
  SubtreeFeedReceiver,
} from '../../client/channel/subtree-feed.ts'
import type { Replica } from '../../core/replica.ts'
import type { DataTree } from '../../core/tree/data-tree.ts'
import type { ZooKeeperError } from '../../model/errors.ts'
import { NO_SESSION } from '../../model/ids.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { TouchedZnode, Znode } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'

/** `waiting`: for the core, or for a txn that this replica has not applied. `reading`: the log. */
type SubscriptionPhase = 'waiting' | 'reading' | 'live' | 'ended'

export class Subscription {
  phase: SubscriptionPhase = 'waiting'
  /** Until it is live: the zxid up to which everything was delivered. Undefined before the first snapshot. */
  at: Zxid | undefined
  /** The receiver gets a snapshot after the queued changes, in place of further ones. */
  isSnapshotDue = false
  readonly path: string
  readonly recursive: boolean
  readonly isOfMirror: boolean
  /** The time of the txn `since`, if the receiver knows it. */
  readonly sinceTime: number | undefined
  /** Undefined if the client may read everything. */
  readonly mayRead: ((acl: Acl) => boolean) | undefined
  readonly #receiver: SubtreeFeedReceiver
  readonly #failed: (error: unknown) => void
  readonly #below: string
  #queue: CommittedTransaction[] = []
  #changes: CommittedChange[] = []
  #zxid: Zxid | undefined
  /** The last snapshot was empty because of ACLs. */
  #isAllHidden = false

  constructor(
    path: string,
    { since, sinceTime, recursive = true, presentOnly = false }: FollowOptions,
    receiver: SubtreeFeedReceiver,
    mayRead: ((acl: Acl) => boolean) | undefined,
    failed: (error: unknown) => void,
  ) {
    this.path = path
    this.at = since
    this.sinceTime = sinceTime
    this.recursive = recursive
    this.isOfMirror = presentOnly
    this.mayRead = mayRead
    this.#receiver = receiver
    this.#failed = failed
    this.#below = joinPath(path, '')
  }

  covers(path: string): boolean {
    if (isTicketPath(path)) return false
    // V8's `startsWith` compares character by character, which is slower than this.
    return path === this.path || (this.recursive && path.slice(0, this.#below.length) === this.#below)
  }

  /** Whether a change of this covered znode hides or reveals the subtree of a mirror. */
  changesAccess({ path, before, after }: TouchedZnode): boolean {
    if (!this.isOfMirror) return false
    if (path === this.path) return this.#isHidden(before) !== this.#isHidden(after)
    return this.#isAllHidden && after !== undefined && !this.#isHidden(after)
  }

  /** Queues a change. The changes of one txn must be queued consecutively. */
  take(change: CommittedChange, proposal: Proposal): void {
    if (isTicketPath(change.path)) return
    if (this.#zxid !== proposal.zxid) {
      this.#zxid = proposal.zxid
      this.#changes = []
      this.#queue.push(transactionOf(proposal, this.#changes))
    }
    this.#changes.push(change)
  }

  /** Delivers txns that were read from the log up to `at`. */
  replayed(list: readonly CommittedTransaction[], at: Zxid): void {
    this.at = at
    if (list.length > 0) this.#deliver(() => this.#receiver.transactions(list))
  }

  flush(): void {
    if (this.#queue.length === 0) return
    const list = this.#queue
    this.#queue = []
    this.#zxid = undefined
    this.#deliver(() => this.#receiver.transactions(list))
  }

  /** Delivers the current state of the whole subtree, which includes the queued changes. */
  snapshot({ tree, zxid, time }: Pick<Replica, 'tree' | 'zxid' | 'time'>, why: 'begin' | 'resynchronised'): void {
    this.#queue = []
    this.#zxid = undefined
    const znodes = new Map<string, FollowedZnode>()
    for (const [path, znode] of this.#present(tree)) {
      if (this.mayRead?.(znode.acl) ?? true)
        znodes.set(path, { data: bytesOfData(znode.data), stat: tree.statOf(path, znode) })
    }
    const isHidden = this.#isHidden(tree.get(this.path))
    this.#isAllHidden = isHidden && znodes.size === 0
    this.isSnapshotDue = false
    this.#deliver(() => this.#receiver.snapshot(zxid, znodes, why, time, isHidden))
  }

  /**
   * Whether the subtree is unchanged since `at`. A deletion shows in the pzxid of the parent, or of the nearest
   * remaining ancestor.
   */
  isQuiet(tree: DataTree, at: Zxid): boolean {
    if (!tree.has(this.path)) {
      let ancestor = this.path
      while (!tree.has(ancestor)) ancestor = parentOf(ancestor)
      return !isAfter(tree.get(ancestor)!.pzxid, at)
    }
    for (const [, { czxid, mzxid, pzxid }] of this.#present(tree))
      if (isAfter(czxid, at) || isAfter(mzxid, at) || (this.recursive && isAfter(pzxid, at))) return false
    return true
  }

  stale(stale: boolean): void {
    this.#deliver(() => this.#receiver.stale(stale))
  }

  end(error?: ZooKeeperError): void {
    this.#deliver(() => this.#receiver.ended(error))
    this.phase = 'ended'
  }

  #isHidden(znode: Znode | undefined): boolean {
    return znode !== undefined && this.mayRead?.(znode.acl) === false
  }

  /** Parents before children. */
  *#present(tree: DataTree): Iterable<readonly [string, Znode]> {
    const ahead = [this.path]
    for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
      if (isTicketPath(path)) continue
      const znode = tree.get(path)
      if (znode === undefined) return
      yield [path, znode]
      if (this.recursive) for (const name of tree.childrenOf(path)) ahead.push(joinPath(path, name))
    }
  }

  #deliver(call: () => void): void {
    if (this.phase === 'ended') return
    try {
      call()
    } catch (error) {
      this.phase = 'ended'
      this.#failed(error)
    }
  }
}

export function transactionOf(
  { zxid, time, session }: Proposal,
  changes: readonly CommittedChange[],
): CommittedTransaction {
  return { zxid, time, session: session === NO_SESSION ? undefined : session, changes }
}
