/**
 * One member, queried through its client port. `srvr` reports its role without a session, even for Apache ZooKeeper.
 * A serving vivarium peer reports the rest over a session that is pinned to it.
 */

import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { blockingCause } from '../../model/health-causes.js'
import type { InspectedMember, Inspections, RoleChange, Topic } from '../../model/messages/inspection.js'
import { INSPECT_PATHS } from '../../model/messages/peer-paths.js'
import type { Clock } from '../../platform/clock.js'
import type { ConnectOptions } from '../../zookeeper/client/connect-options.js'
import type { MemberStatus } from '../../zookeeper/client/member-status.js'
import { openConnection } from '../../zookeeper/client/open-connection.js'
import type { Problem } from './page/answers.js'
import { LazySession, type MemberAnswer, notPermitted } from './source.js'

/** A member that does not answer within this time is shown as unreachable. */
export const ANSWER_TIMEOUT_MS = 3000
const ROLES_MAX = 400
const roleNames = new Map([
  ['leader', 'leading'],
  ['standalone', 'leading'],
  ['follower', 'following'],
  ['observer', 'observing'],
  ['unreachable', 'unreachable'],
])

export class RemoteMember {
  readonly #session: LazySession
  readonly #clock: Pick<Clock, 'wall'>
  #id: number | undefined
  #roles: readonly RoleChange[] = []
  /** Whether it is a vivarium peer, and serves. */
  isInspectable = false

  /** @param server as `MemberStatus` names it: `host:port`, then the address in brackets if the host is a name. */
  constructor(server: string, options: ConnectOptions, clock: Pick<Clock, 'wall'>) {
    const [, name = server, address] = /^(\S+) \((\S+)\)$/.exec(server) ?? []
    const ports = address === undefined ? {} : { resolve: async () => [address] }
    const limits = { timeout: ANSWER_TIMEOUT_MS, connectTimeoutMs: ANSWER_TIMEOUT_MS }
    this.#clock = clock
    this.#session = new LazySession(signal =>
      openConnection(name, { ...options, ...limits, learnServers: false, onExpiry: 'renew', signal }, ports),
    )
  }

  async inspect<T extends Topic>(topic: T, filter: string): Promise<Inspections[T]> {
    const path = `${INSPECT_PATHS}${topic}${filter && `/${Buffer.from(filter).toString('hex')}`}`
    const { value } = await (await this.#session.get()).get(path).catch(error => {
      if (hasCode(error, 'NO_NODE')) throw notInspectable()
      throw hasCode(error, 'NO_AUTH') ? notPermitted() : error
    })
    return JSON.parse(new TextDecoder().decode(value))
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
    this.#roles = (report === undefined ? this.#observed(role, status) : this.#reported(report.roles)).slice(-ROLES_MAX)
    return { id: this.#id, report, status, problem, roles: this.#roles }
  }

  close(): Promise<void> {
    return this.#session.close()
  }

  /** Appends the roles that the member reports to those recorded before its last restart. */
  #reported(roles: readonly RoleChange[]): readonly RoleChange[] {
    return [...this.#roles.filter(({ at }) => at < (roles[0]?.at ?? 0)), ...roles]
  }

  #observed(role: string, { epoch = 0 }: MemberStatus): readonly RoleChange[] {
    const last = this.#roles.at(-1)
    const isSame = last?.role === role && (role !== 'leading' || last.epoch >= epoch)
    return isSame ? this.#roles : [...this.#roles, { at: this.#clock.wall(), role, epoch }]
  }
}

export function notInspectable(): ZooKeeperError {
  return new ZooKeeperError('UNIMPLEMENTED', 'this list needs a member that serves and runs this release of vivarium')
}

function problemOf({ role, problem = '' }: MemberStatus): Problem | undefined {
  if (role === 'unreachable') return blockingCause('member-down', `its client port does not answer: ${problem}`)
  if (role === 'looking' || role === 'read-only') return blockingCause('no-quorum', 'not serving: it has no leader')
  if (role !== 'unknown') return undefined
  return { code: 'not-inspected', message: problem, next: 'Allow the four-letter word srvr', blocking: false }
}
