/** Where the admin page gets its facts: from the peer of its own process, or from the client ports of an ensemble. */
import type { Client } from '../../client/client.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { InspectedMember, Inspections, RoleChange, Topic } from '../../model/messages/inspection.js'
import type { MemberStatus } from '../../zookeeper/client/member-status.js'
import type { Problem } from './page/answers.js'

/** The limit of a call to the tree. A page should say soon that the ensemble does not answer. */
export const CALL_TIMEOUT_MS = 10_000

/** What one member has answered. */
export interface Sighting {
  /** Undefined until the member has told it. Apache ZooKeeper never does. */
  readonly id: number | undefined
  readonly report: InspectedMember | undefined
  /** The answer of its client port to `srvr`. */
  readonly status?: MemberStatus | undefined
  /** Why there is no report. */
  readonly problem?: Problem | undefined
  readonly roles: readonly RoleChange[]
}

export type ListTopic = Exclude<Topic, 'member'>

export interface Source {
  /** The session for the tree. */
  client(): Promise<Client>
  /** Never rejects. */
  sightings(): Promise<readonly Sighting[]>
  /** The answers of the members that have one. Rejects if none has. */
  list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]>
  close(): Promise<void>
}

/** A session that opens at its first use, and again after a failure. */
export class KeptSession {
  readonly #open: (signal: AbortSignal) => Promise<Client>
  readonly #closing = new AbortController()
  #client: Promise<Client> | undefined

  constructor(open: (signal: AbortSignal) => Promise<Client>) {
    this.#open = open
  }

  async get(): Promise<Client> {
    if (this.#closing.signal.aborted) throw new ZooKeeperError('CLOSED', 'the peer or the admin page is closed')
    this.#client ??= this.#open(this.#closing.signal).then(
      client => {
        const forget = () => this.#forget()
        client.state$.subscribe({ error: forget, complete: forget })
        return client
      },
      error => {
        this.#forget()
        throw error
      },
    )
    return this.#client
  }

  async close(): Promise<void> {
    this.#closing.abort()
    // A failed opening has told its callers, and has left nothing.
    await (await this.#client?.catch(() => undefined))?.close()
  }

  #forget(): void {
    this.#client = undefined
  }
}

export function notPermitted(): ZooKeeperError {
  return new ZooKeeperError('NO_AUTH', 'to inspect a member, the admin page needs every permission on /')
}
