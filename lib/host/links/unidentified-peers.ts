/**
 * Reports connections that were refused before they identified their member, in the log and in `status`.
 *
 * - If a refused certificate names a member's host, the reason becomes that member's last error. The names are
 *   unverified, so nothing else depends on them.
 * - Warnings are rate limited: one a minute for each member, and one for each change of error code otherwise.
 */
import type { ErrorCode } from '../../model/errors.js'
import { causeFields } from '../../model/health-causes.js'
import type { PeerId } from '../../model/ids.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import { type Complaint, isMisconfigured, type LastError, lastErrorOf } from './link-errors.js'

export interface StrangersPorts {
  readonly clock: Pick<Clock, 'now'>
  readonly logger: Logger
  /** The members that are expected to dial this peer and have no link, with their hosts. */
  readonly awaited: () => Iterable<{ readonly peer: PeerId; readonly host: string | undefined }>
  readonly trouble: (peer: PeerId, error: LastError, level: 'warn' | 'debug') => void
}

const QUIET_MS = 60_000

export class Strangers {
  readonly #ports: StrangersPorts
  #lastRefused: ErrorCode | undefined
  readonly #warnedAt = new Map<PeerId, number>()

  constructor(ports: StrangersPorts) {
    this.#ports = ports
  }

  /** @param names the names that the connection claims or has proven */
  refused(remote: string, names: readonly string[], complaint: Complaint): void {
    const { clock, logger, awaited, trouble } = this.#ports
    const error = lastErrorOf(complaint)
    const now = clock.now()
    const suspects = [...awaited()].filter(({ host }) => host !== undefined && names.includes(host))
    for (const { peer } of suspects) {
      const isQuiet = now - (this.#warnedAt.get(peer) ?? Number.NEGATIVE_INFINITY) < QUIET_MS
      if (!isQuiet) this.#warnedAt.set(peer, now)
      trouble(peer, error, isQuiet ? 'debug' : 'warn')
    }
    if (suspects.length > 0) return
    const level = complaint.code === this.#lastRefused ? 'debug' : 'warn'
    this.#lastRefused = complaint.code
    // A connection that only closes or stays silent, such as a port scan, says nothing about a member.
    const fields = isMisconfigured(error.health) ? causeFields(error.health) : {}
    logger[level]('a connection was refused', { remote, why: error.text, ...fields })
  }
}
