/**
 * A channel to a peer that may still be opening, because a new member has no id until it has found the others.
 *
 * - Until the peer opens, it is like a peer with an empty replica and no leader: attachments and feeds wait.
 * - In a takeover, mirrors have a stale state from the former process until the first session.
 * - Afterwards it only forwards. If the peer never opens, all that waits ends with CLOSED.
 * - `reset` begins the same again for the next peer.
 */
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../client/channel/channel.ts'
import { afterStale, type FollowOptions, type SubtreeFeedReceiver } from '../client/channel/subtree-feed.ts'
import type { ChannelHistory } from '../client/channel/znode-history.ts'
import { type CorrectedClock, correctedClock } from '../host/clients/corrected-clock.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { blockingCause } from '../model/health-causes.ts'
import { ZERO } from '../model/zxid.ts'
import type { ClientClock, Clock } from '../platform/clock.ts'
import { queueMicrotask } from '../platform/timers.ts'

type Given = Pick<Channel, 'dataBytesMax' | 'warn'> & { readonly clock: Clock }

export class OpeningChannel implements Channel {
  readonly expiresWithLease = true
  readonly hasAllRights = true
  readonly clock: ClientClock
  readonly dataBytesMax: number
  readonly warn: Channel['warn']
  readonly history: ChannelHistory | undefined
  /** The peer has told the client to close its session. */
  isPeerClosing = false
  /** Why the peer has not opened yet. */
  waitsFor = blockingCause('not-running', 'the peer is opening')
  /** Set during a takeover. See `readFromFormer`. */
  readFormer: ((path: string, receiver: SubtreeFeedReceiver, signal: AbortSignal) => void) | undefined
  readonly #afterTakeover = new Set<() => void>()
  readonly #waiting = new Set<() => void>()
  /** The session comes first, so its leases abort before any code of the application sees a stale feed. */
  readonly #onReset = new Set<() => void>()
  #opened: Channel | undefined
  /** That of the last peer, which may have outvoted the machine's. */
  #wallClock: ClientClock & Partial<CorrectedClock>
  #isSettled = false

  constructor({ clock, dataBytesMax, warn }: Given, keepsHistory: boolean) {
    this.#wallClock = clock
    this.clock = correctedClock(
      clock,
      () => this.#wallClock.wall!(),
      () => this.#wallClock.isWallConfirmed?.() === true,
      () => this.#wallClock.isWallDisputed?.() === true,
    )
    this.dataBytesMax = dataBytesMax
    this.warn = warn
    const history = (): ChannelHistory => {
      if (this.#opened === undefined) throw new ZooKeeperError('CONNECTION_LOSS', 'the history needs an open peer')
      return this.#opened.history!
    }
    this.history = !keepsHistory
      ? undefined
      : {
          at: async (...given) => history().at(...given),
          changes: async (...given) => history().changes(...given),
          differences: async (...given) => history().differences(...given),
        }
  }

  /** @param opened the channel of the peer, with the same monotonic clock. Undefined if the peer will not open. */
  settle(opened: Channel | undefined): void {
    this.#opened = opened
    this.#wallClock = opened?.clock ?? this.#wallClock
    this.#isSettled = true
    for (const resume of [...this.#waiting]) resume()
  }

  /** Leaves the peer, before that ends its clients. The session expires and the feeds become stale at once. */
  reset(): void {
    this.#opened = undefined
    this.#isSettled = false
    for (const callback of [...this.#onReset]) if (this.#onReset.has(callback)) callback()
  }

  get isTakingOver(): boolean {
    return this.readFormer !== undefined
  }

  blockingCause(): string | undefined {
    return this.#opened === undefined ? this.waitsFor.message : this.#opened.blockingCause?.()
  }

  onReplaced(callback: () => void): void {
    this.#onReset.add(callback)
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    const closing = (): void => {
      this.isPeerClosing = true
      receiver.closing?.()
    }
    const attached: ChannelReceiver['attached'] = session => {
      this.readFormer = undefined
      for (const resume of this.#afterTakeover) if (this.#afterTakeover.delete(resume)) resume()
      receiver.attached(session)
    }
    let attachment: ChannelAttachment | undefined
    const detach = this.#whenOpen(
      opened => {
        const made = opened.attach(options, { ...receiver, attached, closing })
        attachment = made
        return () => made.detach()
      },
      () => receiver.detached('CLOSED'),
    )
    return {
      // A client sends only after `attached`.
      send: (cxid, request) => attachment!.send(cxid, request),
      lookUp: request => attachment?.lookUp?.(request),
      heldUntil: () => attachment?.heldUntil?.() ?? Number.NEGATIVE_INFINITY,
      detach,
    }
  }

  readonly followSubtree: Channel['followSubtree'] = (path, options, receiver) => {
    if (options.presentOnly && this.readFormer) return this.#followInTakeover(path, options, receiver)
    const follow = (from: typeof options, to: SubtreeFeedReceiver) =>
      this.#whenOpen(
        opened => opened.followSubtree!(path, from, to),
        () => to.ended(undefined),
      )
    let stop = follow(options, receiver)
    const followNext = (): void => {
      stop()
      // The next replica may lack transactions that the receiver has, so the feed cannot resume after them.
      stop = follow({ ...options, since: undefined, sinceTime: undefined }, afterStale(receiver))
      receiver.stale(true)
    }
    this.#onReset.add(followNext)
    return () => {
      this.#onReset.delete(followNext)
      stop()
    }
  }

  /** Drops the late answer of a former peer. Its zxid may be above all of the next one, and would hide them (C33). */
  readonly readReplica: Channel['readReplica'] = async request => {
    const opened = this.#opened
    const answer = await opened?.readReplica?.(request)
    return opened === this.#opened ? answer : undefined
  }

  readonly nextProgress: Channel['nextProgress'] = known => {
    if (this.#opened !== undefined) return this.#opened.nextProgress!(known)
    if (known.hasLeader) return Promise.resolve({ zxid: ZERO, hasLeader: false })
    return new Promise(resolve => {
      const ask = (opened: Channel) => {
        resolve(opened.nextProgress!(known))
        return () => undefined
      }
      this.#whenOpen(ask, () => undefined)
    })
  }

  /** A client is between attachments only after it had one. */
  readonly onStopped: Channel['onStopped'] = callback => this.#opened?.onStopped?.(callback) ?? (() => undefined)

  /** Until the peer serves, its replica may lack the former process's last writes. So its feed begins only then. */
  #followInTakeover(path: string, options: FollowOptions, receiver: SubtreeFeedReceiver): () => void {
    const reading = new AbortController()
    let stop = (): void => reading.abort()
    const resume = (): void => {
      stop()
      stop = this.followSubtree!(path, options, afterStale(receiver))
    }
    this.readFormer!(path, receiver, reading.signal)
    this.#afterTakeover.add(resume)
    return () => {
      this.#afterTakeover.delete(resume)
      stop()
    }
  }

  /** Returns a function that cancels the wait, or stops what has begun. */
  #whenOpen(begin: (opened: Channel) => () => void, refuse: () => void): () => void {
    if (this.#opened !== undefined) return begin(this.#opened)
    let stop: (() => void) | undefined
    const resume = (): void => {
      if (!this.#waiting.delete(resume)) return
      if (this.#opened === undefined) refuse()
      else stop = begin(this.#opened)
    }
    this.#waiting.add(resume)
    if (this.#isSettled) queueMicrotask(resume)
    return () => {
      this.#waiting.delete(resume)
      stop?.()
    }
  }
}
