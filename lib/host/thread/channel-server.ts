/**
 * The peer's end of the application's channels: each attachment, feed and question goes to a local channel.
 *
 * - The core touches the application's sessions only for the heartbeats that arrive here.
 * - The two threads have their own clocks. A heartbeat was sent before it arrived, which bounds their difference. So a
 *   deadline is told too early by the time of one crossing, and never too late.
 */
import type { Channel } from '../../client/channel/channel.js'
import type { Input } from '../../core/input.js'
import { invariant } from '../../model/invariant.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { Backlog, backlogLimits } from './backlog.js'
import { heartbeatMs } from './heartbeat.js'
import type { PeerMailbox } from './mailbox.js'
import type { Of, Rights } from './messages.js'
import { answerCall } from './promised-calls.js'
import { ServedAttachment } from './served-attachment.js'
import { ServedFeed } from './served-feed.js'

interface Host {
  push(input: Input): void
  channel(options: { readonly identities: Rights }): Channel
}
type Options = Pick<ResolvedPeerOptions, 'clock' | 'protocol'>

export class ChannelServer {
  readonly #mailbox: PeerMailbox
  readonly #host: Host
  readonly #options: Options
  readonly #attachments = new Map<number, ServedAttachment>()
  readonly #feeds = new Map<number, ServedFeed>()
  /** By how much the application's clock is ahead at least. */
  #leadMs = Number.NEGATIVE_INFINITY
  #cancelSharing: (() => void) | undefined

  constructor(mailbox: PeerMailbox, host: Host, options: Options, limits = backlogLimits) {
    invariant(options.protocol.ownThread, 'this peer would keep the sessions of an application that stands still')
    this.#mailbox = mailbox
    this.#host = host
    this.#options = options
    const events = new Backlog(mailbox, limits.eventBytes)
    const changes = new Backlog(mailbox, limits.feedBytes)
    mailbox.on({
      heartbeat: ({ now }) => this.heartbeat(now),
      attach: asked => this.#attach(asked, events),
      request: ({ id, cxid, request }) => this.#attachments.get(id)?.send(cxid, request),
      detach: ({ id }) => this.#attachments.get(id)?.detach(),
      follow: asked => {
        this.#feeds.set(asked.id, new ServedFeed(asked, this.#channel(asked.identities), mailbox, changes))
      },
      unfollow: ({ id }) => {
        this.#feeds.get(id)?.leave()
        this.#feeds.delete(id)
      },
      history: ({ id, identities, method, given }) => {
        const history = this.#channel(identities).history!
        void answerCall(mailbox, id, () => Reflect.apply(history[method], history, given))
      },
    })
  }

  /** @param sentAt on the application's clock. */
  heartbeat(sentAt: number): void {
    this.#leadMs = sentAt - this.#options.clock.now()
    this.#host.push({ kind: 'heartbeat' })
  }

  #channel(identities: Rights): Channel {
    return this.#host.channel({ identities })
  }

  #attach(asked: Of<'attach'>, events: Backlog): void {
    const attachment = new ServedAttachment(asked, {
      mailbox: this.#mailbox,
      channel: this.#channel(asked.identities),
      events,
      applicationTime: ms => ms + this.#leadMs,
      left: () => {
        this.#attachments.delete(asked.id)
        if (this.#attachments.size === 0) this.#cancelSharing?.()
      },
    })
    this.#attachments.set(asked.id, attachment)
    if (this.#attachments.size === 1) this.#shareDeadlines()
  }

  /** By a timer of this thread: the leader confirms the last heartbeat when the application may stand still already. */
  #shareDeadlines(): void {
    const { clock, protocol } = this.#options
    for (const attachment of this.#attachments.values()) attachment.shareDeadline()
    this.#cancelSharing = clock.schedule(heartbeatMs(protocol), () => this.#shareDeadlines())
  }
}
