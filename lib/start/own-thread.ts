/**
 * Chooses the thread of the peer: the option `peer.thread` decides, then `VIVARIUM_THREAD`. Without either, a member
 * gets a thread of its own where that is possible, and a lone peer stays in the application's.
 */

import type { PeerOptions } from '../host/options/peer-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import type { HealthCause } from '../model/health-causes.ts'
import type { Clock } from '../platform/clock.ts'
import { isShortage } from '../platform/descriptors.ts'
import type { BackendDependencies } from './backend.ts'

/**
 * @param make is called for each attempt.
 * @param clock that of the client.
 */
type Open = (make: () => PeerOptions, clock: Clock, waiting: (cause: HealthCause) => void) => Promise<OpenedPeer>

export function threadChoice({ variables, peer, guarded, openPeer }: BackendDependencies): Open {
  const ofVariable = variables.has('VIVARIUM_THREAD') ? variables.isOn('VIVARIUM_THREAD') : undefined
  let thread = peer?.thread ?? ofVariable ?? (variables.mode === 'member' ? undefined : false)
  return async (make, clock, waiting) => {
    if (thread === true) return openPeer({ ...make(), thread }, waiting, { clock })
    if (thread === undefined) {
      let hasStarted = false
      const started = (): void => {
        hasStarted = true
      }
      try {
        return await openPeer({ ...make(), thread: true }, waiting, { clock, byDefault: { started } })
      } catch (error) {
        if (hasStarted || isShortage(error)) throw error
        thread = false
        guarded.warn('the peer runs in the main thread, and stalls when the application blocks its event loop', {
          why: (error as ZooKeeperError).reason ?? String(error),
          next: 'Remove the cause, or set VIVARIUM_THREAD=0 to end this warning',
        })
      }
    }
    return openPeer({ ...make(), clock }, waiting)
  }
}
