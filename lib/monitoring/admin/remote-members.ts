/**
 * The admin page's data from the client ports of an ensemble. It queries every address of the given servers, and the
 * remaining members if `/zookeeper/config` has their client ports. With the URL of a store it uses the peer ports.
 */
import type { Client } from '../../client/client.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { blockingCause, leaseCodes } from '../../model/health-causes.ts'
import { clientAddressOf, readConfigText } from '../../model/members/server-lines.ts'
import type { InspectedMember, InspectionKind, Inspections, RoleChange } from '../../model/messages/inspection.ts'
import { INSPECT_PATHS } from '../../model/messages/peer-paths.ts'
import type { Clock } from '../../platform/clock.ts'
import { type ConnectOptions, resolveConnectOptions } from '../../zookeeper/client/connect-options.ts'
import { isStoreUrl, parseConnectString, type Server } from '../../zookeeper/client/connect-string.ts'
import {
  connectToMember,
  type MemberStatus,
  type QueryOptions,
  queryServer,
} from '../../zookeeper/client/member-status.ts'
import { openConnection } from '../../zookeeper/client/open-connection.ts'
import { systemDependencies } from '../../zookeeper/client/system-dependencies.ts'
import { LinkedMembers, ROLES_MAX, withEarlier } from './linked-members.ts'
import type { Problem } from './page/answers.ts'
import {
  CALL_TIMEOUT_MS,
  LazySession,
  type ListTopic,
  type MemberAnswer,
  needsAllMembers,
  notPermitted,
  type Source,
} from './source.ts'
import { StoredMembers } from './stored-members.ts'
import { ensembleView } from './views/ensemble-view.ts'

export class RemoteMembers implements Source {
  readonly #target: string
  readonly #stored: StoredMembers | undefined
  readonly #servers: readonly Server[]
  readonly #options: ConnectOptions
  readonly #clock: Clock
  readonly #queryOptions: QueryOptions
  readonly #closing = new AbortController()
  readonly #session: LazySession
  readonly clientOf: Source['clientOf']
  readonly #linked: LinkedMembers
  /** By the name that `queryServer` gives. */
  readonly #members = new Map<string, RemoteMember>()
  /** The client addresses in the last member list that was read, by id. */
  #listed: ReadonlyMap<number, string | undefined> = new Map()
  /** The store's failure, while the last round has found that it keeps all members from serving. */
  #outage: Problem | undefined

  /** @throws BAD_ARGUMENTS, BAD_OPTIONS */
  constructor(servers: string, options: ConnectOptions, clock: Clock) {
    const { wire, client } = resolveConnectOptions(servers, options)
    if (client.chroot !== '/')
      throw new ZooKeeperError('BAD_ARGUMENTS', `the admin page shows the whole ensemble; leave out ${client.chroot}`)
    this.#target = servers
    this.#stored = isStoreUrl(servers) ? new StoredMembers(servers, options) : undefined
    this.#servers = wire.servers
    this.#options = options
    this.#clock = clock
    this.#linked = new LinkedMembers(clock)
    this.#queryOptions = {
      dependencies: systemDependencies(wire.tls),
      timeoutMs: ANSWER_TIMEOUT_MS,
      signal: this.#closing.signal,
    }
    const limits = { timeout: CALL_TIMEOUT_MS, connectTimeoutMs: CALL_TIMEOUT_MS }
    const open = (own: ConnectOptions) =>
      openConnection(servers, { ...limits, ...options, ...own }, { lastList: this.#stored?.list }).catch(error => {
        throw this.#withOneCause(error)
      })
    this.clientOf = author => open({ author, durable: false })
    this.#session = new LazySession(signal => open({ onExpiry: 'renew', signal }))
  }

  get storeProblem(): Problem | undefined {
    return this.#stored?.problem
  }

  client(): Promise<Client> {
    return this.#session.get()
  }

  /** The error of a connection quotes the store's failure once for each server. */
  #withOneCause(error: unknown): unknown {
    if (this.#outage === undefined || !hasCode(error, 'CONNECTION_LOSS')) return error
    return new ZooKeeperError('CONNECTION_LOSS', this.#outage.message, { cause: error })
  }

  async queryMembers(): Promise<readonly MemberAnswer[]> {
    const answers = await this.#queryMembers()
    const { verdict, store } = ensembleView(answers, false, this.#clock.wall())
    this.#outage = verdict === 'down' && store?.blocking ? store : undefined
    return answers
  }

  async #queryMembers(): Promise<readonly MemberAnswer[]> {
    const given = await (this.#stored?.query(this.#queryOptions, this.#query.bind(this)) ?? this.#query(this.#servers))
    const found = this.#stored ? [] : await this.#query(await this.#missing(given))
    const queried = new Set([...given, ...found].map(({ status }) => status!.server))
    const former = [...this.#members].filter(([server]) => !queried.has(server))
    for (const [server] of former) this.#members.delete(server)
    await Promise.all(former.map(([, member]) => member.close()))
    // A listed address may be unreachable from here, as behind a tunnel, while its member is healthy.
    const direct = [...given, ...found.filter(({ id }) => id !== undefined)]
    const asked = this.#members.get(direct.find(({ report }) => report !== undefined)?.status?.server ?? '')
    return asked === undefined ? direct : this.#linked.complete(direct, () => asked.inspect('others', ''))
  }

  async list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]> {
    const members = [...this.#members.values()].filter(({ isInspectable }) => isInspectable)
    const ask = (some: readonly RemoteMember[]) => Promise.allSettled(some.map(each => each.inspect(topic, filter)))
    const first = needsAllMembers(topic) ? members.length : 1
    const outcomes = await ask(members.slice(0, first))
    if (outcomes[0]?.status === 'rejected') outcomes.push(...(await ask(members.slice(first))))
    const answers = outcomes.flatMap(outcome => (outcome.status === 'fulfilled' ? [outcome.value] : []))
    if (answers.length > 0) return answers
    throw outcomes.find(outcome => outcome.status === 'rejected')?.reason ?? notInspectable()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#session, this.#stored, ...this.#members.values()].map(each => each?.close()))
  }

  async #query(servers: readonly Server[], options = this.#queryOptions): Promise<MemberAnswer[]> {
    const { signal } = this.#closing
    const statuses = await Promise.all(servers.map(server => queryServer(server, options))).catch(error => {
      if (signal.aborted) return []
      throw error
    })
    if (signal.aborted) return []
    return Promise.all(
      statuses.flat().map(status => {
        const member = this.#members.getOrInsertComputed(
          status.server,
          () => new RemoteMember(this.#target, status.server, this.#options, this.#clock),
        )
        return member.query(status)
      }),
    )
  }

  async #missing(given: readonly MemberAnswer[]): Promise<readonly Server[]> {
    if (given.some(({ report }) => report !== undefined && report.links.length > given.length)) {
      // Without an answer, the last list stays in use.
      this.#listed = await this.#readList().catch(() => this.#listed)
    }
    return [...this.#listed]
      .filter(([listed]) => !given.some(({ id }) => id === listed))
      .flatMap(([, address]) => (address === undefined ? [] : parseConnectString(address).servers))
  }

  async #readList(): Promise<Map<number, string | undefined>> {
    const { value } = await (await this.client()).get('/zookeeper/config')
    const { members } = readConfigText(new TextDecoder().decode(value))
    return new Map(members.map(member => [member.id, clientAddressOf(member, Boolean(this.#options.tls))]))
  }
}

/** A member that does not answer within this time is shown as unreachable. */
const ANSWER_TIMEOUT_MS = 3000
const roleNames = new Map([
  ['leader', 'leading'],
  ['standalone', 'leading'],
  ['follower', 'following'],
  ['observer', 'observing'],
  ['unreachable', 'unreachable'],
])

/**
 * One member, queried through its client port. `srvr` reports its role without a session, even for Apache ZooKeeper.
 * A serving vivarium peer reports the rest over a session that is pinned to it.
 */
class RemoteMember {
  readonly #session: LazySession
  readonly #clock: Pick<Clock, 'wall'>
  #id: number | undefined
  #roles: readonly RoleChange[] = []
  /** Whether it is a vivarium peer, and serves. */
  isInspectable = false

  /** @param server as `MemberStatus` names it: `host:port`, then the address in brackets if the host is a name. */
  constructor(target: string, server: string, options: ConnectOptions, clock: Pick<Clock, 'wall'>) {
    const limits = { timeout: ANSWER_TIMEOUT_MS, connectTimeoutMs: ANSWER_TIMEOUT_MS }
    this.#clock = clock
    this.#session = new LazySession(signal =>
      connectToMember(target, server, { ...options, ...limits, learnServers: false, onExpiry: 'renew', signal }),
    )
  }

  async inspect<T extends InspectionKind>(topic: T, filter: string): Promise<Inspections[T]> {
    return inspect(await this.#session.get(), topic, filter)
  }

  async query(status: MemberStatus): Promise<MemberAnswer> {
    const role = roleNames.get(status.role) ?? 'looking'
    this.isInspectable = role !== 'looking' && status.version?.includes('vivarium') === true
    let problem = problemOf(status)
    let report: InspectedMember | undefined
    try {
      report = this.isInspectable ? await this.inspect('member', '') : undefined
    } catch (error) {
      const next = 'Check the credentials of the admin page, and the release of this member'
      problem = { code: 'not-inspected', message: (error as Error).message, next, blocking: false }
    }
    this.#id = report?.id ?? this.#id
    this.#roles =
      report === undefined ? this.#observed(role, status).slice(-ROLES_MAX) : withEarlier(this.#roles, report.roles)
    return { id: this.#id, report, status, problem, roles: this.#roles }
  }

  close(): Promise<void> {
    return this.#session.close()
  }

  #observed(role: string, { epoch = 0 }: MemberStatus): readonly RoleChange[] {
    const last = this.#roles.at(-1)
    const isSame = last?.role === role && (role !== 'leading' || last.epoch >= epoch)
    return isSame ? this.#roles : [...this.#roles, { at: this.#clock.wall(), role, epoch }]
  }
}

/** Asks the member that has this session. Rejects with UNIMPLEMENTED or NO_AUTH if it gives no report. */
export async function inspect<T extends InspectionKind>(zk: Client, topic: T, filter: string): Promise<Inspections[T]> {
  const path = `${INSPECT_PATHS}${topic}${filter && `/${Buffer.from(filter).toString('hex')}`}`
  const { value } = await zk.get(path).catch(error => {
    if (hasCode(error, 'NO_NODE')) throw notInspectable()
    throw hasCode(error, 'NO_AUTH') ? notPermitted() : error
  })
  return JSON.parse(new TextDecoder().decode(value))
}

function notInspectable(): ZooKeeperError {
  return new ZooKeeperError('UNIMPLEMENTED', 'this list needs a member that serves and runs this release of vivarium')
}

function problemOf({ server, role, problem = '', storeProblems }: MemberStatus): Problem | undefined {
  const ofLease = leaseCodes.find(code => role === 'looking' && storeProblems?.includes(code))
  if (ofLease !== undefined) return blockingCause(ofLease, `not serving: ${problem}`)
  const port = server.includes('://') ? 'peer port' : 'client port'
  if (role === 'unreachable') return blockingCause('member-down', `its ${port} does not answer: ${problem}`)
  if (role === 'looking' || role === 'read-only') return blockingCause('no-quorum', 'not serving: it has no leader')
  if (role !== 'unknown') return undefined
  return { code: 'not-inspected', message: problem, next: 'Allow the four-letter word srvr', blocking: false }
}
