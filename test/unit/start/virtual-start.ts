/** `start()` on virtual time, with a client to which ACLs apply. */
import { EventEmitter } from 'node:events'
import { healthOf } from '../../../lib/model/health-causes.ts'
import type { Logger } from '../../../lib/platform/logger.ts'
import { type Runtime, takeInstance } from '../../../lib/start/instance.ts'
import type { StartedClient } from '../../../lib/start/started-client.ts'
import type { Ensemble } from '../../../lib/testing/index.ts'

export function startIn(
  ensemble: Ensemble,
  wait?: boolean,
  { signals = new EventEmitter(), logger }: { signals?: EventEmitter; logger?: Logger } = {},
): Promise<StartedClient> {
  const runtime: Runtime = {
    global: {},
    signals,
    now: () => ensemble.clock.now(),
    schedule: (ms, callback) => ensemble.clock.schedule(ms, callback),
    watchHttp: () => undefined,
    exitSoon: () => undefined,
    async openBackend(given) {
      const client = await ensemble.client(1, { ...given.client, identities: [] })
      return { client, health: () => healthOf([]), close: () => client.close() }
    },
  }
  return takeInstance({ env: { VIVARIUM_LOG_LEVEL: 'error' }, wait, logger }, undefined as never, runtime)
}
