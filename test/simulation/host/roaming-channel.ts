/**
 * The channel of an application in a process of its own. It attaches to one peer after another, with network delays.
 * - If a peer is lost or does not answer, the application moves its session to another one.
 * - What it had sent before may still arrive at the old peer (S6).
 * - Messages of one attachment keep their order in each direction.
 * - An attachment that has ended delivers nothing more to the application. Its peer eventually notices the end, too.
 */
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../../lib/client/channel/channel.ts'
import type { ClientRequest } from '../../../lib/model/messages/request.ts'
import type { Identities } from '../../../lib/model/tree/acl.ts'
import type { ClientClock } from '../../../lib/platform/clock.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'

export interface RoamingDependencies {
  readonly timeline: Timeline
  /** The process of the application. */
  readonly process: VirtualProcess
  readonly pick: () => VirtualPeer
  /** The one-way delay, drawn again for each message. */
  readonly delayMs: () => number
  /** How long a peer may be without service before the application tries another. */
  readonly waitMaxMs: number
  /** The identities with which the application starts at every peer. */
  readonly identities: Identities | undefined
  /** Accepts a peer without a leader, which serves reads only. */
  readonly contentWithReads: boolean
  /** Attachments of this application are counted from 1. */
  readonly sent: (attachment: number, request: ClientRequest) => void
  readonly attached: (attachment: number, peer: VirtualPeer, readOnly: boolean) => void
  /** An attachment has ended, or will deliver nothing more. */
  readonly lost: () => void
}

const LOOK_MS = 50
/** ZooKeeper's number for pings. No call has it. */
const PING = -2
/** The limit for an attachment that has not been answered. */
const SILENCE_MS_MAX = 3000
const DATA_BYTES_MAX = 1024 * 1024

export class RoamingChannel implements Channel {
  readonly dataBytesMax = DATA_BYTES_MAX
  readonly clock: ClientClock
  readonly #dependencies: RoamingDependencies
  #road: Road | undefined
  #count = 0

  constructor(dependencies: RoamingDependencies) {
    this.clock = dependencies.process.clock
    this.#dependencies = dependencies
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    this.#road = new Road(++this.#count, this.#dependencies, options, receiver)
    return this.#road
  }

  /**
   * Leaves the peer. The peer notices after `peerHearsMs`, and gets the messages in flight no sooner. False without a
   * live attachment.
   */
  move(peerHearsMs: number): boolean {
    return this.#road?.break(peerHearsMs) ?? false
  }
}

/** One attachment, with both directions. */
class Road implements ChannelAttachment {
  readonly #number: number
  readonly #dependencies: RoamingDependencies
  readonly #receiver: ChannelReceiver
  readonly #peer: VirtualPeer
  /** The peer's process. After a restart the peer knows nothing of this attachment. */
  readonly #process: VirtualProcess | undefined
  #attachment: ChannelAttachment | undefined
  #live = true
  /** After AUTH_FAILED an attachment ends with that code (channel.ts), also if the peer's next message is lost. */
  #isRefused = false
  /** The peer has noticed the end. */
  #left = false
  /** Messages to the peer are held until this time after the application has left it. */
  #heldUntil = 0
  #thereAt = 0
  #backAt = 0
  /**
   * An arrival takes the first message of the queue. The times of two messages due at the same moment may differ in the
   * last bit, so their timers may fire in the wrong order.
   */
  readonly #goingThere: (() => void)[] = []
  readonly #comingBack: (() => void)[] = []
  /**
   * The session's timeout, once known. A ping is due after a third of it, and two thirds of silence end the attachment.
   */
  #timeoutMs: number | undefined
  #pingedAt = 0
  #heardAt: number
  #uselessSince: number | undefined

  constructor(number: number, dependencies: RoamingDependencies, options: AttachOptions, receiver: ChannelReceiver) {
    this.#number = number
    this.#dependencies = dependencies
    this.#receiver = receiver
    this.#peer = dependencies.pick()
    this.#process = this.#peer.process
    this.#heardAt = dependencies.timeline.now()
    this.#there(() => this.#arrive(options))
    this.#look()
  }

  send(cxid: number, request: ClientRequest): void {
    this.#dependencies.sent(this.#number, request)
    this.#there(() => this.#attachment?.send(cxid, request))
  }

  detach(): void {
    if (this.#live) this.#dependencies.lost()
    this.#live = false
    this.#there(() => this.#leave())
  }

  break(peerHearsMs: number): boolean {
    if (!this.#live) return false
    this.#lose()
    this.#heldUntil = this.#dependencies.timeline.now() + peerHearsMs
    this.#there(() => this.#leave())
    return true
  }

  #arrive(options: AttachOptions): void {
    const { host } = this.#peer
    if (host === undefined || this.#left) return this.#back(() => this.#lose())
    // A closed peer does not end the session: the application continues at another.
    const { identities, contentWithReads } = this.#dependencies
    const asked = contentWithReads ? { ...options, readOnly: true } : options
    this.#attachment = host.parts.channels.channel({ embedded: false, identities }).attach(asked, {
      attached: session =>
        this.#back(() => {
          this.#timeoutMs = session.timeoutMs
          this.#dependencies.attached(this.#number, this.#peer, session.readOnly === true)
          this.#receiver.attached(session)
        }),
      reply: (cxid, zxid, response) =>
        this.#back(() => {
          if (cxid !== PING) this.#receiver.reply(cxid, zxid, response)
        }),
      failed: (cxid, code, outcome) =>
        this.#back(() => {
          this.#isRefused ||= code === 'AUTH_FAILED'
          this.#receiver.failed(cxid, code, outcome)
        }),
      event: event => this.#back(() => this.#receiver.event(event)),
      serving: serving =>
        this.#back(() => {
          this.#uselessSince = serving ? undefined : (this.#uselessSince ?? this.#dependencies.timeline.now())
          this.#receiver.serving(serving)
        }),
      detached: code => {
        this.#attachment = undefined
        this.#back(() => this.#lose(code === 'CLOSED' ? 'CONNECTION_LOSS' : code))
      },
    })
  }

  #leave(): void {
    this.#left = true
    this.#attachment?.detach()
    this.#attachment = undefined
  }

  #lose(code: Parameters<ChannelReceiver['detached']>[0] = 'CONNECTION_LOSS'): void {
    if (!this.#live) return
    this.#live = false
    this.#dependencies.lost()
    this.#receiver.detached(this.#isRefused ? 'AUTH_FAILED' : code)
  }

  /** Sends pings, and leaves a peer that is silent or has been without service for too long. */
  #look(): void {
    const { timeline, waitMaxMs } = this.#dependencies
    timeline.after(LOOK_MS, () => {
      if (!this.#live) return
      if (this.#process?.alive !== true) return this.#lose()
      const now = timeline.now()
      const timeoutMs = this.#timeoutMs ?? SILENCE_MS_MAX
      if (this.#timeoutMs !== undefined && now - this.#pingedAt > timeoutMs / 3) {
        this.#pingedAt = now
        this.#there(() => this.#attachment?.send(PING, { kind: 'ping' }))
      }
      const useless = now - (this.#uselessSince ?? now) > waitMaxMs
      if (useless || now - this.#heardAt > (timeoutMs * 2) / 3) this.break(0)
      else this.#look()
    })
  }

  #there(what: () => void): void {
    const { timeline, delayMs } = this.#dependencies
    this.#thereAt = Math.max(this.#thereAt, timeline.now() + delayMs())
    this.#goingThere.push(what)
    const arrive = (): void => {
      const first = this.#goingThere.shift()!
      this.#process?.enter(first)
    }
    timeline.after(this.#thereAt - timeline.now(), () => {
      const held = this.#heldUntil - timeline.now()
      if (held > 0) timeline.after(held, arrive)
      else arrive()
    })
  }

  #back(what: () => void): void {
    const { timeline, process, delayMs } = this.#dependencies
    this.#backAt = Math.max(this.#backAt, timeline.now() + delayMs())
    this.#comingBack.push(what)
    timeline.after(this.#backAt - timeline.now(), () => {
      const first = this.#comingBack.shift()!
      process.enter(() => {
        if (!this.#live) return
        this.#heardAt = timeline.now()
        first()
      })
    })
  }
}
