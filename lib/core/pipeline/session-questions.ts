import type { SessionId } from '../../model/ids.js'
import { samePassword } from '../session/same-password.js'
import type { AttachedClient } from './clients.js'

export class SessionQuestions {
  #waiting: AttachedClient[] = []

  ask(client: AttachedClient): void {
    this.#waiting.push(client)
  }

  /** The client that sent the oldest `revalidate` for this session. It may have left since (`gone`). */
  answered(session: SessionId): AttachedClient | undefined {
    const index = this.#waiting.findIndex(each => each.session === session)
    return index < 0 ? undefined : this.#waiting.splice(index, 1)[0]
  }

  /**
   * True if another client is resuming this client's session, with the right password. Requests submitted after that
   * `revalidate` could be confused with the new client's.
   */
  isAskedAbout({ session, password }: AttachedClient): boolean {
    return this.#waiting.some(each => each.session === session && samePassword(each.password, password))
  }

  clear(): void {
    this.#waiting = []
  }
}
