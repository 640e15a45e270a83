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
import { RateLimit } from '../../model/rate-limit.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import { isMisconfigured, type LastError, type LinkError, lastErrorOf } from './link-errors.js'

interface UnidentifiedPeersDependencies {
  readonly clock: Pick<Clock, 'now'>
  readonly logger: Logger
  /** The members that are expected to dial this peer and have no link, with their hosts. */
  readonly awaited: () => Iterable<{ readonly peer: PeerId; readonly host: string | undefined }>
  readonly recordError: (peer: PeerId, error: LastError, level: 'warn' | 'debug') => void
}

const QUIET_MS = 60_000

export class UnidentifiedPeers {
  readonly #dependencies: UnidentifiedPeersDependencies
  #lastRefused: ErrorCode | undefined
  readonly #warnings = new RateLimit<PeerId>(QUIET_MS)

  constructor(dependencies: UnidentifiedPeersDependencies) {
    this.#dependencies = dependencies
  }

  /** @param names the names that the connection claims or has proven */
  refused(remote: string, names: readonly string[], failure: LinkError): void {
    const { clock, logger, awaited, recordError } = this.#dependencies
    const error = lastErrorOf(failure)
    const now = clock.now()
    const suspects = [...awaited()].filter(({ host }) => host !== undefined && names.includes(host))
    for (const { peer } of suspects) recordError(peer, error, this.#warnings.admit(now, peer) > 0 ? 'warn' : 'debug')
    if (suspects.length > 0) return
    const level = failure.code === this.#lastRefused ? 'debug' : 'warn'
    this.#lastRefused = failure.code
    // A connection that only closes or stays silent, such as a port scan, says nothing about a member.
    const fields = isMisconfigured(error.health) ? causeFields(error.health) : {}
    logger[level]('a connection was refused', { remote, why: error.text, ...fields })
  }
}
