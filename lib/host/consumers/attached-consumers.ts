/**
 * The consumers of this peer's clients, as they have reported themselves (client/mirror/consumer-reports.ts).
 *
 * - The replica decides whether a report is current. So a client that is frozen or blocked confirms nothing.
 * - A client that may have consumers which it has not reported is listed as silent.
 */

import type { Replica } from '../../core/replica.ts'
import { authorOf } from '../../core/session/session-password.ts'
import type { Access } from '../../core/tree/access.ts'
import { type HealthCause, warningCause } from '../../model/health-causes.ts'
import type { SessionId } from '../../model/ids.ts'
import {
  type ConsumerList,
  type ConsumerQuery,
  type ConsumerReport,
  endOf,
  type Instance,
  overlaps,
  type Question,
  refusalOf,
} from '../../model/messages/consumers.ts'
import type { Identities } from '../../model/tree/acl.ts'
import { isWithin } from '../../model/tree/path.ts'
import type { Clock } from '../../platform/clock.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { ClientQuestions } from './client-questions.ts'
import { CopyCheck } from './copy-check.ts'
import { QuestionRound } from './question-round.ts'

/** A client reports its consumers within this time after it has resumed its session. */
const REPORTS_DUE_MS = 2000
/** The characters of all reports of one client. */
const REPORTS_LENGTH_MAX = 512 * 1024
const DETACHED_MAX = 100
const WARNINGS_MAX = 10

export interface ReportingClient {
  readonly session: SessionId | undefined
  readonly embedded: boolean
  readonly address: string | undefined
  readonly identities: Identities
  /** When it has attached with a session that it had before. */
  readonly resumedAt: number | undefined
  readonly reports: ClientReports | undefined
  /** It is detached for wrong or missing credentials. */
  readonly isRefused: boolean
}

/** The last report of each consumer of one attachment. */
export class ClientReports {
  number = 0
  readonly questions: ClientQuestions
  readonly #reports = new Map<number, ConsumerReport>()
  #total = 0
  #length = 0

  constructor(questions: ClientQuestions) {
    this.questions = questions
  }

  get all(): ConsumerReport[] {
    return [...this.#reports.values()]
  }

  get isComplete(): boolean {
    return this.#reports.size === this.#total
  }

  add(report: ConsumerReport): void {
    const former = this.#reports.get(report.id)
    if (this.#reports.delete(report.id)) this.#length -= JSON.stringify(former).length
    this.number = report.number
    this.#total = report.total
    const length = this.#length + JSON.stringify(report).length
    if (report.consumer === undefined || length > REPORTS_LENGTH_MAX) return this.questions.closed(report.id)
    this.questions.reported(report.id)
    this.#reports.set(report.id, report)
    this.#length = length
  }
}

interface AttachedConsumersDependencies {
  readonly id: number
  readonly service: string | undefined
  readonly hostname: () => string | undefined
  readonly clock: Pick<Clock, 'now'>
  readonly core: Pick<SteppedCore, 'replica' | 'status' | 'attached'>
  readonly access: Access
  readonly clients: () => Iterable<ReportingClient>
  /** The path of each mirror in this process. A mirror needs no session, and a report does. */
  readonly mirrored: () => readonly string[]
  /** The path of each open mirror in this process whose session has ended for good. */
  readonly ended: () => readonly string[]
}

export class AttachedConsumers {
  readonly #dependencies: AttachedConsumersDependencies
  /** The last clients that have left. They give a name to a session that is attached nowhere. */
  readonly #detached = new Map<SessionId, Instance>()
  /** New sessions whose client has failed to authenticate. They follow nothing, and live until their timeout. */
  readonly #refused = new Set<SessionId>()
  #hasServed = false

  constructor(dependencies: AttachedConsumersDependencies) {
    this.#dependencies = dependencies
  }

  get causes(): HealthCause[] {
    const refusals = new Set<string>()
    for (const { reports } of this.#dependencies.clients())
      for (const { consumer } of reports?.all ?? []) {
        const refusal = refusalOf(consumer!)
        if (refusal !== undefined && refusals.size < WARNINGS_MAX) refusals.add(refusal)
      }
    const causes = [...refusals].map(refusal => warningCause('setting-refused', refusal))
    const ended = this.#dependencies.ended()
    return ended.length === 0 ? causes : [...causes, warningCause('settings-ended', endOf(ended))]
  }

  serving(serving: boolean): void {
    this.#hasServed ||= serving
  }

  detached(client: ReportingClient): void {
    if (client.session === undefined) return
    if (client.reports === undefined) {
      if (client.isRefused && client.resumedAt === undefined) this.#noteRefused(client.session)
      return
    }
    this.#detached.set(client.session, { ...this.#named(client), consumers: [], silence: 'it is disconnected' })
    const [oldest] = this.#detached.keys()
    if (this.#detached.size > DETACHED_MAX) this.#detached.delete(oldest!)
  }

  #noteRefused(session: SessionId): void {
    for (const oldest of this.#refused) {
      if (this.#dependencies.core.replica.sessions.has(oldest)) break
      this.#refused.delete(oldest)
    }
    this.#refused.add(session)
  }

  list(query: ConsumerQuery, question?: Question): ConsumerList {
    const { id, service, clock, core, access } = this.#dependencies
    const check = new CopyCheck(core.replica, access, query)
    const round = question && new QuestionRound(core.replica, access, question)
    const stateOf = (report: ConsumerReport, { identities, reports }: ReportingClient) => {
      const state = check.stateOf(report, identities)
      if (round === undefined || report.answers !== true) return state
      return round.stateOf(state, identities, asked => reports!.questions.ask(report.id, asked, clock.now()))
    }
    const clients = [...this.#dependencies.clients()].filter(({ session }) => session !== undefined)
    // A member that is starting has no session yet, and loads the present values before it gets one.
    const withoutLeader = this.#hasServed ? 'it has no leader' : undefined
    const silence = core.status.serving ? this.#whyIncomplete(clients, query.path) : withoutLeader
    const all: Instance[] = [
      { id: `member ${id}`, name: this.#ownName, service, consumers: [], silence },
      ...clients.map(client => ({
        ...this.#named(client),
        number: client.reports?.number ?? 0,
        consumers: reportsOn(client, query.path).map(report => stateOf(report, client)),
        silence: this.#hasReported(client) ? undefined : 'it has not reported yet',
      })),
      ...this.#stillAlive(core.replica),
    ]
    const isInvolved = ({ consumers, silence }: Instance) => consumers.length > 0 || silence !== undefined
    const refused = [...this.#refused].filter(session => core.replica.sessions.has(session))
    const uninvolved = [...all.filter(each => !isInvolved(each)).map(({ id }) => id), ...refused]
    const watchers = this.#watchers(new Set(uninvolved), query.path)
    const hasEnded = this.#dependencies.ended().some(root => overlaps(root, query.path))
    return {
      ...{ instances: all.filter(isInvolved), uninvolved, watchers },
      ...(hasEnded && { ended: [this.#ownName] }),
      ...(silence !== undefined && { embedded: clients.flatMap(each => (each.embedded ? each.session! : [])) }),
    }
  }

  get #ownName(): string {
    const { id, hostname } = this.#dependencies
    return hostname() === undefined ? `member ${id}` : `${hostname()} (member ${id})`
  }

  #named({ session, embedded, address, reports }: ReportingClient): Pick<Instance, 'id' | 'name' | 'service'> {
    const service = reports?.all[0]?.consumer?.service
    const name = embedded ? this.#ownName : sessionName(this.#dependencies.core.replica, session!, address)
    return { id: session!, name: name.replace(`${service}/`, ''), service }
  }

  #stillAlive({ sessions }: Replica): Instance[] {
    return [...this.#detached].flatMap(([session, instance]) => (sessions.has(session) ? instance : []))
  }

  #hasReported({ reports, resumedAt = Number.NEGATIVE_INFINITY }: ReportingClient): boolean {
    return reports?.isComplete ?? this.#dependencies.clock.now() >= resumedAt + REPORTS_DUE_MS
  }

  /** An application that is blocked for long loses its session, and with it its reports. */
  #whyIncomplete(clients: readonly ReportingClient[], path: string): string | undefined {
    const reported = clients.flatMap(client => (client.embedded ? reportsOn(client, path) : []))
    const mirrored = this.#dependencies.mirrored().filter(root => overlaps(root, path))
    return mirrored.length > reported.length ? 'its application is blocked, or has no session' : undefined
  }

  #watchers(sessions: ReadonlySet<string>, path: string): number {
    const watching = new Set<string>()
    for (const { session, watches } of this.#dependencies.core.attached?.() ?? [])
      for (const [kind, watched] of sessions.has(session) ? watches : [])
        if (kind === 'recursive' ? overlaps(watched, path) : isWithin(watched, path)) watching.add(session)
    return watching.size
  }
}

/** Such as `worker/web-1 (session 0x…)`. */
export function sessionName({ sessions }: Replica, session: SessionId, address = 'a client'): string {
  const password = sessions.get(session)?.password
  return `${(password && authorOf(password)) ?? address} (session 0x${session})`
}

function reportsOn({ reports }: ReportingClient, path: string): ConsumerReport[] {
  return reports?.all.filter(({ consumer }) => overlaps(consumer!.path, path)) ?? []
}
