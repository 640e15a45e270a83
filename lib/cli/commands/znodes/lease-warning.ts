/**
 * Signals the end of a lease early. An expiring lease aborts only just before the next holder may start, and a program
 * needs time to stop.
 */
import type { ClientPorts } from '../../../client/session/client-internals.js'
import { ZooKeeperError } from '../../../model/errors.js'
import type { Lease } from '../../../recipes/lease/lease.js'

/**
 * Aborts with LEASE_LOST when the lease is lost, or has only `aheadMs` left. Its timer ends with the lease.
 *
 * @example const ending = warningOf(lease, portsOf(zk), 1000)
 */
export function warningOf(
  { path, signal }: Pick<Lease, 'path' | 'signal'>,
  { clock, session }: Pick<ClientPorts, 'clock' | 'session'>,
  aheadMs: number,
): AbortSignal {
  if (signal.aborted || session === undefined) return signal
  const warning = new AbortController()
  let cancel: (() => void) | undefined
  const look = (): void => {
    const leftMs = session.heldUntil - aheadMs - clock.now()
    if (leftMs > 0) cancel = clock.schedule(leftMs, look)
    else warning.abort(new ZooKeeperError('LEASE_LOST', `${path}: the ensemble has not answered in time`, { path }))
  }
  look()
  signal.addEventListener('abort', () => {
    cancel?.()
    warning.abort(signal.reason)
  })
  return warning.signal
}
