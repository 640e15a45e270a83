/**
 * The change feeds of the clients in this process. Each subscribes to a subtree of this replica.
 *
 * - The core reports applied txns only while there are subscriptions.
 * - Changes are delivered after a batch of steps, never inside one, and before any response that reflects them.
 * - A resumed subscription reads the log (log-replay.ts), and goes live without a gap or a duplicate.
 * - A subscription begins only when the replica has a state (C27).
 * - If the log does not reach back, or a snapshot has replaced the replica, it gets the whole subtree.
 * - So does every subscription that crosses a lossy restore, live or by a token.
 */

import type { CommittedChange, FollowOptions, SubtreeFeedReceiver } from '../../client/channel/subtree-feed.ts'
import type { Input } from '../../core/input.ts'
import type { Replica } from '../../core/replica.ts'
import type { Access } from '../../core/tree/access.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { type LossyRestore, lossesBetween } from '../../model/messages/durability.ts'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import { isAfter, sameZxid, type Zxid } from '../../model/zxid.ts'
import type { Logger } from '../../platform/logger.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import type { DirectoryWatch } from '../log/directory-watch.ts'
import { storageFailed } from '../log/storage-failure.ts'
import { type AppliedTxn, LogReplay, type LogReplayDependencies, RecentTxns } from './log-replay.ts'
import { Subscription } from './subscription.ts'
import { appliedChanges, seenBy } from './txn-changes.ts'

interface SubtreeFeedsDependencies extends Omit<LogReplayDependencies, 'applied'> {
  readonly replica: () => Replica
  readonly hasState: () => boolean
  readonly losses: () => readonly LossyRestore[]
  readonly push: (input: Input) => void
  readonly directory?: Pick<DirectoryWatch, 'storageFailed'> | undefined
  readonly access: Access
  readonly logger: Logger
}

export class SubtreeFeeds {
  readonly #dependencies: SubtreeFeedsDependencies
  readonly #subscriptions = new Set<Subscription>()
  readonly #waiting = new Set<Subscription>()
  /** The subscriptions with queued changes. */
  readonly #due = new Set<Subscription>()
  /** The live subscriptions, by path. */
  readonly #live = new Map<string, Set<Subscription>>()
  /** The live subscriptions that need ACL checks. */
  readonly #restricted = new Set<Subscription>()
  readonly #ended = new Set<{ readonly path: string }>()
  readonly #replays = new Set<Promise<void>>()
  /** Set while any subscription reads the log. */
  #recent: RecentTxns | undefined
  /** True once the core has confirmed that it reports every further txn. */
  #reported = false
  #replaced = false
  /** Of the replica, at the last delivery to any subscription. */
  #epoch = 0
  #serving = false
  /** As reported to the subscriptions. */
  #stale = true
  #closed = false

  constructor(dependencies: SubtreeFeedsDependencies) {
    this.#dependencies = dependencies
  }

  /** The path of each mirror. */
  get mirrored(): string[] {
    return [...this.#subscriptions].flatMap(({ path, isOfMirror }) => (isOfMirror ? path : []))
  }

  /** The path of each open mirror whose session has ended for good. */
  get ended(): string[] {
    return Array.from(this.#ended, ({ path }) => path)
  }

  /** See `Channel.followSubtree`. Returns a function that ends the feed. */
  follow(path: string, options: FollowOptions, receiver: SubtreeFeedReceiver, identities: Identities): () => void {
    if (options.hasEnded) {
      const mirror = { path }
      this.#ended.add(mirror)
      return () => void this.#ended.delete(mirror)
    }
    const { access, logger, push } = this.#dependencies
    const mayRead = identities.some(({ scheme }) => scheme === 'super')
      ? undefined
      : (acl: Acl) => access.permits(acl, identities, Permission.READ)
    const subscription = new Subscription(path, options, receiver, mayRead, error => {
      logger.error('a receiver of a feed threw; its feed is ended', { path, error })
      this.#leave(subscription)
    })
    if (this.#closed) {
      queueMicrotask(() => subscription.end())
      return () => this.#leave(subscription)
    }
    this.#subscriptions.add(subscription)
    this.#waiting.add(subscription)
    push({ kind: 'follow', follow: true })
    return () => this.#leave(subscription)
  }

  // --- effects of the core, during a batch of steps

  followed(replaced: boolean): void {
    this.#reported = this.#subscriptions.size > 0
    this.#replaced ||= replaced
  }

  applied(txn: AppliedTxn): void {
    this.#recent?.push(txn)
    if (this.#live.size > 0 && txn.touched.some(this.#isFollowed)) this.#distribute(txn)
    for (const subscription of this.#restricted) {
      const covered = txn.touched.filter(({ path }) => subscription.covers(path))
      subscription.isSnapshotDue ||= covered.some(each => subscription.changesAccess(each))
      if (subscription.isSnapshotDue) this.#due.add(subscription)
      else for (const change of seenBy(subscription.mayRead!, covered)) this.#give(subscription, change, txn)
    }
  }

  // --- after a batch of steps

  /** Delivers the changes of the batch. The replica has applied exactly the txns that were reported. */
  deliver(hasApplied: boolean): void {
    const hasLoss = (hasApplied || this.#waiting.size > 0) && this.#subscriptions.size > 0 && this.#advanceEpoch()
    if (this.#replaced || hasLoss) {
      this.#replaced = false
      this.#recent = undefined
      for (const subscription of this.#subscriptions)
        if (!this.#waiting.has(subscription)) this.#resynchronise(subscription, hasLoss ? 'begin' : 'resynchronised')
    }
    if (this.#due.size > 0) {
      const due = [...this.#due]
      this.#due.clear()
      for (const subscription of due) {
        subscription.flush()
        if (subscription.isSnapshotDue) subscription.snapshot(this.#dependencies.replica(), 'resynchronised')
      }
    }
    if (this.#serving) this.#markStale(false)
    if (this.#reported && this.#waiting.size > 0 && this.#dependencies.hasState())
      for (const subscription of this.#waiting) this.#begin(subscription)
  }

  /** Returns whether the replica has crossed a loss, as a survivor does that recovers from its own copy. */
  #advanceEpoch(): boolean {
    const before = this.#epoch
    this.#epoch = this.#dependencies.replica().zxid.epoch
    return this.#hasLossSince(before)
  }

  #hasLossSince(epoch: number): boolean {
    return epoch < this.#epoch && lossesBetween(this.#dependencies.losses(), epoch, this.#epoch).length > 0
  }

  /** The feeds go live after the batch, when they have the txns with which the replica has caught up. */
  serving(serving: boolean): void {
    this.#serving = serving
    if (!serving) this.#markStale(true)
  }

  #markStale(stale: boolean): void {
    if (this.#stale === stale) return
    this.#stale = stale
    for (const subscription of this.#subscriptions) if (!this.#waiting.has(subscription)) subscription.stale(stale)
  }

  /** Ends all feeds. Resolves when none reads the log any more. */
  async close(): Promise<void> {
    this.#closed = true
    // Receivers must not be called inside the step in which the peer stops.
    await Promise.resolve()
    for (const subscription of this.#subscriptions) subscription.end()
    this.#subscriptions.clear()
    await Promise.all(this.#replays)
  }

  // --- one subscription

  #begin(subscription: Subscription): void {
    const replica = this.#dependencies.replica()
    const { zxid, time } = replica
    const { at: since } = subscription
    if (since !== undefined && isAfter(since, zxid)) return
    if (this.#stale) subscription.stale(true)
    if (!this.#waiting.delete(subscription)) return
    if (since === undefined) {
      this.#join(subscription)
      subscription.snapshot(replica, 'begin')
    } else if (sameZxid(since, zxid)) {
      if (subscription.sinceTime === undefined || subscription.sinceTime === time) this.#join(subscription)
      else return this.#refuse(subscription)
    } else if (this.#hasLossSince(since.epoch)) {
      // The lost changes have left no trace in this tree.
      this.#resynchronise(subscription, 'begin')
    } else if (subscription.mayRead !== undefined) {
      // The log does not record which ACL a znode had.
      this.#resynchronise(subscription)
    } else this.#replay(subscription, since)
  }

  #replay(subscription: Subscription, since: Zxid): void {
    subscription.phase = 'reading'
    this.#recent ??= new RecentTxns(this.#dependencies.replica().zxid)
    const dependencies = { ...this.#dependencies, applied: () => this.#dependencies.replica().zxid }
    const run = new LogReplay(dependencies, subscription, since, () => this.#joinFromLog(subscription))
      .run(since)
      .then(end => {
        if (subscription.phase !== 'reading') return
        if (end === 'foreign') this.#refuse(subscription)
        else if (subscription.isQuiet(this.#dependencies.replica().tree, subscription.at ?? since))
          this.#join(subscription)
        else this.#resynchronise(subscription)
      })
      .catch(async (error: unknown) => {
        const { directory } = this.#dependencies
        if (directory === undefined || this.#closed) throw error
        // The only voter may go on without its directory, and its memory has the present state (D16).
        await directory.storageFailed(error)
        if (subscription.phase === 'reading') this.#resynchronise(subscription)
      })
      .catch((error: unknown) => {
        if (!this.#closed) this.#dependencies.push(storageFailed(error))
      })
      .finally(() => {
        this.#replays.delete(run)
        if (this.#replays.size === 0) this.#recent = undefined
      })
    this.#replays.add(run)
  }

  /** Switches from the log to the recent txns, and goes live. Returns false if they do not reach back far enough. */
  #joinFromLog(subscription: Subscription): boolean {
    const txns = this.#recent?.after(subscription.at!)
    if (txns === undefined) return false
    for (const { proposal, touched } of txns) {
      for (const change of appliedChanges(proposal.txn, touched))
        if (subscription.covers(change.path)) subscription.take(change, proposal)
    }
    this.#join(subscription)
    subscription.flush()
    return true
  }

  #resynchronise(subscription: Subscription, why: 'begin' | 'resynchronised' = 'resynchronised'): void {
    this.#join(subscription)
    subscription.snapshot(this.#dependencies.replica(), why)
  }

  #refuse(subscription: Subscription): void {
    const why = 'this ensemble has no such transaction: the token is from another ensemble'
    subscription.end(new ZooKeeperError('INVALID_TOKEN', why, { path: subscription.path }))
    this.#leave(subscription)
  }

  #join(subscription: Subscription): void {
    subscription.phase = 'live'
    if (subscription.mayRead !== undefined) {
      this.#restricted.add(subscription)
      return
    }
    this.#live.getOrInsertComputed(subscription.path, () => new Set()).add(subscription)
  }

  #leave(subscription: Subscription): void {
    subscription.phase = 'ended'
    if (!this.#subscriptions.delete(subscription)) return
    this.#waiting.delete(subscription)
    this.#restricted.delete(subscription)
    const others = this.#live.get(subscription.path)
    if (others?.delete(subscription) && others.size === 0) this.#live.delete(subscription.path)
    if (this.#subscriptions.size > 0) return
    this.#reported = false
    this.#dependencies.push({ kind: 'follow', follow: false })
  }

  /** Most writes, such as those of locks, concern no feed. Their data and Stat need no copy. */
  readonly #isFollowed = ({ path }: { readonly path: string }): boolean => {
    for (let at = path; !this.#live.has(at); at = parentOf(at)) if (at === '/') return false
    return true
  }

  /** Visits only the subscriptions to a changed path and to its ancestors. */
  #distribute(txn: AppliedTxn): void {
    for (const change of appliedChanges(txn.proposal.txn, txn.touched)) {
      for (let path = change.path; ; path = parentOf(path)) {
        for (const subscription of this.#live.get(path) ?? [])
          if (subscription.recursive || path === change.path) this.#give(subscription, change, txn)
        if (path === '/') break
      }
    }
  }

  #give(subscription: Subscription, change: CommittedChange, { proposal }: AppliedTxn): void {
    subscription.take(change, proposal)
    this.#due.add(subscription)
  }
}
