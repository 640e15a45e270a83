/**
 * A voter's copy of the ages of all sessions: how long each has been silent while there was a leader. The next leader
 * continues from it, so a silent session expires although leaders keep changing (S3). age-relay.ts writes it.
 * - A copy has every touch that was relayed before a ping which this peer has answered. Otherwise it is forgotten.
 * - A session that it lacks is of unknown age, which counts as zero.
 * - It is in memory only.
 */
import type { SessionId } from '../../model/ids.ts'
import type { SessionAgesMessage, SessionsTouched } from '../../model/messages/messages.ts'

/** So many fit in a frame. The oldest come first, and the others are of unknown age until their next touch. */
const SENT_MAX = 100_000

export const NO_AGES: SessionAgesMessage = { kind: 'sessionAges', epoch: 0, ping: 0, ages: [] }

export class SessionAges {
  #epoch = 0
  #ping = 0
  #clockMs = 0
  /** By `clockMs`, in the order of the touches. */
  #touchedAt = new Map<SessionId, number>()

  /** The epoch of the leader that wrote this copy. Zero if there is none. */
  get epoch(): number {
    return this.#epoch
  }

  /** The time under that leader that has counted. */
  get clockMs(): number {
    return this.#clockMs
  }

  get size(): number {
    return this.#touchedAt.size
  }

  /** Milliseconds. */
  ageOf(session: SessionId): number | undefined {
    const touchedAt = this.#touchedAt.get(session)
    return touchedAt === undefined ? undefined : Math.max(0, this.#clockMs - touchedAt)
  }

  replace({ epoch, ping, ages }: SessionAgesMessage): void {
    this.#epoch = epoch
    this.#ping = ping
    this.#clockMs = 0
    this.#touchedAt = new Map(ages.map(([session, ms]) => [session, -ms]))
  }

  update({ ping, elapsedMs, sessions }: SessionsTouched): void {
    this.#ping = ping
    this.#clockMs += elapsedMs
    for (const session of sessions) {
      this.#touchedAt.delete(session)
      this.#touchedAt.set(session, this.#clockMs)
    }
  }

  /** Takes back the time after `clockMs`. */
  rewind(clockMs: number): void {
    this.#clockMs = clockMs
  }

  closed(session: SessionId): void {
    this.#touchedAt.delete(session)
  }

  forget(): void {
    this.replace(NO_AGES)
  }

  toMessage(): SessionAgesMessage {
    const sessions = [...this.#touchedAt.keys()].slice(0, SENT_MAX)
    const ages = sessions.map(session => [session, this.ageOf(session)!] as const)
    return { kind: 'sessionAges', epoch: this.#epoch, ping: this.#ping, ages }
  }
}
