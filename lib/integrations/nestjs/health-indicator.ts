/** The indicator for Terminus. Its results are plain data, so it does not import that package. */
import type { Health, HealthCode } from '../../model/health-causes.ts'
import { probe } from '../../monitoring/health-handler.ts'
import { Readiness, type ReadinessOptions, readinessChecks } from '../../monitoring/readiness.ts'
import { recentHealth } from '../../monitoring/recent-health.ts'
import { checkOptions } from '../../platform/option-checks.ts'
import type { StartedClient } from '../../start/started-client.ts'

/** Terminus's `HealthIndicatorResult`. `causes` has warnings too. It omits the messages, which name addresses. */
export type IndicatorResult<Key extends string> = Record<Key, { status: 'up' | 'down'; causes: HealthCode[] }>

/**
 * Answers as the probes of `healthHandler` do, without I/O. `VivariumModule` provides it.
 * For a peer in a thread, it uses a report that is renewed twice a second and at each change of the status.
 * Beside Terminus 10, a check that is down throws, as that version expects.
 *
 * @example
 * \@Get('readyz')
 * \@HealthCheck()
 * ready() {
 *   return this.health.check([() => this.vivarium.isReady('vivarium', { stayReadyWithoutQuorum: true })])
 * }
 */
export class VivariumHealthIndicator {
  readonly #health: () => Health
  readonly #throwsIfDown: boolean
  readonly #readiness = new Readiness()

  /** @internal @param throwsIfDown Terminus 10 takes every result that is returned for healthy */
  constructor(zk: StartedClient, throwsIfDown = false) {
    this.#health = recentHealth(zk)
    this.#throwsIfDown = throwsIfDown
  }

  /**
   * Up while the peer serves with a quorum, or a remote server is connected. The options are those of `healthHandler`.
   * @example indicator.isReady('vivarium', { stayReadyWithoutQuorum: true })
   * @throws BAD_OPTIONS
   */
  isReady<Key extends string>(key: Key, options: ReadinessOptions = {}): IndicatorResult<Key> {
    checkOptions('isReady', options, readinessChecks)
    return this.#result(key, this.#readiness.of(this.#health(), options))
  }

  /** Down only if the peer has failed, so that a restart helps. @example indicator.isLive('vivarium') */
  isLive<Key extends string>(key: Key): IndicatorResult<Key> {
    return this.#result(key, probe('/livez', { health: this.#health(), isOpen: true }))
  }

  #result<Key extends string>(key: Key, { ok, causes }: Health): IndicatorResult<Key> {
    const result = { [key]: { status: ok ? 'up' : 'down', causes: causes.map(({ code }) => code) } }
    if (ok || !this.#throwsIfDown) return result as IndicatorResult<Key>
    throw Object.assign(new Error(`${key} is down`), { isHealthCheckError: true, causes: result })
  }
}
