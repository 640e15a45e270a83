/** Waits for real transports, storages and processes. */
import { systemClock } from '../../platform/clock.ts'
import { setImmediate } from '../../platform/timers.ts'

const clock = systemClock()
/** For this long a condition is checked in every turn of the event loop, then every PAUSE_MS. */
const EAGER_MS = 50
const PAUSE_MS = 10

/**
 * Waits for a condition. Rejects after `withinMs`, naming `what`.
 * @example await until('the peer serves', () => peer.status.phase === 'following')
 */
export async function until(
  what: string | (() => string),
  holds: () => boolean | Promise<boolean>,
  withinMs = 10_000,
): Promise<void> {
  const began = clock.now()
  while (!(await holds())) {
    const waited = clock.now() - began
    if (waited > withinMs) throw new Error(`not within ${withinMs} ms: ${typeof what === 'string' ? what : what()}`)
    if (waited < EAGER_MS) await turns(1)
    else await new Promise<void>(resolve => clock.schedule(PAUSE_MS, resolve))
  }
}

/** Waits for this many turns of the event loop. */
export function turns(count: number): Promise<void> {
  return new Promise(resolve => {
    const step = () => (count-- <= 0 ? resolve() : setImmediate(step))
    step()
  })
}
