/**
 * Looks at the health of the peer twice a second. Logs one line when a cause comes, and one when it has gone.
 *
 * - A cause must last before it is logged, and stay away before it counts as gone. So an election logs nothing here.
 * - One peer speaks about another member: the leader. About the leader, the member with the smallest id speaks.
 * - A cause that its own part logs at once is left out.
 */

import type { PeerStatus } from '../../core/peer-status.js'
import type { Health, HealthCause, HealthCode } from '../../model/health-causes.js'
import type { Logger } from '../../platform/logger.js'
import type { Link } from '../links/link.js'
import { reportHealth, silentAfterMs } from './health-report.js'
import { reportStatus, type StatusReport } from './status-report.js'
import type { StatusSource } from './status-source.js'

const LOOK_MS = 500
const GONE_AFTER_MS = 1000

interface Rule {
  /** How long the cause must last. Undefined if another part logs it. */
  readonly afterMs?: number
  readonly level?: 'info' | 'error'
  /** The line for its end. Undefined if another line says so, or the cause is an event. */
  readonly end?: string
  /** All members see it, and the leader logs it. */
  readonly isShared?: boolean
}

const rules: Readonly<Partial<Record<HealthCode, Rule>>> = {
  'no-quorum': { afterMs: 3000, level: 'error' },
  'catching-up': { afterMs: 3000, level: 'info' },
  'first-start': { afterMs: 10_000 },
  'list-change': { afterMs: 10_000 },
  diverged: { afterMs: 0, level: 'error' },
  'member-down': { afterMs: 1000 },
  'member-silent': { afterMs: 0 },
  'cut-off': { afterMs: 0, level: 'error', end: 'this peer hears other members again' },
  'voter-damaged': { afterMs: 3000, isShared: true, end: 'no voter is damaged any more' },
  'voter-empty': { afterMs: 10_000, isShared: true, end: 'all voters have the history' },
  reconfiguring: { afterMs: 10_000, isShared: true, end: 'the change of members is complete' },
  'not-member': { afterMs: 10_000, level: 'info' },
  'disk-slow': { afterMs: 0, end: 'the disk is no longer slow' },
  'pool-busy': { afterMs: 0, end: "commits no longer wait for libuv's pool" },
  'clock-set': { afterMs: 0 },
  'too-many-watches': { afterMs: 0, end: 'the number of watches is below watchesWarnAbove again' },
  'too-many-clients': { end: 'the client port has refused no connection for a minute' },
}

interface Followed {
  readonly cause: HealthCause
  readonly since: number
  readonly seenAt: number
  /** The code under which it was logged. */
  readonly told: HealthCode | undefined
}

/** What one look sees. */
interface HealthLook extends Pick<Health, 'causes'> {
  readonly status: Pick<StatusReport, 'id' | 'leader'> & {
    readonly members: readonly Pick<StatusReport['members'][number], 'id' | 'connected'>[]
  }
  /** Codes that their own parts have logged. */
  readonly logged: readonly HealthCode[]
}

class HealthLog {
  readonly #logger: Logger
  /** By member, or else by code. */
  readonly #followed = new Map<string | number, Followed>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  look(now: number, look: HealthLook): void {
    for (const cause of look.causes) {
      const key = cause.member ?? cause.code
      const before = this.#followed.get(key)
      const since = before?.cause.code === cause.code ? before.since : now
      const told = before?.told === cause.code || this.#tell(cause, now - since, look) ? cause.code : before?.told
      this.#followed.set(key, { cause, since, seenAt: now, told })
    }
    for (const [key, { cause, seenAt, told }] of this.#followed) {
      if (seenAt === now || (told !== undefined && now - seenAt < GONE_AFTER_MS)) continue
      this.#followed.delete(key)
      if (told !== undefined) this.#tellEnd(cause, told, look)
    }
  }

  /** True if the log has the cause afterwards. */
  #tell({ code, message, next, member }: HealthCause, lastedMs: number, look: HealthLook): boolean {
    const { afterMs, level = 'warn', isShared = false } = rules[code] ?? {}
    const { id, leader, members } = look.status
    if (member !== undefined && speakerOn(member, look) !== id) return false
    if (code === 'member-silent' && look.causes.some(each => each.code === 'cut-off')) return false
    if (afterMs === undefined || look.logged.includes(code)) return true
    if (lastedMs < afterMs || (isShared && leader !== undefined && leader !== id)) return false
    const missing = members.filter(each => look.causes.some(({ member }) => member === each.id)).map(({ id }) => id)
    const about = member !== undefined ? { member } : code === 'no-quorum' ? { missing: missing.join(',') } : {}
    this.#logger[level](message, { ...about, health: code, next })
    return true
  }

  #tellEnd({ member }: HealthCause, code: HealthCode, { status }: HealthLook): void {
    const isBack = status.members.some(({ id, connected }) => id === member && connected)
    const line = isBack ? `peer ${member} is back` : rules[code]?.end
    if (line !== undefined) this.#logger.info(line, { resolved: code })
  }
}

/** Undefined without a leader: each peer then logs that it does not serve, and which members it misses. */
function speakerOn(member: number, { status: { leader, members } }: HealthLook): number | undefined {
  if (member !== leader) return leader
  return Math.min(...members.filter(({ id, connected }) => connected && id !== leader).map(({ id }) => id))
}

type Host = StatusSource & { readonly logger: Logger; readonly links: { readonly all: readonly Link[] } }

/** The looks of one peer, until it begins to close. That is its last line. */
export function healthLog(host: Host, options: Pick<StatusSource['options'], 'clock' | 'protocol'>) {
  const log = new HealthLog(host.logger)
  let cancel: (() => void) | undefined
  const look = (): void => {
    cancel = options.clock.schedule(LOOK_MS, look)
    const now = options.clock.now()
    probePeers(host.core.status, host.links.all, now, silentAfterMs(options) / 2)
    const { causes } = reportHealth(host)
    log.look(now, { causes, status: reportStatus(host), logged: host.monitors.commits.warned })
  }
  return {
    open: async () => {
      cancel = options.clock.schedule(LOOK_MS, look)
    },
    close: async () => {
      if (cancel !== undefined && host.lifecycle.state === 'closing')
        host.logger.info('closing: this peer stops serving')
      cancel?.()
      cancel = undefined
    },
  }
}

const PROBES_SINCE_PROTOCOL = 5
/** A reply looks like a probe. A peer that sent either within this time does not reply, so the exchange ends. */
const ECHO_MS = 2000

/**
 * Lets a learner whose leader is silent find out whether the other members are reachable.
 *
 * - Both the probe and its reply repeat the sender's last election notification, which is a no-op for the other core.
 * - Nothing is sent while the leader responds. TCP keep-alive detects a dead machine only on an idle connection.
 * - Only `health()` depends on the replies. Members below protocol 5 do not reply, and are not probed.
 */
function probePeers(
  { role, phase, leader }: PeerStatus,
  links: readonly Link[],
  now: number,
  probeAfterMs: number,
): void {
  if (role === 'leading' || phase !== 'broadcast') return
  const missesLeader = links.some(link => link.peer === leader && link.silentMs(now) >= probeAfterMs)
  for (const link of links) {
    if (link.peer === leader || link.protocolHighest < PROBES_SINCE_PROTOCOL) continue
    const silentMs = link.silentMs(now)
    if (missesLeader && (link.owesAnswer || silentMs >= probeAfterMs)) link.ask(now)
    else if (link.hasAnswered && silentMs < LOOK_MS && now - link.repeatedAt > ECHO_MS) link.repeatNotification(now)
  }
}
