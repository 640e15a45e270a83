/** The admin page's data source: the peer in its own process, or the client ports of an ensemble. */
import type { Client } from '../../client/client.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { InspectedMember, InspectionKind, Inspections, RoleChange } from '../../model/messages/inspection.ts'
import type { Identities } from '../../model/tree/acl.ts'
import type { ConnectOptions } from '../../zookeeper/client/connect-options.ts'
import type { MemberStatus } from '../../zookeeper/client/member-status.ts'
import type { Problem } from './page/answers.ts'

/** Options of `adminHandler`. */
export interface AdminOptions {
  /** Every request for data needs it: 16 to 512 visible ASCII characters. @default a random one, in `handler.token` */
  readonly token?: string | undefined
  /** Refuses every change. @default false */
  readonly readOnly?: boolean | undefined
  /** The page reads and writes as a client with these identities. @default all permissions */
  readonly identities?: Identities | undefined
  /**
   * Names the user of a request that makes a change, for the history of znodes.
   * @example user: request => request.headers['x-forwarded-user']?.toString()
   * @default the address of the browser
   */
  readonly user?:
    | ((request: { readonly headers: Readonly<Record<string, string | string[] | undefined>> }) => string | undefined)
    | undefined
  /** Also answers connections from other machines. The token travels with each request, so use TLS. @default false */
  readonly allowRemote?: boolean | undefined
  /** The allowed host names, without ports. `localhost` and loopback addresses are always allowed. */
  readonly hosts?: readonly string[] | undefined
  /** The client ports of the members, as for `connect`. The page then lists their clients and watches too. */
  readonly servers?: string | undefined
  /** How to connect to `servers`. */
  readonly connectOptions?: Pick<ConnectOptions, 'tls' | 'sasl' | 'auth'> | undefined
}

/** The timeout of a call to the tree. It is short, so that the page soon reports an unresponsive ensemble. */
export const CALL_TIMEOUT_MS = 10_000

/** The result of querying one member. */
export interface MemberAnswer {
  /** The host of its last report. */
  readonly host?: string | undefined
  /** Undefined until the member has reported it. Apache ZooKeeper never does. */
  readonly id: number | undefined
  readonly report: InspectedMember | undefined
  /** The answer of its client port to `srvr`. */
  readonly status?: MemberStatus | undefined
  /** Why there is no report. */
  readonly problem?: Problem | undefined
  readonly roles: readonly RoleChange[]
  /** It has crashed and is no longer listed. Only its roles and its host are still shown. */
  readonly isRemoved?: true
}

export type ListTopic = Exclude<InspectionKind, 'member' | 'others'>

/** Each member knows only its own clients and their watches. Any one member has the other lists. */
export function needsAllMembers(topic: ListTopic): boolean {
  return topic === 'sessions' || topic === 'watches'
}

export interface Source {
  /** Why the page itself cannot read the store in which it finds the members. */
  readonly storeProblem?: Problem | undefined
  /** The session for the tree. */
  client(): Promise<Client>
  /**
   * A new session for one change, because the history knows one author for each session. The caller closes it.
   * Its writes do not wait for the store.
   */
  clientOf(author: string | undefined): Promise<Client>
  /** Never rejects. */
  queryMembers(): Promise<readonly MemberAnswer[]>
  /** The answers of the members that responded. Rejects if none did. */
  list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]>
  close(): Promise<void>
}

/** A session that opens at its first use, and again after a failure. */
export class LazySession {
  readonly #open: (signal: AbortSignal) => Promise<Client>
  readonly #closing = new AbortController()
  #client: Promise<Client> | undefined

  constructor(open: (signal: AbortSignal) => Promise<Client>) {
    this.#open = open
  }

  async get(): Promise<Client> {
    if (this.#closing.signal.aborted) throw new ZooKeeperError('CLOSED', 'the peer or the admin page is closed')
    const forget = (): void => {
      this.#client = undefined
    }
    this.#client ??= this.#open(this.#closing.signal).then(
      client => {
        client.state$.subscribe({ error: forget, complete: forget })
        return client
      },
      error => {
        forget()
        throw error
      },
    )
    return this.#client
  }

  async close(): Promise<void> {
    this.#closing.abort()
    // A failed open has already rejected for its callers, and leaves nothing to close.
    await (await this.#client?.catch(() => undefined))?.close()
  }
}

export function notPermitted(): ZooKeeperError {
  return new ZooKeeperError('NO_AUTH', 'to inspect a member, the admin page needs every permission on /')
}
