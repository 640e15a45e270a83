/**
 * The peer's end of one attachment of the application: forwards the callbacks of a local channel.
 *
 * - The shared deadline is never later than the core's lease on the session (S2).
 * - If too many events are unread, the attachment is closed like a slow connection. Its client attaches again.
 */
import type { Channel, ChannelAttachment } from '../client/channel/channel.ts'
import type { ErrorCode } from '../model/errors.ts'
import type { ClientRequest } from '../model/messages/request.ts'
import type { WatchEvent } from '../model/messages/watch-event.ts'
import { type Backlog, OVERHEAD_BYTES } from './backlog.ts'
import type { PeerMailbox } from './mailbox.ts'
import type { Of } from './messages.ts'
import { SharedDeadline } from './shared-deadline.ts'

interface ServedAttachmentDependencies {
  readonly mailbox: PeerMailbox
  readonly channel: Channel
  readonly events: Backlog
  /** Converts a time on the peer's clock to a lower bound on the application's clock. */
  readonly applicationTime: (ms: number) => number
  readonly left: () => void
}

export class ServedAttachment {
  readonly #id: number
  readonly #dependencies: ServedAttachmentDependencies
  readonly #deadline: SharedDeadline
  readonly #local: ChannelAttachment
  #taken = 0

  constructor({ id, options, heldUntil }: Of<'attach'>, dependencies: ServedAttachmentDependencies) {
    const { mailbox, channel } = dependencies
    this.#id = id
    this.#dependencies = dependencies
    this.#deadline = new SharedDeadline(heldUntil)
    this.#local = channel.attach(options, {
      attached: session => {
        this.shareDeadline()
        mailbox.send({ kind: 'attached', id, session })
      },
      reply: (cxid, zxid, response) => mailbox.send({ kind: 'reply', id, cxid, zxid, response }),
      failed: (cxid, code, outcome) => mailbox.send({ kind: 'failed', id, cxid, code, outcome }),
      event: event => this.#event(event),
      serving: (serving, confirming) => mailbox.send({ kind: 'serving', id, serving, confirming }),
      closing: () => mailbox.send({ kind: 'closing', id }),
      detached: (code, taken) => this.#detached(code, taken),
    })
  }

  send(cxid: number, request: ClientRequest): void {
    this.#taken = cxid
    this.#local.send(cxid, request)
  }

  detach(): void {
    this.#local.detach()
    this.#dependencies.left()
  }

  shareDeadline(): void {
    // A client in another process keeps its own deadline.
    if (this.#local.heldUntil) this.#deadline.extend(this.#dependencies.applicationTime(this.#local.heldUntil()))
  }

  #event(event: WatchEvent): void {
    const { mailbox, channel, events } = this.#dependencies
    if (events.full) {
      channel.warn?.("the application's thread is not reading its events; a client is detached and must reattach", {})
      this.#detached('CONNECTION_LOSS')
      return
    }
    mailbox.send({ kind: 'event', id: this.#id, event })
    events.add(OVERHEAD_BYTES + event.path.length)
  }

  #detached(code: ErrorCode, taken = this.#taken): void {
    if (code === 'CONNECTION_LOSS') this.shareDeadline()
    else this.#deadline.end()
    this.#dependencies.mailbox.send({ kind: 'detached', id: this.#id, code, taken })
    this.detach()
  }
}
