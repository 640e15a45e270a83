/**
 * The admin page's data from the client ports of an ensemble. It queries every address of the given servers, and the
 * remaining members if `/zookeeper/config` has their client ports.
 */
import type { Client } from '../../client/client.js'
import { ZooKeeperError } from '../../model/errors.js'
import { clientAddressOf } from '../../model/members/member-lines.js'
import { readConfigText } from '../../model/members/server-lines.js'
import type { Inspections } from '../../model/messages/inspection.js'
import type { Clock } from '../../platform/clock.js'
import { type ConnectOptions, resolveConnectOptions } from '../../zookeeper/client/connect-options.js'
import { parseConnectString, type Server } from '../../zookeeper/client/connect-string.js'
import { type QueryOptions, queryServer } from '../../zookeeper/client/member-status.js'
import { openConnection } from '../../zookeeper/client/open-connection.js'
import { systemDependencies } from '../../zookeeper/client/system-dependencies.js'
import { ANSWER_TIMEOUT_MS, notInspectable, RemoteMember } from './remote-member.js'
import { CALL_TIMEOUT_MS, LazySession, type ListTopic, type MemberAnswer, type Source } from './source.js'

export class RemoteMembers implements Source {
  readonly #servers: readonly Server[]
  readonly #options: ConnectOptions
  readonly #clock: Clock
  readonly #asking: QueryOptions
  readonly #closing = new AbortController()
  readonly #session: LazySession
  /** By the name that `queryServer` gives. */
  readonly #members = new Map<string, RemoteMember>()
  /** The client addresses in the last member list that was read, by id. */
  #listed: ReadonlyMap<number, string | undefined> = new Map()

  /** @throws BAD_ARGUMENTS, BAD_OPTIONS */
  constructor(servers: string, options: ConnectOptions, clock: Clock) {
    const { wire, client } = resolveConnectOptions(servers, options)
    if (client.chroot !== '/')
      throw new ZooKeeperError('BAD_ARGUMENTS', `the admin page shows the whole ensemble; leave out ${client.chroot}`)
    this.#servers = wire.servers
    this.#options = options
    this.#clock = clock
    this.#asking = { ports: systemDependencies(wire.tls), timeoutMs: ANSWER_TIMEOUT_MS, signal: this.#closing.signal }
    const limits = { timeout: CALL_TIMEOUT_MS, connectTimeoutMs: CALL_TIMEOUT_MS }
    this.#session = new LazySession(signal =>
      openConnection(servers, { ...limits, ...options, onExpiry: 'renew', signal }),
    )
  }

  client(): Promise<Client> {
    return this.#session.get()
  }

  async queryMembers(): Promise<readonly MemberAnswer[]> {
    const given = await this.#query(this.#servers)
    const found = await this.#query(await this.#missing(given))
    const queried = new Set([...given, ...found].map(({ status }) => status!.server))
    const former = [...this.#members].filter(([server]) => !queried.has(server))
    for (const [server] of former) this.#members.delete(server)
    await Promise.all(former.map(([, member]) => member.close()))
    // A listed address may be unreachable from here, as behind a tunnel, while its member is healthy.
    return [...given, ...found.filter(({ id }) => id !== undefined)]
  }

  async list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]> {
    const members = [...this.#members.values()].filter(({ isInspectable }) => isInspectable)
    const outcomes = await Promise.allSettled(members.map(member => member.inspect(topic, filter)))
    const answers = outcomes.flatMap(outcome => (outcome.status === 'fulfilled' ? [outcome.value] : []))
    if (answers.length > 0) return answers
    throw outcomes.find(outcome => outcome.status === 'rejected')?.reason ?? notInspectable()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#session, ...this.#members.values()].map(each => each.close()))
  }

  async #query(servers: readonly Server[]): Promise<MemberAnswer[]> {
    const { signal } = this.#closing
    const statuses = await Promise.all(servers.map(server => queryServer(server, this.#asking))).catch(error => {
      if (signal.aborted) return []
      throw error
    })
    if (signal.aborted) return []
    return Promise.all(
      statuses.flat().map(status => {
        const member = this.#members.get(status.server) ?? new RemoteMember(status.server, this.#options, this.#clock)
        this.#members.set(status.server, member)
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
