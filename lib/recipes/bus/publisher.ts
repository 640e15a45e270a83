/**
 * Sends each message to the instances that subscribe to its subject.
 * - It confirms a subscription, and then sends every message of the subject on that link, or a GAP in its place.
 * - A GAP comes after the last message that it stands for, so a reload at the gap finds what they announced.
 * - The publishers of one turn share a promise. It holds them back for a subscriber that reads, and only briefly for
 *   one that does not.
 */
import type { ClientClock } from '../../platform/clock.js'
import { encodeFrame, type Frame, Type } from './frames.js'
import type { Link } from './link.js'
import type { Mesh, Protocol } from './mesh.js'

/** The instance at the other end of a link. */
interface Receiver {
  readonly link: Link
  readonly subjects: Set<string>
  /** How many messages of each subject did not fit into its queue. */
  readonly dropped: Map<string, number>
  /** All its subjects are known. */
  isReady: boolean
  /** Its queue has not drained in time. Publishers do not wait for it until it has. */
  isSlow: boolean
}

/** The publishers that wait. */
interface Round {
  readonly done: Promise<void>
  readonly resolve: () => void
  /** Their turn of the event loop has ended. */
  isWritten: boolean
  cancel?: () => void
}

/** How long publishers wait for a queue to drain. */
const DRAIN_MS = 250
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

  publish(subject: string, payload: Uint8Array | null): Promise<void> {
    this.#hasPublished = true
    const receivers = this.#bySubject.get(subject)
    if (receivers !== undefined) {
      const frame = encodeFrame(Type.MESSAGE, 0, subject, payload)
      for (const { link, dropped } of receivers)
        if (dropped.size > 0 || !link.offer(frame)) dropped.set(subject, (dropped.get(subject) ?? 0) + 1)
    }
    this.#round ??= this.#beginRound()
    return this.#round.done
  }

  linked(link: Link): void {
    this.#receivers.set(link, { link, subjects: new Set(), dropped: new Map(), isReady: false, isSlow: false })
  }

  isReady(link: Link): boolean {
    return this.#receivers.get(link)!.isReady
  }

  frame(link: Link, { type, number, name }: Frame): void {
    if (type === Type.SUBSCRIBE) {
      const receiver = this.#receivers.get(link)!
      receiver.subjects.add(name)
      this.#bySubject.set(name, (this.#bySubject.get(name) ?? new Set<Receiver>()).add(receiver))
      link.send(encodeFrame(Type.SUBSCRIBED, number, name, this.#hasPublished ? HAS_PUBLISHED : null))
    } else if (type === Type.UNSUBSCRIBE) this.#remove(this.#receivers.get(link)!, name)
    else if (type === Type.READY) this.#receivers.get(link)!.isReady = true
  }

  drained(link: Link): void {
    const receiver = this.#receivers.get(link)!
    receiver.isSlow = false
    this.#sendGaps(receiver)
    this.#endRoundIfDue()
  }

  unlinked(link: Link): void {
    const receiver = this.#receivers.get(link)!
    for (const subject of receiver.subjects) this.#remove(receiver, subject)
    this.#receivers.delete(link)
    this.#endRoundIfDue()
  }

  ended(): void {
    for (const receiver of this.#receivers.values()) this.#sendGaps(receiver)
    this.#bySubject.clear()
    this.#round?.resolve()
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
    let resolve!: () => void
    const done = new Promise<void>(resolved => {
      resolve = () => {
        if (this.#round !== round) return
        this.#round = undefined
        round.cancel?.()
        waited?.()
        resolved()
      }
    })
    const round: Round = { done, resolve, isWritten: false }
    this.#mesh.afterLoop(() => {
      round.isWritten = true
      this.#endRoundIfDue()
      if (this.#round !== round) return
      round.cancel = this.#clock.schedule(DRAIN_MS, () => {
        for (const receiver of this.#receivers.values()) receiver.isSlow = receiver.link.isCongested
        resolve()
      })
    })
    return round
  }

  #endRoundIfDue(): void {
    if (!this.#round?.isWritten) return
    for (const { link, isSlow } of this.#receivers.values()) if (link.isCongested && !isSlow) return
    this.#round.resolve()
  }
}
