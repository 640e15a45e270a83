/**
 * The subscribers of this instance. It tells each link their subjects, and reports each possible loss as a gap.
 * - A publisher that has confirmed a subject reports its own losses (publisher.ts).
 * - A link that ends without BYE, and an instance without a link, are a gap in every subject.
 * - So is a confirmation after `start`, unless that instance has never published. A new instance causes no gap.
 */
import type { Subscriber } from 'rxjs'
import { type Codec, tryDecode } from '../../client/values/codec.ts'
import type { ZooKeeperError } from '../../model/errors.ts'
import { isBytes } from '../../model/is-bytes.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { encodeFrame, type Frame, Type } from './frames.ts'
import type { Link } from './link.ts'
import type { Mesh, Protocol } from './mesh.ts'
import type { Publisher } from './publisher.ts'

/** The first record of a subscription. Every message that is published after it follows, or a gap. */
export interface BusStart {
  readonly type: 'start'
}

/** A message of a bus. */
export interface BusMessage<T> {
  readonly type: 'message'
  readonly value: T
}

/** Messages may be missing here. Reload what they would update. */
export interface BusGap {
  readonly type: 'gap'
  /** How many. Undefined if that is unknown, as after a broken connection. Then it may be none. */
  readonly missed: number | undefined
  /** Why the message does not decode. */
  readonly invalid?: ZooKeeperError
}

/** What `Bus.messages$` emits. */
export type BusRecord<T> = BusStart | BusMessage<T> | BusGap

/** The payload of a message, or a gap. */
type Arrival = Uint8Array | null | BusGap

interface Subject<T> {
  readonly name: string
  /** Larger than that of every earlier subject. */
  readonly serial: number
  /** A delivery iterates over a copy, because a subscriber may add another. */
  readonly subscribers: Set<Subscriber<BusRecord<T>>>
  /** What has arrived before `start`. Undefined afterwards. */
  early: Arrival[] | undefined
}

/** The instance at the other end of a link. */
interface Sender {
  /** The highest serial that it has confirmed. */
  confirmed: number
  /** A subject has started without its confirmation. Others do not wait for it until it answers. */
  isLate: boolean
  /** The checks since its last confirmation, while it owes one. */
  quietChecks: number
  /** Set until it has been told all subjects. The iterator of a Map also finds later entries. */
  untold: Iterator<Subject<unknown>> | undefined
}

/**
 * A subject starts without a sender that has confirmed nothing in this many checks. Either side may hold the link for
 * a second (held-frames.ts), which must not cause a gap.
 */
const [LATE_CHECKS, CHECK_MS] = [6, 250]
/** The gap of a broken link waits this long. If its instance has crashed and leaves by then, one gap reports both. */
const BROKEN_MS = 2000
const EARLY_BYTES_MAX = 64 * 1024 * 1024
const SUBJECTS_PER_TURN = 500
/** What an early record counts as, beside its payload. */
const RECORD_BYTES = 128
const START: BusStart = Object.freeze({ type: 'start' })
const UNKNOWN_GAP: BusGap = Object.freeze({ type: 'gap', missed: undefined })

export class Subscriptions<T> implements Protocol {
  readonly #mesh: Mesh
  readonly #publisher: Publisher
  readonly #codec: Codec<T>
  readonly #clock: ClientClock
  readonly #subjects = new Map<string, Subject<T>>()
  /** By serial. */
  readonly #starting = new Map<number, Subject<T>>()
  readonly #senders = new Map<Link, Sender>()
  #serial = 0
  #startedSerial = 0
  #earlyBytes = 0
  #cancelStart: (() => void) | undefined
  #cancelGap: (() => void) | undefined

  constructor(mesh: Mesh, publisher: Publisher, codec: Codec<T>, clock: ClientClock) {
    this.#mesh = mesh
    this.#publisher = publisher
    this.#codec = codec
    this.#clock = clock
  }

  add(name: string, subscriber: Subscriber<BusRecord<T>>): void {
    if (this.#mesh.signal.aborted) return end(subscriber, this.#mesh.signal.reason)
    const subject = this.#subjects.get(name) ?? this.#begin(name)
    subject.subscribers.add(subscriber)
    subscriber.add(() => {
      subject.subscribers.delete(subscriber)
      if (subject.subscribers.size > 0) return
      this.#subjects.delete(name)
      this.#forgetEarly(subject)
      for (const link of this.#senders.keys()) this.#tell(link, Type.UNSUBSCRIBE, subject)
    })
    if (subject.early === undefined) subscriber.next(START)
  }

  linked(link: Link): void {
    this.#senders.set(link, { confirmed: 0, isLate: false, quietChecks: 0, untold: this.#subjects.values() })
    this.#tellMore(link)
  }

  drained(link: Link): void {
    this.#tellMore(link)
  }

  frame(link: Link, { type, number, name, payload }: Frame): void {
    if (type !== Type.MESSAGE && type !== Type.GAP && type !== Type.SUBSCRIBED) return
    const sender = this.#senders.get(link)!
    const subject = this.#subjects.get(name)
    if (type === Type.SUBSCRIBED) {
      sender.confirmed = number
      sender.isLate = false
      sender.quietChecks = 0
      if (subject?.serial === number && payload !== null) this.#mayHaveLost(subject)
      return this.#startConfirmed()
    }
    // Before the confirmation, a frame belongs to a former subscription.
    if (subject === undefined || subject.serial > sender.confirmed) return
    this.#arrive(subject, type === Type.GAP ? { type: 'gap', missed: number } : payload)
  }

  unlinked(link: Link, saidBye: boolean): void {
    const { confirmed } = this.#senders.get(link)!
    this.#senders.delete(link)
    for (const subject of [...this.#subjects.values()]) {
      // A loss between two early messages would be silent too.
      if (!saidBye && subject.early?.length) this.#arrive(subject, UNKNOWN_GAP)
      else if (saidBye && subject.serial > confirmed) this.#mayHaveLost(subject)
    }
    if (!saidBye) this.#cancelGap ??= this.#clock.schedule(BROKEN_MS, () => this.#gapInAll())
    this.#startConfirmed()
  }

  missed(): void {
    this.#gapInAll()
  }

  ended(error: ZooKeeperError): void {
    if (this.#cancelGap !== undefined) this.#gapInAll()
    this.#cancelStart?.()
    this.#senders.clear()
    for (const { subscribers } of this.#subjects.values()) for (const subscriber of subscribers) end(subscriber, error)
  }

  #gapInAll(): void {
    this.#cancelGap?.()
    this.#cancelGap = undefined
    for (const subject of [...this.#subjects.values()]) this.#mayHaveLost(subject)
  }

  #begin(name: string): Subject<T> {
    const subject: Subject<T> = { name, serial: ++this.#serial, subscribers: new Set(), early: [] }
    this.#subjects.set(name, subject)
    this.#starting.set(subject.serial, subject)
    for (const [link, { untold }] of this.#senders) if (untold === undefined) this.#tell(link, Type.SUBSCRIBE, subject)
    this.#limitStart()
    return subject
  }

  /** This instance learns of its own subjects at once, so a subscriber gets what the next line publishes. */
  #tell(link: Link, type: number, { serial, name }: Subject<unknown>): void {
    if (link.isOwn) this.#publisher.frame(link, { type, number: serial, name, payload: null })
    else link.send(encodeFrame(type, serial, name))
  }

  /** Tells a new link the subjects in portions, because there may be one for each user. */
  #tellMore(link: Link): void {
    const sender = this.#senders.get(link)
    if (sender?.untold === undefined) return
    for (let count = 0; count < SUBJECTS_PER_TURN; count++) {
      if (link.isCongested) return
      const { done, value } = sender.untold.next()
      if (done) {
        sender.untold = undefined
        return link.send(encodeFrame(Type.READY))
      }
      this.#tell(link, Type.SUBSCRIBE, value)
    }
    this.#mesh.afterLoop(() => this.#tellMore(link))
  }

  #limitStart(): void {
    this.#cancelStart ??= this.#clock.schedule(CHECK_MS, () => {
      this.#cancelStart = undefined
      for (const sender of this.#senders.values())
        if (sender.confirmed < this.#serial && this.#starting.size > 0)
          sender.isLate ||= ++sender.quietChecks >= LATE_CHECKS
      this.#startConfirmed()
      if (this.#starting.size > 0) this.#limitStart()
    })
  }

  #startConfirmed(): void {
    let serial = this.#serial
    for (const { confirmed, isLate } of this.#senders.values()) if (!isLate) serial = Math.min(serial, confirmed)
    this.#startUpTo(serial)
  }

  #startUpTo(serial: number): void {
    while (this.#startedSerial < serial) {
      const subject = this.#starting.get(++this.#startedSerial)
      if (subject === undefined) continue
      for (const sender of this.#senders.values()) sender.isLate ||= sender.confirmed < subject.serial
      const [{ subscribers }, early] = [subject, this.#forgetEarly(subject)]
      for (const subscriber of [...subscribers]) subscriber.next(START)
      for (const arrival of early) this.#arrive(subject, arrival)
    }
  }

  #forgetEarly(subject: Subject<T>): readonly Arrival[] {
    const { early = [] } = subject
    subject.early = undefined
    this.#starting.delete(subject.serial)
    for (const arrival of early) this.#earlyBytes -= sizeOf(arrival)
    return early
  }

  /** Nothing is promised before `start`. */
  #mayHaveLost(subject: Subject<T>): void {
    if (subject.early === undefined) this.#arrive(subject, UNKNOWN_GAP)
  }

  #arrive(subject: Subject<T>, arrival: Arrival): void {
    if (subject.early === undefined) {
      if (isGap(arrival)) this.#mesh.meter.gaps += 1
      for (const subscriber of [...subject.subscribers]) subscriber.next(this.#recordOf(arrival))
      return
    }
    subject.early.push(isBytes(arrival) ? arrival.slice() : arrival)
    this.#earlyBytes += sizeOf(arrival)
    if (this.#earlyBytes > EARLY_BYTES_MAX) this.#startUpTo(this.#serial)
  }

  /** Each subscriber gets a value of its own. */
  #recordOf(arrival: Arrival): BusRecord<T> {
    if (isGap(arrival)) return arrival
    const { value, invalid } = tryDecode(this.#codec, arrival, this.#mesh.path)
    return invalid === undefined ? { type: 'message', value: value as T } : { type: 'gap', missed: 1, invalid }
  }
}

function isGap(arrival: Arrival): arrival is BusGap {
  return arrival !== null && !isBytes(arrival)
}

function sizeOf(arrival: Arrival): number {
  return RECORD_BYTES + (isBytes(arrival) ? arrival.length : 0)
}

function end(subscriber: Subscriber<never>, error: ZooKeeperError): void {
  if (error.code === 'CLOSED') subscriber.complete()
  else subscriber.error(error)
}
