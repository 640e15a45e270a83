/**
 * Checks the peer's health about twice a second. Logs one line when a cause appears, and one when it clears.
 *
 * - A cause must persist to be logged, and stay absent to count as cleared. A normal election logs nothing here.
 * - Only the leader logs a cause about another member. The connected voter with the lowest id logs about the leader.
 * - A cause that another part logs at once is skipped.
 * - A member that has stopped gracefully gets a warning only if it stays away for a minute.
 */

import type { Health, HealthCause, HealthCode } from '../../model/health-causes.js'
import type { PeerId } from '../../model/ids.js'
import type { Logger } from '../../platform/logger.js'
import { scheduleCheck } from '../../platform/waits.js'
import { healthCauses } from './health-report.js'
import { type BriefStatus, briefStatus, type StatusSource } from './status-report.js'

const CHECK_MS = 500
const CLEARED_AFTER_MS = 1000
/** A restart may take this long. */
const RESTART_MS = 60_000

interface Rule {
  /** How long the cause must persist. Undefined if another part logs it. */
  readonly afterMs?: number
  readonly level?: 'info' | 'error'
  /** The line to log when it clears. Undefined if another line covers that, or the cause is a one-off event. */
  readonly end?: string
  /** All members see it, so only the leader logs it. */
  readonly isShared?: boolean
}

const rules: Readonly<Partial<Record<HealthCode, Rule>>> = {
  'no-quorum': { afterMs: 3000, level: 'error' },
  'majority-lost': { afterMs: 3000, level: 'error' },
  'catching-up': { afterMs: 3000, level: 'info' },
  'first-start': { afterMs: 10_000 },
  'list-change': { afterMs: 10_000 },
  diverged: { afterMs: 0, level: 'error' },
  'member-down': { afterMs: 1000 },
  'member-silent': { afterMs: 0 },
  'cut-off': { afterMs: 0, level: 'error', end: 'this peer can reach other members again' },
  'voter-damaged': { afterMs: 3000, isShared: true, end: 'no voter is damaged any more' },
  'voter-empty': { afterMs: 10_000, isShared: true, end: 'all voters have synchronized with a leader' },
  reconfiguring: { afterMs: 10_000, isShared: true, end: 'the change of members is complete' },
  'two-ensembles': { afterMs: 0, level: 'error' },
  'not-member': { afterMs: 10_000, level: 'info' },
  'repeated-elections': { afterMs: 0, end: 'the leader has stopped changing' },
  'disk-slow': { afterMs: 0, end: 'the disk is no longer slow' },
  'pool-busy': { afterMs: 0, end: "commits no longer wait for libuv's pool" },
  'clock-set': { afterMs: 0 },
  'time-ahead': { afterMs: 3000, end: "this machine's clock has reached the ensemble's time" },
  'too-many-watches': { afterMs: 0, end: 'the number of watches is below watchesWarnAbove again' },
  'too-many-clients': { end: 'the client port has refused no connection for a minute' },
}

interface Tracked {
  readonly cause: HealthCause
  readonly since: number
  readonly seenAt: number
  /** The code under which it was logged. */
  readonly loggedAs: HealthCode | undefined
  /** The member has stopped gracefully, and may be restarting. */
  readonly isExpected: boolean
}

interface HealthCheck extends Pick<Health, 'causes'> {
  readonly status: BriefStatus
  /** Codes that other parts have already logged. */
  readonly logged: readonly HealthCode[]
  readonly hasStopped: (member: PeerId) => boolean
}

class HealthLog {
  readonly #logger: Logger
  /** Keyed by member id, or by code for a cause without a member. */
  readonly #tracked = new Map<string | number, Tracked>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  check(now: number, check: HealthCheck): void {
    for (const cause of check.causes) {
      const key = cause.member ?? cause.code
      const before = this.#tracked.get(key)
      const since = before?.cause.code === cause.code ? before.since : now
      const isExpected = cause.member !== undefined && check.hasStopped(cause.member) && now - since < RESTART_MS
      const isLogged = before?.loggedAs === cause.code && (isExpected || !before.isExpected)
      const loggedAs = isLogged || this.#log(cause, now - since, check, isExpected) ? cause.code : before?.loggedAs
      this.#tracked.set(key, { cause, since, seenAt: now, loggedAs, isExpected })
    }
    for (const [key, { cause, seenAt, loggedAs }] of this.#tracked) {
      if (seenAt === now || (loggedAs !== undefined && now - seenAt < CLEARED_AFTER_MS)) continue
      this.#tracked.delete(key)
      if (loggedAs !== undefined) this.#logCleared(cause, loggedAs, check)
    }
  }

  /** Returns true if the cause has been logged, here or by another part. */
  #log(
    { code, message, next, member }: HealthCause,
    lastedMs: number,
    check: HealthCheck,
    isExpected: boolean,
  ): boolean {
    const { afterMs, level = 'warn', isShared = false } = rules[code] ?? {}
    const { id, leader, members } = check.status
    if (member !== undefined && reporterOf(member, check) !== id) return false
    if (code === 'member-silent' && check.causes.some(each => each.code === 'cut-off')) return false
    if (afterMs === undefined || check.logged.includes(code)) return true
    if (lastedMs < afterMs || (isShared && leader !== undefined && leader !== id)) return false
    const missing = members.filter(each => check.causes.some(({ member }) => member === each.id)).map(({ id }) => id)
    const about = member !== undefined ? { member } : code === 'no-quorum' ? { missing: missing.join(',') } : {}
    this.#logger[isExpected ? 'info' : level](message, { ...about, health: code, next })
    return true
  }

  #logCleared({ member }: HealthCause, code: HealthCode, { status }: HealthCheck): void {
    const isBack = status.members.some(({ id, connected }) => id === member && connected)
    const line = isBack ? `peer ${member} is back` : rules[code]?.end
    if (line !== undefined) this.#logger.info(line, { resolved: code })
  }
}

/** The peer that logs about `member`. Undefined without a leader: each peer then logs the members that it misses. */
function reporterOf(member: number, { status: { leader, members } }: HealthCheck): number | undefined {
  if (member !== leader) return leader
  const linked = members.filter(({ id, connected }) => connected && id !== leader)
  // Only voters have links to all members, so only they agree on the lowest id. Beside a single voter, observers log.
  const voters = linked.filter(({ role }) => role === 'participant')
  return Math.min(...(voters.length > 0 ? voters : linked).map(({ id }) => id))
}

/** The endpoint that runs the checks until the peer starts to close, which is the last line that it logs. */
export function healthLog(
  host: StatusSource & { readonly logger: Logger },
  options: Pick<StatusSource['options'], 'clock'>,
) {
  const log = new HealthLog(host.logger)
  const hasStopped = (member: PeerId) => host.links.hasStopped(member)
  let cancel: (() => void) | undefined
  const check = (): void => {
    cancel = scheduleCheck(options.clock, CHECK_MS, check)
    const now = options.clock.now()
    const status = briefStatus(host)
    log.check(now, { causes: healthCauses(host, status), status, logged: host.monitors.commits.warned, hasStopped })
  }
  return {
    open: async () => {
      cancel = scheduleCheck(options.clock, CHECK_MS, check)
    },
    close: async () => {
      if (cancel !== undefined && host.lifecycle.state === 'closing')
        host.logger.info('closing: this peer stops serving')
      cancel?.()
      cancel = undefined
    },
  }
}
