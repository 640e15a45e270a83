/**
 * The change feeds of the clients in this process. Each subscribes to a subtree of this replica.
 *
 * - The core reports applied txns only while there are subscriptions.
 * - Changes are delivered after a batch of steps, never inside one, and before any response that reflects them.
 * - A resumed subscription reads the log (log-replay.ts), and goes live without a gap or a duplicate.
 * - If the log does not reach back, or a snapshot has replaced the replica, it gets the whole subtree.
 */
import type { CommittedChange, FollowOptions, SubtreeFeedReceiver } from '../../client/channel/subtree-feed.js'
import type { Input } from '../../core/input.js'
import type { Replica } from '../../core/replica.js'
import type { Access } from '../../core/tree/access.js'
import { ZooKeeperError } from '../../model/errors.js'
import { type Identities, Permission } from '../../model/tree/acl.js'
import { parentOf } from '../../model/tree/path.js'
import { isAfter, sameZxid, type Zxid } from '../../model/zxid.js'
import type { Logger } from '../../platform/logger.js'
import { storageFailed } from '../log/storage-failure.js'
import { LogReplay, type LogReplayPorts } from './log-replay.js'
import { type AppliedTxn, RecentTxns } from './recent-txns.js'
import { Follower } from './subscription.js'
import { appliedChanges, seenBy } from './txn-changes.js'

export interface SubtreeFeedsPorts extends Omit<LogReplayPorts, 'applied'> {
  readonly replica: () => Replica
  readonly push: (input: Input) => void
  readonly access: Access
  readonly logger: Logger
}

export class SubtreeFeeds {
  readonly #ports: SubtreeFeedsPorts
  readonly #followers = new Set<Follower>()
  readonly #waiting = new Set<Follower>()
  /** The subscriptions with queued changes. */
  readonly #due = new Set<Follower>()
  /** The live subscriptions, by path. */
  readonly #live = new Map<string, Set<Follower>>()
  /** The live subscriptions that need ACL checks. */
  readonly #restricted = new Set<Follower>()
  readonly #replays = new Set<Promise<void>>()
  /** Set while any subscription reads the log. */
  #recent: RecentTxns | undefined
  /** True once the core has confirmed that it reports every further txn. */
  #reported = false
  #replaced = false
  #stale = false
  #closed = false

  constructor(ports: SubtreeFeedsPorts) {
    this.#ports = ports
  }

  /** See `Channel.followSubtree`. Returns a function that ends the feed. */
  follow(path: string, options: FollowOptions, receiver: SubtreeFeedReceiver, identities: Identities): () => void {
    const { access, logger, push } = this.#ports
    const mayRead = identities.some(({ scheme }) => scheme === 'super')
      ? undefined
      : (acl: Parameters<Access['permits']>[0]) => access.permits(acl, identities, Permission.READ)
    const follower = new Follower(path, options, receiver, mayRead, error => {
      logger.error('a receiver of a feed threw; its feed is ended', { path, error })
      this.#leave(follower)
    })
    if (this.#closed) {
      queueMicrotask(() => follower.end())
      return () => this.#leave(follower)
    }
    this.#followers.add(follower)
    this.#waiting.add(follower)
    push({ kind: 'follow', follow: true })
    return () => this.#leave(follower)
  }

  // --- effects of the core, during a batch of steps

  followed(replaced: boolean): void {
    this.#reported = this.#followers.size > 0
    this.#replaced ||= replaced
  }

  applied(txn: AppliedTxn): void {
    this.#recent?.push(txn)
    if (this.#live.size > 0) this.#distribute(txn)
    for (const follower of this.#restricted) {
      const covered = txn.touched.filter(({ path }) => follower.covers(path))
      for (const change of seenBy(follower.mayRead!, covered)) this.#give(follower, change, txn)
    }
  }

  // --- after a batch of steps

  /** Delivers the changes of the batch. The replica has applied exactly the txns that were reported. */
  tell(): void {
    if (this.#replaced) {
      this.#replaced = false
      this.#recent = undefined
      for (const follower of this.#followers) if (!this.#waiting.has(follower)) this.#resynchronise(follower)
    }
    if (this.#due.size > 0) {
      const due = [...this.#due]
      this.#due.clear()
      for (const follower of due) follower.flush()
    }
    if (this.#reported) for (const follower of this.#waiting) this.#begin(follower)
  }

  serving(serving: boolean): void {
    if (this.#stale === !serving) return
    this.#stale = !serving
    for (const follower of this.#followers) if (!this.#waiting.has(follower)) follower.stale(this.#stale)
  }

  /** Ends all feeds. Resolves when none reads the log any more. */
  async close(): Promise<void> {
    this.#closed = true
    // Receivers must not be called inside the step in which the peer stops.
    await Promise.resolve()
    for (const follower of this.#followers) follower.end()
    this.#followers.clear()
    await Promise.all(this.#replays)
  }

  // --- one subscription

  #begin(follower: Follower): void {
    const replica = this.#ports.replica()
    const { zxid, time } = replica
    const { at: since } = follower
    if (since !== undefined && isAfter(since, zxid)) return
    this.#waiting.delete(follower)
    if (since === undefined) {
      this.#join(follower)
      follower.snapshot(replica, 'begin')
    } else if (sameZxid(since, zxid)) {
      if (follower.sinceTime === undefined || follower.sinceTime === time) this.#join(follower)
      else return this.#refuse(follower)
    } else if (follower.mayRead !== undefined) {
      // The log does not record which ACL a znode had.
      this.#resynchronise(follower)
    } else this.#replay(follower, since)
    if (this.#stale) follower.stale(true)
  }

  #replay(follower: Follower, since: Zxid): void {
    follower.phase = 'reading'
    this.#recent ??= new RecentTxns(this.#ports.replica().zxid)
    const ports = { ...this.#ports, applied: () => this.#ports.replica().zxid }
    const run = new LogReplay(ports, follower, since, () => this.#joinFromLog(follower))
      .run(since)
      .then(end => {
        if (follower.phase !== 'reading') return
        if (end === 'foreign') this.#refuse(follower)
        else if (follower.isQuiet(this.#ports.replica().tree, follower.at ?? since)) this.#join(follower)
        else this.#resynchronise(follower)
      })
      .catch((error: unknown) => {
        if (!this.#closed) this.#ports.push(storageFailed(error))
      })
      .finally(() => {
        this.#replays.delete(run)
        if (this.#replays.size === 0) this.#recent = undefined
      })
    this.#replays.add(run)
  }

  /** Switches from the log to the recent txns, and goes live. Returns false if they do not reach back far enough. */
  #joinFromLog(follower: Follower): boolean {
    const txns = this.#recent?.after(follower.at!)
    if (txns === undefined) return false
    for (const { proposal, touched } of txns) {
      for (const change of appliedChanges(proposal.txn, touched))
        if (follower.covers(change.path)) follower.take(change, proposal)
    }
    this.#join(follower)
    follower.flush()
    return true
  }

  #resynchronise(follower: Follower): void {
    this.#join(follower)
    follower.snapshot(this.#ports.replica(), 'resynchronised')
  }

  #refuse(follower: Follower): void {
    const why = 'this ensemble has no such transaction: the token is from another ensemble'
    follower.end(new ZooKeeperError('INVALID_TOKEN', why, { path: follower.path }))
    this.#leave(follower)
  }

  #join(follower: Follower): void {
    follower.phase = 'live'
    if (follower.mayRead !== undefined) {
      this.#restricted.add(follower)
      return
    }
    const others = this.#live.get(follower.path)
    if (others === undefined) this.#live.set(follower.path, new Set([follower]))
    else others.add(follower)
  }

  #leave(follower: Follower): void {
    follower.phase = 'ended'
    if (!this.#followers.delete(follower)) return
    this.#waiting.delete(follower)
    this.#restricted.delete(follower)
    const others = this.#live.get(follower.path)
    if (others?.delete(follower) && others.size === 0) this.#live.delete(follower.path)
    if (this.#followers.size > 0) return
    this.#reported = false
    this.#ports.push({ kind: 'follow', follow: false })
  }

  /** Visits only the subscriptions to a changed path and to its ancestors. */
  #distribute(txn: AppliedTxn): void {
    for (const change of appliedChanges(txn.proposal.txn, txn.touched)) {
      for (let path = change.path; ; path = parentOf(path)) {
        for (const follower of this.#live.get(path) ?? [])
          if (follower.recursive || path === change.path) this.#give(follower, change, txn)
        if (path === '/') break
      }
    }
  }

  #give(follower: Follower, change: CommittedChange, { proposal }: AppliedTxn): void {
    follower.take(change, proposal)
    this.#due.add(follower)
  }
}
