/**
 * The peer's end of the application's channels: forwards each attachment, feed and call to a local channel.
 *
 * - The core renews the application's sessions only while its heartbeat advances.
 * - Each thread has its own clock. A heartbeat is read after it was written, which bounds the offset of the clocks.
 *   So the application's copy of a deadline is early by the age of one heartbeat, and never late.
 */
import type { Channel } from '../client/channel/channel.ts'
import type { Input } from '../core/input.ts'
import type { ResolvedPeerOptions } from '../host/options/peer-options.ts'
import { invariant } from '../model/invariant.ts'
import { Backlog, backlogLimits } from './backlog.ts'
import type { PeerMailbox } from './mailbox.ts'
import type { Caller, Of, Rights } from './messages.ts'
import { answerCall } from './promised-calls.ts'
import { ServedAttachment } from './served-attachment.ts'
import { ServedFeed } from './served-feed.ts'
import { READS_PER_TICK, SharedHeartbeat, scheduleBeat } from './shared-heartbeat.ts'

interface Host {
  push(input: Input): void
  channel(options: Caller): Channel
}
type Options = Pick<ResolvedPeerOptions, 'clock' | 'protocol'>

export class ChannelServer {
  readonly #mailbox: PeerMailbox
  readonly #host: Host
  readonly #options: Options
  readonly #attachments = new Map<number, ServedAttachment>()
  readonly #feeds = new Map<number, ServedFeed>()
  /** A lower bound of the application's clock minus the peer's clock. */
  #leadMs = Number.NEGATIVE_INFINITY
  #lastBeat: number | undefined
  #cancelSharing: (() => void) | undefined

  constructor(mailbox: PeerMailbox, host: Host, options: Options, limits = backlogLimits) {
    invariant(options.protocol.ownThread, 'this peer would keep the sessions of a stalled application')
    this.#mailbox = mailbox
    this.#host = host
    this.#options = options
    const events = new Backlog(mailbox, limits.eventBytes)
    const changes = new Backlog(mailbox, limits.feedBytes)
    mailbox.on({
      attach: message => this.#attach(message, events),
      request: ({ id, cxid, request }) => this.#attachments.get(id)?.send(cxid, request),
      detach: ({ id }) => this.#attachments.get(id)?.detach(),
      follow: message => {
        this.#feeds.set(message.id, new ServedFeed(message, this.#channel(message.identities), mailbox, changes))
      },
      unfollow: ({ id }) => {
        this.#feeds.get(id)?.cancel()
        this.#feeds.delete(id)
      },
      readReplica: ({ id, identities, request }) => {
        void answerCall(mailbox, id, () => this.#channel(identities).readReplica!(request))
      },
      nextProgress: ({ id, known }) => {
        void answerCall(mailbox, id, () => this.#channel(undefined).nextProgress!(known))
      },
      history: ({ id, identities, method, given }) => {
        const history = this.#channel(identities).history!
        void answerCall(mailbox, id, () => Reflect.apply(history[method], history, given))
      },
    })
  }

  #read(heartbeat: SharedHeartbeat): void {
    const beat = heartbeat.read()
    if (beat === this.#lastBeat) return
    this.#lastBeat = beat
    this.#leadMs = beat - this.#options.clock.now()
    this.#host.push({ kind: 'heartbeat' })
  }

  #channel(identities: Rights, embedded = true): Channel {
    return this.#host.channel({ identities, embedded })
  }

  #attach(message: Of<'attach'>, events: Backlog): void {
    const heartbeat = new SharedHeartbeat(message.heartbeat)
    this.#read(heartbeat)
    const attachment = new ServedAttachment(message, {
      mailbox: this.#mailbox,
      channel: this.#channel(message.identities, message.embedded),
      events,
      applicationTime: ms => ms + this.#leadMs,
      left: () => {
        this.#attachments.delete(message.id)
        if (this.#attachments.size === 0) this.#cancelSharing?.()
      },
    })
    this.#attachments.set(message.id, attachment)
    if (this.#attachments.size === 1) this.#shareDeadlines(heartbeat)
  }

  /** Runs on this thread's timer: the application may be stalled by the time the leader confirms its heartbeat. */
  #shareDeadlines(heartbeat: SharedHeartbeat): void {
    this.#read(heartbeat)
    for (const attachment of this.#attachments.values()) attachment.shareDeadline()
    this.#cancelSharing = scheduleBeat(this.#options, READS_PER_TICK, () => this.#shareDeadlines(heartbeat))
  }
}
