/**
 * The attachments of the application's clients to a peer in another thread.
 *
 * - While there is an attachment, heartbeats signal that the application's thread is running. Only they keep its
 *   sessions alive, so a stalled application loses its locks.
 * - A receiver that throws loses its attachment, and does not affect the others.
 */
import type { AttachOptions, ChannelAttachment, ChannelReceiver } from '../client/channel/channel.ts'
import type { ResolvedPeerOptions } from '../host/options/peer-options.ts'
import type { ErrorCode } from '../model/errors.ts'
import type { ClientRequest } from '../model/messages/request.ts'
import type { ClientClock } from '../platform/clock.ts'
import type { OwnEnd } from '../store/store.ts'
import type { ApplicationMailbox } from './mailbox.ts'
import type { Caller } from './messages.ts'
import { SharedDeadline } from './shared-deadline.ts'
import { BEATS_PER_TICK, SharedHeartbeat, scheduleBeat } from './shared-heartbeat.ts'

export interface ThreadChannelOptions extends Pick<ResolvedPeerOptions, 'protocol' | 'historyKept' | 'logger'> {
  /** The clock of the application's thread. Its origin may differ from that of the peer's clock. */
  readonly clock: ClientClock
  readonly ownEnd?: OwnEnd | undefined
}

export class ThreadAttachments {
  readonly #mailbox: ApplicationMailbox
  readonly #options: ThreadChannelOptions
  readonly #heartbeat = new SharedHeartbeat()
  readonly #receivers = new Map<number, ChannelReceiver>()
  #cancelHeartbeat: (() => void) | undefined
  #lastId = 0
  #ended = false

  constructor(mailbox: ApplicationMailbox, options: ThreadChannelOptions) {
    this.#mailbox = mailbox
    this.#options = options
    mailbox.on({
      attached: ({ id, session }) => this.#dispatch(id, to => to.attached(session)),
      reply: ({ id, cxid, zxid, response }) => this.#dispatch(id, to => to.reply(cxid, zxid, response)),
      failed: ({ id, cxid, code, outcome }) => this.#dispatch(id, to => to.failed(cxid, code, outcome)),
      event: ({ id, event }) => this.#dispatch(id, to => to.event(event)),
      serving: ({ id, serving, confirming }) => this.#dispatch(id, to => to.serving(serving, confirming)),
      closing: ({ id }) => this.#dispatch(id, to => to.closing?.()),
      detached: ({ id, code, taken }) => this.#detached(id, code, taken),
    })
  }

  attach(caller: Caller, options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    const id = ++this.#lastId
    const deadline = new SharedDeadline()
    this.#receivers.set(id, receiver)
    if (this.#ended) this.#mailbox.afterArrived(() => this.#detached(id, 'CLOSED'))
    else {
      // The peer needs a reading of this thread's clock before it can share a deadline.
      this.#beat()
      const shared = { heldUntil: deadline.memory, heartbeat: this.#heartbeat.memory }
      this.#mailbox.send({ kind: 'attach', id, ...caller, options, ...shared })
    }
    return {
      send: (cxid, request) => this.#send(id, cxid, request),
      // Also for a client that is between two attachments: the locks of this process are released next.
      heldUntil: () => (this.#ended || this.#options.ownEnd?.isFound() ? Number.NEGATIVE_INFINITY : deadline.read()),
      detach: () => this.#detach(id),
    }
  }

  /** Called when the peer's thread has ended. Requests in flight have an unknown outcome. */
  end(): void {
    this.#ended = true
    for (const id of [...this.#receivers.keys()]) this.#detached(id, 'CLOSED')
  }

  #beat(): void {
    this.#cancelHeartbeat?.()
    this.#cancelHeartbeat = scheduleBeat(this.#options, BEATS_PER_TICK, () => this.#beat())
    this.#heartbeat.beat(this.#options.clock.now())
  }

  #send(id: number, cxid: number, request: ClientRequest): void {
    if (!this.#receivers.has(id)) return
    this.#mailbox.send({ kind: 'request', id, cxid, request })
    if (request.kind !== 'auth') return
    // The verifier zeroes only its own copy of the secret.
    this.#mailbox.flush()
    request.auth.fill(0)
  }

  #detach(id: number): void {
    if (this.#forget(id)) this.#mailbox.send({ kind: 'detach', id })
  }

  #detached(id: number, code: ErrorCode, taken?: number): void {
    this.#dispatch(id, receiver => {
      this.#forget(id)
      receiver.detached(code, taken)
    })
  }

  #forget(id: number): boolean {
    const wasKnown = this.#receivers.delete(id)
    if (this.#receivers.size === 0) this.#cancelHeartbeat?.()
    return wasKnown
  }

  #dispatch(id: number, call: (receiver: ChannelReceiver) => void): void {
    const receiver = this.#receivers.get(id)
    try {
      if (receiver !== undefined) call(receiver)
    } catch (error) {
      this.#options.logger.error('a client callback threw while handling an event; its attachment is closed', { error })
      this.#detach(id)
    }
  }
}
