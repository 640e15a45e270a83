/**
 * Checks the peer's health about twice a second. Logs one line when a cause appears, and one when it clears.
 *
 * - A cause must persist to be logged, and stay absent to count as cleared. A normal election logs nothing here.
 * - Only the leader logs a cause about another member. The connected voter with the lowest id logs about the leader.
 * - A cause that another part logs at once is skipped.
 * - A member that has stopped gracefully gets a warning only if it stays away for a minute.
 * - Members stop and start one after another. A quorum that is missing only for that reason is an error after a minute.
 */

import type { HealthCause, HealthCode } from '../../model/health-causes.ts'
import type { Logger } from '../../platform/logger.ts'
import { scheduleCheck } from '../../platform/waits.ts'
import { healthCauses } from './health-report.ts'
import { type BriefStatus, briefStatus, type StatusSource } from './status-report.ts'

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
  /** It is normal while the other members stop or start. */
  readonly comesInRestart?: boolean
}

const rules: Readonly<Partial<Record<HealthCode, Rule>>> = {
  'no-quorum': { afterMs: 3000, level: 'error', comesInRestart: true },
  'majority-lost': { afterMs: 3000, level: 'error' },
  'catching-up': { afterMs: 3000, level: 'info' },
  'first-start': { afterMs: 10_000 },
  'list-change': { afterMs: 10_000 },
  diverged: { afterMs: 0, level: 'error' },
  'member-down': { afterMs: 1000 },
  'member-silent': { afterMs: 0 },
  'cut-off': { afterMs: 0, level: 'error', comesInRestart: true, end: 'this peer can reach other members again' },
  'voter-damaged': { afterMs: 3000, isShared: true, end: 'no voter is damaged any more' },
  'voter-empty': { afterMs: 10_000, isShared: true, end: 'all voters have synchronized with a leader' },
  'single-voter': { afterMs: 10_000, level: 'info', isShared: true },
  reconfiguring: { afterMs: 10_000, isShared: true, end: 'the change of members is complete' },
  'two-ensembles': { afterMs: 0, level: 'error' },
  'options-differ': { afterMs: 10_000, isShared: true, end: 'the members have the same options again' },
  'not-member': { afterMs: 10_000, level: 'info' },
  'repeated-elections': { afterMs: 0, end: 'the leader has stopped changing' },
  'store-throttled': { afterMs: 0, end: 'the store has stopped throttling' },
  'store-versions': { afterMs: 3000, end: 'old versions in the bucket are deleted again' },
  'disk-slow': { afterMs: 0, end: 'the disk is no longer slow' },
  'pool-busy': { afterMs: 0, end: "commits no longer wait for libuv's pool" },
  'clock-set': { afterMs: 0 },
  'time-ahead': { afterMs: 3000, end: "this machine's clock has reached the ensemble's time" },
  'memory-low': { afterMs: 0, end: 'memory is no longer near its limit' },
  'load-failed': { afterMs: 0, level: 'error' },
  'too-many-watches': { afterMs: 0, end: 'the number of watches is below watchesWarnAbove again' },
  'too-many-clients': { end: 'the client port has refused no connection for a minute' },
}

interface Tracked {
  readonly cause: HealthCause
  readonly since: number
  readonly seenAt: number
  /** The code under which it was logged. */
  readonly loggedAs: HealthCode | undefined
  /** A restart explains it. */
  readonly isExpected: boolean
}

type Host = StatusSource & { readonly logger: Logger }

class HealthLog {
  readonly #host: Host
  /** Keyed by member id, or by code for a cause without a member. */
  readonly #tracked = new Map<string | number, Tracked>()

  constructor(host: Host) {
    this.#host = host
  }

  check(): void {
    const { options } = this.#host
    const [now, status] = [options.clock.now(), briefStatus(this.#host)]
    const causes = healthCauses(this.#host, status)
    for (const cause of causes) {
      const key = cause.member ?? cause.code
      const before = this.#tracked.get(key)
      const since = before?.cause.code === cause.code ? before.since : now
      const isExpected = now - since < RESTART_MS && this.#mayBeRestart(cause, causes)
      const isLogged = before?.loggedAs === cause.code && (isExpected || !before.isExpected)
      const tracked = { cause, since, seenAt: now, loggedAs: before?.loggedAs, isExpected }
      if (isLogged || this.#log(tracked, status, causes)) tracked.loggedAs = cause.code
      this.#tracked.set(key, tracked)
    }
    for (const [key, { cause, seenAt, loggedAs }] of this.#tracked) {
      if (seenAt === now || (loggedAs !== undefined && now - seenAt < CLEARED_AFTER_MS)) continue
      this.#tracked.delete(key)
      if (loggedAs !== undefined) this.#logCleared(cause, loggedAs, status)
    }
  }

  #mayBeRestart({ code, member }: HealthCause, causes: readonly HealthCause[]): boolean {
    const { neighbours } = this.#host.links
    if (member !== undefined) return neighbours.hasStopped(member)
    if (!rules[code]?.comesInRestart) return false
    const missing = causes.flatMap(each => each.member ?? [])
    return missing.length > 0 && missing.every(id => neighbours.hasStopped(id) || !neighbours.hasMet(id))
  }

  /** Returns true if the cause has been logged, here or by another part. */
  #log({ cause, since, seenAt, isExpected }: Tracked, status: BriefStatus, causes: readonly HealthCause[]): boolean {
    const { code, message, next, member } = cause
    const { afterMs, level = 'warn', isShared = false } = rules[code] ?? {}
    const { id, leader, members } = status
    if (member !== undefined && reporterOf(member, status) !== id) return false
    if (code === 'member-silent' && causes.some(each => each.code === 'cut-off')) return false
    if (afterMs === undefined || this.#host.monitors.commits.warned.includes(code)) return true
    if (seenAt - since < afterMs || (isShared && leader !== undefined && leader !== id)) return false
    const missing = members.filter(each => causes.some(({ member }) => member === each.id)).map(({ id }) => id)
    const about = member !== undefined ? { member } : code === 'no-quorum' ? { missing: missing.join(',') } : {}
    const lower = level === 'error' ? 'warn' : 'info'
    this.#host.logger[isExpected ? lower : level](message, { ...about, health: code, next })
    return true
  }

  #logCleared({ member }: HealthCause, code: HealthCode, status: BriefStatus): void {
    const isBack = status.members.some(({ id, connected }) => id === member && connected)
    const line = isBack ? `peer ${member} is back` : rules[code]?.end
    if (line !== undefined) this.#host.logger.info(line, { resolved: code })
  }
}

/** The peer that logs about `member`. Undefined without a leader: each peer then logs the members that it misses. */
function reporterOf(member: number, { leader, members }: BriefStatus): number | undefined {
  if (member !== leader) return leader
  const linked = members.filter(({ id, connected }) => connected && id !== leader)
  // Only voters have links to all members, so only they agree on the lowest id. Beside a single voter, observers log.
  const voters = linked.filter(({ role }) => role === 'participant')
  return Math.min(...(voters.length > 0 ? voters : linked).map(({ id }) => id))
}

/** The endpoint that runs the checks until the peer starts to close, which is the last line that it logs. */
export function healthLog(host: Host) {
  const log = new HealthLog(host)
  let cancel: (() => void) | undefined
  const schedule = (): void => {
    cancel = scheduleCheck(host.options.clock, CHECK_MS, () => {
      schedule()
      log.check()
    })
  }
  return {
    open: async () => schedule(),
    close: async () => {
      if (cancel !== undefined && host.lifecycle.state === 'closing')
        host.logger.info('closing: this peer stops serving')
      cancel?.()
      cancel = undefined
    },
  }
}
