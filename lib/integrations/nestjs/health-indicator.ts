/** The indicator for Terminus. Its results are plain data, so it does not import that package. */
import type { HealthCode } from '../../model/health-causes.js'
import { probe } from '../../monitoring/health-handler.js'
import type { StartedClient } from '../../start/started-client.js'

/** Terminus's `HealthIndicatorResult`. `causes` has warnings too. It omits the messages, which name addresses. */
export type IndicatorResult<Key extends string> = Record<Key, { status: 'up' | 'down'; causes: HealthCode[] }>

/**
 * Answers as the probes of `healthHandler` do, without I/O. `VivariumModule` provides it.
 *
 * @example
 * \@Get('readyz')
 * \@HealthCheck()
 * ready() {
 *   return this.health.check([() => this.vivarium.isReady('vivarium')])
 * }
 */
export class VivariumHealthIndicator {
  readonly #zk: StartedClient

  /** @internal */
  constructor(zk: StartedClient) {
    this.#zk = zk
  }

  /** Up while the peer serves with a quorum, or a remote server is connected. @example indicator.isReady('vivarium') */
  isReady<Key extends string>(key: Key): IndicatorResult<Key> {
    return this.#result(key, '/readyz')
  }

  /** Down only if the peer has failed, so that a restart helps. @example indicator.isLive('vivarium') */
  isLive<Key extends string>(key: Key): IndicatorResult<Key> {
    return this.#result(key, '/livez')
  }

  #result<Key extends string>(key: Key, path: '/readyz' | '/livez'): IndicatorResult<Key> {
    const { ok, causes } = probe(path, { health: this.#zk.health(), isOpen: true, whyNotReady: () => undefined })
    return { [key]: { status: ok ? 'up' : 'down', causes: causes.map(({ code }) => code) } } as IndicatorResult<Key>
  }
}
