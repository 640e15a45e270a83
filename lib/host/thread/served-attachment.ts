/**
 * One attachment of the application, in the peer's thread: passes on what the local channel tells it.
 *
 * - The shared deadline is never later than the core's lease on the session (S2).
 * - When too many events are unread, the attachment ends as a slow connection does. Its client attaches again.
 */
import type { Channel, ChannelAttachment } from '../../client/channel/channel.js'
import type { ErrorCode } from '../../model/errors.js'
import type { ClientRequest } from '../../model/messages/request.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import { type Backlog, OVERHEAD_BYTES } from './backlog.js'
import type { PeerMailbox } from './mailbox.js'
import type { Of } from './messages.js'
import { SharedDeadline } from './shared-deadline.js'

export interface ServedAttachmentPorts {
  readonly mailbox: PeerMailbox
  readonly channel: Channel
  readonly events: Backlog
  /** What the application's clock shows at least when the peer's shows `ms`. */
  readonly applicationTime: (ms: number) => number
  readonly left: () => void
}

export class ServedAttachment {
  readonly #id: number
  readonly #ports: ServedAttachmentPorts
  readonly #deadline: SharedDeadline
  readonly #local: ChannelAttachment
  #taken = 0

  constructor({ id, options, heldUntil }: Of<'attach'>, ports: ServedAttachmentPorts) {
    const { mailbox, channel } = ports
    this.#id = id
    this.#ports = ports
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
    this.#ports.left()
  }

  shareDeadline(): void {
    this.#deadline.extend(this.#ports.applicationTime(this.#local.heldUntil!()))
  }

  #event(event: WatchEvent): void {
    const { mailbox, channel, events } = this.#ports
    if (events.full) {
      channel.warn?.("the application's thread does not read its events; a client of it has to attach again", {})
      this.#detached('CONNECTION_LOSS')
      return
    }
    mailbox.send({ kind: 'event', id: this.#id, event })
    events.add(OVERHEAD_BYTES + event.path.length)
  }

  #detached(code: ErrorCode, taken = this.#taken): void {
    if (code === 'CONNECTION_LOSS') this.shareDeadline()
    else this.#deadline.end()
    this.#ports.mailbox.send({ kind: 'detached', id: this.#id, code, taken })
    this.detach()
  }
}
