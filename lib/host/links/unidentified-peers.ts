/**
 * Reports connections that were refused before this peer knew which member they belong to, in the log and in `status`.
 *
 * - A member whose host the refused certificate names gets the reason as its `trouble`. The names may be false, so
 *   nothing else depends on them.
 * - Strangers cannot fill the log: one warning a minute for each member, and one for each new code of the others.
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
  /** Members without a link that dial this peer, by the host of their address. */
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

  /** @param names those that the connection claims or has proven */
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
    // A connection that only ends or stays silent, such as a port scan, says nothing about a member.
    const fields = isMisconfigured(error.health) ? causeFields(error.health) : {}
    logger[level]('a connection was refused', { remote, why: error.text, ...fields })
  }
}
