/**
 * Lets the processes that compete for one key write in order. Otherwise the one nearest to the leader always wins.
 * - A process that has lost two version checks in a row creates a ticket. While there are tickets, all processes do so.
 * - The first ticket's process writes, and deletes its ticket in that transaction.
 * - K12 rests on the version checks alone. So a process may delete a ticket that stays first for too long.
 */
import { isTransient } from '../../client/channel/retry.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { TokenStore } from './token-store.ts'

const LOSSES_MAX = 2
/** How long a ticket may stay first, unless writes are slow. */
const FIRST_MS_MAX = 400

export class WriterQueue {
  readonly #store: TokenStore
  readonly #keyPath: string
  /** The path of this process's ticket. */
  ticket: string | undefined
  #losses = 0
  #first: { readonly ticket: string; readonly since: number } | undefined
  /** The ensemble refuses tickets, as by an ACL or a quota. */
  #isRefused = false
  /** The last ticket was throttled, as it is while the fleet's store is down. The next write does without one. */
  #isThrottled = false

  constructor(store: TokenStore, keyPath: string) {
    this.#store = store
    this.#keyPath = keyPath
  }

  lost(): void {
    this.#losses += 1
  }

  won(): void {
    this.#losses = 0
    this.#isThrottled = false
    this.ticket = undefined
  }

  /** Whether this process may write now. @param names of the tickets at the last read */
  isFirst(names: readonly string[]): boolean {
    const tickets = this.#pathsOf(names)
    if (this.ticket !== undefined && !tickets.includes(this.ticket)) this.ticket = undefined
    if (this.#isRefused || this.#isThrottled) return true
    return tickets.length === 0 ? this.#losses < LOSSES_MAX : tickets[0] === this.ticket
  }

  /** Call it if this process is not first. Resolves with the time until the next read, in ms. */
  async join(names: readonly string[]): Promise<number> {
    const { times, zk } = this.#store
    const tickets = this.#pathsOf(names)
    try {
      if (this.ticket === undefined) {
        this.ticket = await this.#store.createTicket(this.#keyPath)
        return 0
      }
      if (this.#first?.ticket !== tickets[0]) this.#first = { ticket: tickets[0]!, since: times.now() }
      if (times.now() - this.#first!.since < Math.max(FIRST_MS_MAX, 4 * times.writeMs))
        return Math.ceil((times.writeMs * tickets.indexOf(this.ticket)) / 16)
      await zk.delete(tickets[0]!)
    } catch (error) {
      this.#isThrottled = this.ticket === undefined && hasCode(error, 'THROTTLED_OP')
      if (!(error instanceof ZooKeeperError) || isTransient(error.code) || hasCode(error, 'SESSION_EXPIRED'))
        throw error
      this.#isRefused = error.code !== 'NO_NODE'
    }
    return 0
  }

  /** Call it when there is nothing to write. If the ticket stays, another process or the session's end deletes it. */
  leave(): void {
    if (this.ticket !== undefined) this.#store.zk.delete(this.ticket).catch(() => undefined)
    this.won()
  }

  #pathsOf(names: readonly string[]): string[] {
    return names.toSorted().map(name => joinPath(this.#store.queueOf(this.#keyPath), name))
  }
}
