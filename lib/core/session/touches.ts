/**
 * The sessions whose clients were active at this learner since its last pong. The next pong reports each once, so a
 * busy client costs as much as a quiet one. The leader touches them in its expiry queue.
 */
import type { SessionId } from '../../model/ids.ts'

export class Touches {
  readonly #heard = new Set<SessionId>()

  touch(session: SessionId): void {
    this.#heard.add(session)
  }

  /** The session is closed, so it is not reported. */
  forget(session: SessionId): void {
    this.#heard.delete(session)
  }

  get size(): number {
    return this.#heard.size
  }

  /** In order of first touch; the next pong begins empty. */
  take(): SessionId[] {
    const taken = [...this.#heard]
    this.#heard.clear()
    return taken
  }
}
