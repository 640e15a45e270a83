/**
 * Sends each message to the instances that subscribe to its subject.
 * - It confirms a subscription, and then sends every message of the subject on that link, or a GAP in its place.
 * - A GAP comes after the last message that it stands for, so a reload at the gap finds what they announced.
 * - A publisher waits until its congested receivers have caught up or stalled. Publishers of other subjects do not.
 */
import type { ClientClock } from '../../platform/clock.ts'
import { encodeFrame, type Frame, Type } from './frames.ts'
import type { Link } from './link.ts'
import type { Mesh, Protocol } from './mesh.ts'

/** The instance at the other end of a link. */
interface Receiver {
  readonly link: Link
  readonly subjects: Set<string>
  /** How many messages of each subject did not fit into its queue. */
  readonly dropped: Map<string, number>
  /** All its subjects are known. */
  isReady: boolean
}

/** The publishers of one turn of the event loop, which share their promises. */
interface Round {
  readonly written: Promise<void>
  readonly congested: Set<Link>
  caughtUp?: Promise<void>
}

/** The payload of SUBSCRIBED from an instance that has ever published. */
const HAS_PUBLISHED = Uint8Array.of(1)

export class Publisher implements Protocol {
  readonly #mesh: Mesh
  readonly #clock: ClientClock
  readonly #receivers = new Map<Link, Receiver>()
  readonly #bySubject = new Map<string, Set<Receiver>>()
  #hasPublished = false
  #round: Round | undefined

  constructor(mesh: Mesh, clock: ClientClock) {
    this.#mesh = mesh
    this.#clock = clock
  }

  subscribers(subject: string): number {
    return this.#bySubject.get(subject)?.size ?? 0
  }

  publish(subject: string, payload: Uint8Array | null, skipsOwn: boolean): Promise<void> {
    const { meter } = this.#mesh
    this.#hasPublished = true
    meter.published += 1
    this.#round ??= this.#beginRound()
    const round = this.#round
    let frame: Uint8Array | undefined
    let done = round.written
    for (const { link, dropped } of this.#bySubject.get(subject) ?? []) {
      if (skipsOwn && link.isOwn) continue
      frame ??= encodeFrame(Type.MESSAGE, 0, subject, payload)
      if (dropped.size > 0 || !link.offer(frame)) {
        dropped.set(subject, (dropped.get(subject) ?? 0) + 1)
        meter.dropped += 1
      }
      if (!link.isCongested || link.isStalled) continue
      round.congested.add(link)
      round.caughtUp ??= this.#catchUp(round)
      done = round.caughtUp
    }
    return done
  }

  linked(link: Link): void {
    this.#receivers.set(link, { link, subjects: new Set(), dropped: new Map(), isReady: false })
  }

  isReady(link: Link): boolean {
    return this.#receivers.get(link)!.isReady
  }

  frame(link: Link, { type, number, name }: Frame): void {
    if (type === Type.SUBSCRIBE) {
      const receiver = this.#receivers.get(link)!
      receiver.subjects.add(name)
      this.#bySubject.getOrInsertComputed(name, () => new Set()).add(receiver)
      link.send(encodeFrame(Type.SUBSCRIBED, number, name, this.#hasPublished ? HAS_PUBLISHED : null))
    } else if (type === Type.UNSUBSCRIBE) this.#remove(this.#receivers.get(link)!, name)
    else if (type === Type.READY) this.#receivers.get(link)!.isReady = true
  }

  drained(link: Link): void {
    this.#sendGaps(this.#receivers.get(link)!)
  }

  unlinked(link: Link): void {
    const receiver = this.#receivers.get(link)!
    for (const subject of receiver.subjects) this.#remove(receiver, subject)
    this.#receivers.delete(link)
  }

  ended(): void {
    for (const receiver of this.#receivers.values()) this.#sendGaps(receiver)
    this.#bySubject.clear()
  }

  #remove(receiver: Receiver, subject: string): void {
    receiver.subjects.delete(subject)
    receiver.dropped.delete(subject)
    const receivers = this.#bySubject.get(subject)
    if (receivers?.delete(receiver) && receivers.size === 0) this.#bySubject.delete(subject)
  }

  #sendGaps({ link, dropped }: Receiver): void {
    for (const [subject, count] of dropped) link.send(encodeFrame(Type.GAP, count, subject))
    dropped.clear()
  }

  #beginRound(): Round {
    const waited = this.#clock.waiting?.()
    const written = new Promise<void>(resolve =>
      this.#mesh.afterLoop(() => {
        this.#round = undefined
        waited?.()
        resolve()
      }),
    )
    return { written, congested: new Set() }
  }

  async #catchUp({ written, congested }: Round): Promise<void> {
    const waited = this.#clock.waiting?.()
    await written
    await Promise.all([...congested].map(link => link.isCongested && link.caughtUp()))
    waited?.()
  }
}
