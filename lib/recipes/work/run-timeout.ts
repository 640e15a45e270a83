/** The option `runTimeoutMs` of locks, of schedules and of the workers of queues. */
import { type CallbackSite, callbackLog } from '../../client/session/callback.ts'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { LogFields } from '../../platform/logger.ts'
import { waitFor } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'

interface Run {
  readonly runTimeoutMs: number | undefined
  readonly lease: Lease
  readonly site: CallbackSite
  readonly fields: LogFields
}

const timeouts = new WeakMap<Lease, AbortController>()

function timeoutOf(lease: Lease): AbortController {
  return timeouts.getOrInsertComputed(lease, () => new AbortController())
}

/** Aborts when the lease's work reaches `runTimeoutMs`. A graceful stop may have aborted `lease.signal` before. */
export function runTimeoutOf(lease: Lease): AbortSignal {
  return timeoutOf(lease).signal
}

/** Rejects as `call` does. After `runTimeoutMs` it aborts the lease's signal, and resolves with OPERATION_TIMEOUT. */
export function withRunTimeout(
  internals: ClientInternals,
  { runTimeoutMs, lease, site, fields }: Run,
  call: () => Promise<undefined>,
): Promise<ZooKeeperError | undefined> {
  if (runTimeoutMs === undefined) return call()
  const atLimit = (): ZooKeeperError => {
    const why = `the run did not end within ${runTimeoutMs} ms (runTimeoutMs)`
    const error = new ZooKeeperError('OPERATION_TIMEOUT', why, { path: site.path })
    callbackLog(internals).failed(site, error, fields)
    timeoutOf(lease).abort(error)
    lease.abortWith(runTimeoutOf(lease))
    return error
  }
  return waitFor<ZooKeeperError | undefined>(internals.clock, { ms: runTimeoutMs }, atLimit, (resolve, reject) => {
    call().then(resolve, reject)
    // The timer must not outlive the client.
    return internals.session?.onEnd(error => error.code === 'CLOSED' && reject(error))
  })
}
