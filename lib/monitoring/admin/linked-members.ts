/** The members that report over their links with a peer that the page can ask (host/status/member-reports.ts). */
import type { Inspections, RoleChange } from '../../model/messages/inspection.ts'
import type { Clock } from '../../platform/clock.ts'
import type { MemberAnswer } from './source.ts'

const POLL_MS = 20
/** After a longer time without an open page, it is unknown when a member has gone. */
const GAP_MS_MAX = 10_000
export const ROLES_MAX = 400

/** Appends the roles that a member reports to those recorded before its last restart. */
export function withEarlier(recorded: readonly RoleChange[] = [], roles: readonly RoleChange[]): readonly RoleChange[] {
  return [...recorded.filter(({ at }) => at < (roles[0]?.at ?? 0)), ...roles].slice(-ROLES_MAX)
}

export class LinkedMembers {
  readonly #clock: Pick<Clock, 'now' | 'wall' | 'schedule'>
  /** The last known roles, by id. They keep a member on the time line after it has gone. */
  readonly #roles = new Map<number, readonly RoleChange[]>()
  /** The last known hosts, by id. An operator needs them most when a member is down. */
  readonly #hosts = new Map<number, string | undefined>()
  #completedAt = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'now' | 'wall' | 'schedule'>) {
    this.#clock = clock
  }

  /** Adds the reports of the other members to the answers of those that were asked directly. Never rejects. */
  async complete(direct: readonly MemberAnswer[], ask: () => Promise<Inspections['others']>): Promise<MemberAnswer[]> {
    const listed = new Set(direct.flatMap(({ report }) => report?.links.map(({ id }) => id) ?? []))
    const isWhole = [...listed].every(id => direct.some(({ report }) => report?.id === id))
    // The peer that cannot answer reports why in its own answer.
    const reports = isWhole ? [] : await this.#fetch(ask).catch(() => [])
    if (this.#clock.now() - this.#completedAt > GAP_MS_MAX) this.#roles.clear()
    this.#completedAt = this.#clock.now()
    const answers = [...direct]
    for (const report of reports) {
      const known = answers.find(({ id }) => id === report.id)
      const answer = { ...known, id: report.id, report, roles: report.roles }
      if (known === undefined) answers.push(answer)
      else if (known.report === undefined) answers[answers.indexOf(known)] = answer
    }
    for (const { report, roles } of answers) {
      if (report === undefined) continue
      this.#roles.set(report.id, withEarlier(this.#roles.get(report.id), roles))
      this.#hosts.set(report.id, report.host)
    }
    const crashed = new Set(answers.flatMap(({ report }) => report?.crashes.map(({ id }) => id) ?? []))
    for (const id of new Set([...this.#roles.keys(), ...crashed])) {
      const [roles = [], at] = [this.#roles.get(id), answers.findIndex(answer => answer.id === id)]
      if (answers[at]?.report !== undefined) answers[at] = { ...answers[at], roles }
      else if (listed.has(id)) answers.push(...(at < 0 ? [this.#gone(id, roles)] : []))
      else if (!crashed.has(id)) this.#roles.delete(id)
      else if (at < 0) answers.push({ id, report: undefined, roles, isRemoved: true })
    }
    for (const id of this.#hosts.keys())
      if (listed.size > 0 && !listed.has(id) && !crashed.has(id)) this.#hosts.delete(id)
    return answers.map(answer => (answer.id === undefined ? answer : { ...answer, host: this.#hosts.get(answer.id) }))
  }

  async #fetch(ask: () => Promise<Inspections['others']>): Promise<Inspections['others']['reports']> {
    for (;;) {
      const { reports, pending } = await ask()
      if (!pending) return reports
      await new Promise<void>(resolve => this.#clock.schedule(POLL_MS, resolve))
    }
  }

  #gone(id: number, known: readonly RoleChange[]): MemberAnswer {
    const { role, epoch = 0 } = known.at(-1) ?? {}
    const roles = role === 'unreachable' ? known : [...known, { at: this.#clock.wall(), role: 'unreachable', epoch }]
    this.#roles.set(id, roles)
    return { id, report: undefined, roles }
  }
}
