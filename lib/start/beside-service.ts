/** Clients of a running service's peer: a script that has the service's variables, and the next process of a reload. */
import type { SubtreeFeedReceiver } from '../client/channel/subtree-feed.ts'
import { internalsOf } from '../client/session/client-internals.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { warningCause, withCause } from '../model/health-causes.ts'
import { systemClock } from '../platform/clock.ts'
import { onAbort, pause } from '../platform/waits.ts'
import { openConnection } from '../zookeeper/client/open-connection.ts'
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

const ignore = (): void => undefined

/**
 * In a reload by PM2, the former process has the data until this one listens. Gives `receiver` one stale snapshot of a
 * subtree from there, unless the signal aborts first. The session ends with the answer, before that process does.
 */
export async function readFromFormer(
  socket: string,
  path: string,
  receiver: SubtreeFeedReceiver,
  signal: AbortSignal,
): Promise<void> {
  const zk = await openConnection(`unix:${socket}`, { wait: false, onExpiry: 'renew' })
  if (signal.aborted) return zk.close()
  const snapshot: SubtreeFeedReceiver['snapshot'] = (...given) => {
    end()
    receiver.stale(true)
    receiver.snapshot(...given)
  }
  const stop = internalsOf(zk).follow(path, {}, { snapshot, transactions: ignore, stale: ignore, ended: ignore })
  const end = (): void => {
    stop()
    void zk.close()
  }
  onAbort(signal, end)
}
