/**
 * Forwards a learner's requests to the leader, unchanged. The link keeps their order.
 * The answer is a committed proposal, or one of the messages `refused`, `synced` and `revalidated`.
 */
import type { LinkId } from '../../model/ids.js'
import type { ForwardedRequest, Revalidate } from '../../model/messages/messages.js'
import { requestSince } from '../../model/messages/peer-protocol.js'
import type { ForwardableRequest } from '../../model/messages/request.js'
import type { Outbox } from '../outbox.js'
import type { Touches } from '../session/touches.js'
import type { Submission } from './submission.js'

export class ForwardStage implements Submission {
  readonly #outbox: Outbox
  readonly #link: LinkId
  readonly #protocol: number
  readonly #touches: Touches

  constructor(outbox: Outbox, link: LinkId, protocol: number, touches: Touches) {
    this.#outbox = outbox
    this.#link = link
    this.#protocol = protocol
    this.#touches = touches
  }

  understands(request: ForwardableRequest, local: boolean): boolean {
    return requestSince(request, local) <= this.#protocol
  }

  submit(request: ForwardedRequest): void {
    this.#outbox.send(this.#link, request)
  }

  revalidate(request: Revalidate): void {
    this.#outbox.send(this.#link, request)
  }

  /** Reported with the next pong. */
  touch(session: ForwardedRequest['session']): void {
    this.#touches.touch(session)
  }
}
