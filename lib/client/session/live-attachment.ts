/**
 * Wraps one attachment for its session.
 *
 * - After `leave` or `detached`, no callback reaches the session.
 * - It tracks the session's lease, and estimates it if the channel does not report one.
 */

import type { ClientRequest, LookUpRequest } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { leaseMs } from '../../model/tree/session-record.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../channel/channel.ts'

export class LiveAttachment {
  readonly #attachment: ChannelAttachment
  readonly #clock: ClientClock
  /** The one request in flight that is timed. At first it is the attach request. */
  #timed: { readonly cxid: number; readonly sentAt: number } | undefined
  /** The send time of the last timed request that got a reply. The replica renewed the session no earlier. */
  #renewedAt = Number.NEGATIVE_INFINITY
  #live = true

  constructor(channel: Pick<Channel, 'attach' | 'clock'>, options: AttachOptions, receiver: ChannelReceiver) {
    this.#clock = channel.clock
    this.#timed = { cxid: 0, sentAt: channel.clock.now() }
    const only =
      <A extends unknown[]>(act: (...args: A) => void) =>
      (...args: A): void => {
        if (this.#live) act(...args)
      }
    this.#attachment = channel.attach(options, {
      attached: only(session => {
        this.#answered(0)
        receiver.attached(session)
      }),
      reply: only((cxid, zxid, response) => {
        this.#answered(cxid)
        receiver.reply(cxid, zxid, response)
      }),
      failed: only((cxid, code, outcome) => receiver.failed(cxid, code, outcome)),
      event: only(event => receiver.event(event)),
      serving: only(serving => receiver.serving(serving)),
      closing: only(() => receiver.closing?.()),
      draining: only(() => receiver.draining?.()),
      detached: only((code, taken) => {
        this.#live = false
        receiver.detached(code, taken)
      }),
    })
  }

  send(cxid: number, request: ClientRequest): void {
    this.#timed ??= { cxid, sentAt: this.#clock.now() }
    // Copy the credentials, because the verifier zeroes the bytes.
    const sent = request.kind === 'auth' ? { ...request, auth: request.auth.slice() } : request
    this.#attachment.send(cxid, sent)
  }

  lookUp(request: LookUpRequest): ResponseAt | undefined {
    return this.#live ? this.#attachment.lookUp?.(request) : undefined
  }

  leave(): void {
    this.#live = false
    this.#attachment.detach()
  }

  /** See `ChannelAttachment.heldUntil`. */
  heldUntil(timeoutMs: number): number {
    return this.#attachment.heldUntil?.() ?? this.#renewedAt + leaseMs(timeoutMs)
  }

  #answered(cxid: number): void {
    if (this.#timed === undefined || cxid < this.#timed.cxid) return
    this.#renewedAt = this.#timed.sentAt
    this.#timed = undefined
  }
}
