/**
 * The clients that wait for the leader's answer about a session to be resumed here (`revalidate`), in the order of
 * asking.
 * - The answers about a session come in the order of the questions, so each goes to the client that asked, even if
 *   others have left. No client gets a session by another's password (S7).
 * - The questions end with the link to the leader.
 */
import type { SessionId } from '../../model/ids.js'
import { samePassword } from '../session/same-password.js'
import type { AttachedClient } from './clients.js'

export class SessionQuestions {
  #waiting: AttachedClient[] = []

  ask(client: AttachedClient): void {
    this.#waiting.push(client)
  }

  /** The client that asked. It may have left since then (`gone`). */
  answered(session: SessionId): AttachedClient | undefined {
    const index = this.#waiting.findIndex(each => each.session === session)
    return index < 0 ? undefined : this.#waiting.splice(index, 1)[0]
  }

  /**
   * True if another client has asked for this client's session, with the right password. What this client submits
   * behind that question could not be told from the new client's requests.
   */
  isAskedAbout({ session, password }: AttachedClient): boolean {
    return this.#waiting.some(each => each.session === session && samePassword(each.password, password))
  }

  clear(): void {
    this.#waiting = []
  }
}
