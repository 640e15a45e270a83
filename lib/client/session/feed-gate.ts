/**
 * Holds back the reply to a write or a `sync` until the client's watch-based feeds have caught up with it (W14).
 *
 * - The feed of a shared value or map also holds back what may grant a lock, so it is current inside it (C30).
 * - Feeds get events, and the replies to their own reads, at once.
 * - The session gets everything in channel order, so whatever follows a held reply waits too (C2, W1).
 * - When the attachment ends, the feeds become stale and all held deliveries are released.
 */
import type { ErrorCode } from '../../model/errors.ts'
import { QUESTION_PATHS } from '../../model/messages/peer-paths.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { nextTick, queueMicrotask } from '../../platform/timers.ts'
import type { AttachOptions, Channel, ChannelAttachment, ChannelEvent, ChannelReceiver } from '../channel/channel.ts'
import { type Linked, LinkedQueue } from './linked-queue.ts'

export interface GatedFeed {
  /** See `FollowOptions`. */
  readonly precedesGrants?: boolean
  covers(path: string): boolean
  noticed(event: ChannelEvent): void
  /** Returns a predicate that is true once the receiver has every change that the feed has noticed so far. */
  mark(): () => boolean
  /**
   * As `mark` for a mirror that is behind, if it is live or catches up after a reconnect. The predicate outlasts a lost
   * connection. Any other mirror gives undefined, and goes live only with every change noticed so far.
   */
  markMirror?(): (() => boolean) | undefined
  suspended(lost: boolean): void
}

type EarlyAnswer = (answer: ResponseAt | ErrorCode) => void

interface Held extends Linked<Held> {
  readonly deliver: () => void
  marks: readonly (() => boolean)[]
}

const NO_MARKS: Held['marks'] = []

export class FeedGate {
  readonly clock: ClientClock
  readonly feeds = new Set<GatedFeed>()
  /** The callbacks of the feeds' own reads, which bypass the gate. */
  readonly early = new WeakMap<ClientRequest, EarlyAnswer>()
  /** Called when a feed has advanced or ended. */
  onAdvance: (() => void) | undefined
  readonly #channel: Channel
  readonly #held = new LinkedQueue<Held>()
  /** True while the microtasks of a released delivery may still run. */
  #isOpening = false

  constructor(channel: Channel) {
    this.#channel = channel
    this.clock = channel.clock
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    const sent = new Map<number, ClientRequest>()
    const answered = (cxid: number, answer: ResponseAt | ErrorCode): Held['marks'] => {
      const request = sent.get(cxid)
      if (request === undefined) return NO_MARKS
      sent.delete(cxid)
      const early = this.early.get(request)
      early?.(answer)
      return early ? NO_MARKS : [...this.feeds].filter(feed => concerns(request, feed)).map(feed => feed.mark())
    }
    const attachment = this.#channel.attach(options, {
      attached: session => this.#pass(() => receiver.attached(session)),
      reply: (cxid, zxid, response) => {
        if (sent.size === 0 && this.#isOpen) receiver.reply(cxid, zxid, response)
        else this.#pass(() => receiver.reply(cxid, zxid, response), answered(cxid, { zxid, response }))
      },
      failed: (cxid, code, outcome) => this.#pass(() => receiver.failed(cxid, code, outcome), answered(cxid, code)),
      event: event => {
        if (event.path.startsWith(QUESTION_PATHS)) return this.#pass(() => receiver.event(event))
        const marks: (() => boolean)[] = []
        for (const feed of this.feeds) {
          if (feed.covers(event.path)) feed.noticed(event)
          if (feed.precedesGrants && mayEndWait(event)) marks.push(feed.mark())
        }
        this.#pass(() => receiver.event(event), marks)
      },
      serving: serving => this.#pass(() => receiver.serving(serving)),
      closing: () => this.#pass(() => receiver.closing?.()),
      draining: () => receiver.draining?.(),
      detached: (code, taken) => {
        this.#releaseAll()
        this.#pass(() => receiver.detached(code, taken))
      },
    })
    return {
      send: (cxid, request) => {
        if (this.feeds.size > 0) sent.set(cxid, request)
        attachment.send(cxid, request)
      },
      heldUntil: attachment.heldUntil?.bind(attachment),
      lookUp: request => (this.#isOpen ? attachment.lookUp?.(request) : undefined),
      detach: () => {
        this.#releaseAll()
        attachment.detach()
      },
    }
  }

  /** Called when a feed has advanced or ended. All microtasks run between two released deliveries, as on a channel. */
  open(): void {
    if (!this.#isOpening && this.#held.size > 0) this.#releaseSoon()
    this.onAdvance?.()
  }

  /** Returns a predicate that is true once each mirror of `markMirror` has all that the replies so far reflect. */
  markMirrors(): () => boolean {
    const marks: (() => boolean)[] = []
    for (const feed of this.feeds) {
      const mark = feed.markMirror?.()
      if (mark !== undefined) marks.push(mark)
    }
    return () => marks.every(isReached => isReached())
  }

  get #isOpen(): boolean {
    return this.#held.size === 0 && !this.#isOpening
  }

  #releaseSoon(): void {
    this.#isOpening = true
    queueMicrotask(() => nextTick(() => this.#release()))
  }

  #release(): void {
    this.#isOpening = false
    const held = this.#held.first
    if (held?.marks.every(isReached => isReached()) !== true) return
    this.#releaseSoon()
    this.#held.remove(held)
    held.deliver()
  }

  #pass(deliver: () => void, marks = NO_MARKS): void {
    if (this.#isOpen && marks.every(isReached => isReached())) deliver()
    else this.#held.push({ deliver, marks, queue: undefined, previous: undefined, next: undefined })
  }

  #releaseAll(): void {
    if (this.#held.size === 0) return
    for (const feed of this.feeds) feed.suspended(true)
    for (const held of this.#held.items()) held.marks = NO_MARKS
    this.open()
  }
}

/** A waiter may take a lock on such an event, without a further request. */
function mayEndWait({ type, path }: ChannelEvent): boolean {
  return (type === 'deleted' || type === 'childrenChanged') && !isTicketPath(path)
}

/** The reply may tell a contender that it has a lock, a permit or an item of a queue. */
function mayGrant(request: ClientRequest): boolean {
  const { kind } = request
  const isOfKind = kind === 'exists' || kind === 'getChildren' || (kind === 'create' && request.mode.ephemeral)
  return isOfKind && !isTicketPath(request.path)
}

function concerns(request: ClientRequest, feed: GatedFeed): boolean {
  if (feed.precedesGrants && (mayGrant(request) || (request.kind === 'check' && feed.covers(request.path)))) return true
  switch (request.kind) {
    case 'multi':
      return request.steps.some(step => concerns(step, feed))
    case 'create':
    case 'setData':
    case 'delete':
      return feed.covers(request.path)
    default:
      return request.kind === 'sync'
  }
}
