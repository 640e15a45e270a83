/** The backend of a script that has the variables of a running service. It is a client of that service's peer. */
import { ZooKeeperError } from '../model/errors.ts'
import { warningCause, withCause } from '../model/health-causes.ts'
import { systemClock } from '../platform/clock.ts'
import { pause } from '../platform/waits.ts'
import type { Backend, BackendDependencies } from './backend.ts'
import { isListening } from './local-sockets.ts'
import { openRemote } from './remote-ensemble.ts'
import { Variables } from './variables.ts'

const CHECK_MS = 1000
/** A service that restarts is back within as many checks. */
const MISSES_MAX = 10

export async function openBesideService(path: string, dependencies: BackendDependencies): Promise<Backend> {
  const cause = warningCause(
    'beside-service',
    'another program with the same variables has the data directory or the port, so this process uses its peer',
  )
  dependencies.guarded.warn(`${cause.message}. ${cause.next}`, { health: cause.code })
  const backend = await openRemote({ ...dependencies, variables: new Variables({ VIVARIUM_CONNECT: `unix:${path}` }) })
  void endWithService(path, backend, dependencies)
  return { ...backend, health: () => withCause(backend.health(), cause) }
}

/** A service that has started beside a script fails when that ends, and its next start opens the peer. */
async function endWithService(path: string, backend: Backend, { signal, ended }: BackendDependencies): Promise<void> {
  for (let misses = 0; misses < MISSES_MAX;) {
    await pause(systemClock(), CHECK_MS, signal)
    if (signal.aborted) return
    misses = backend.health().ok || (await isListening(path)) ? 0 : misses + 1
  }
  ended(
    new ZooKeeperError('CONNECTION_LOSS', 'the program whose peer this process used has ended. Start this one again'),
  )
}
