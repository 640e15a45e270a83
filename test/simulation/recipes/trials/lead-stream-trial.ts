/**
 * Subscribers of `lead$`, whose work never ends by itself (K19).
 * - No work is subscribed while that of another leader is, in a process that can run.
 * - A value reaches its subscriber only while the ensemble has the grant.
 * - The stream ends only with its signal or its client. When the faults are over, the subscribers stay until one of
 *   them gets a value.
 */
import { fromEvent, NEVER, Observable, takeUntil, takeWhile } from 'rxjs'
import { type Lease, lead$ } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { type Held, WAKES_MS } from '../grants.ts'
import type { Life } from '../life.ts'
import { leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/lead-stream'

export const leadStreamTrial: MakeTrial = world => {
  const { chain, grants, random, now } = world
  const store = world.store()
  const subscribed = new Set<Held>()
  let hasValueAfterFaults = false

  const fail = (message: string): void => void world.noting(() => Promise.reject(new Violation('K19', message)))
  const canRun = ({ life: { process } }: Held): boolean =>
    process.alive && !process.paused && now() - process.resumedAt > WAKES_MS

  function work$(life: Life, lease: Lease): Observable<Held> {
    const held: Held = { what: 'the leadership', lease, life }
    // Some work ends at its signal, some reads it and goes on, and some never reads it.
    const kind = random.below(3)
    const stop$ = kind === 0 ? fromEvent(lease.signal, 'abort') : NEVER
    if (kind === 1) lease.signal.throwIfAborted()
    return new Observable<Held>(subscriber => {
      grants.count += 1
      const other = [...subscribed].find(canRun)
      if (other !== undefined) fail(`${life.name} subscribes to its work beside ${other.life.name}`)
      subscribed.add(held)
      const tick = (): void => {
        cancel = life.process.after(random.withProbability(0.2) ? random.between(0, 2000) : random.waiting(30), tick)
        subscriber.next(held)
      }
      let cancel = life.process.after(0, tick)
      return () => {
        cancel()
        subscribed.delete(held)
      }
    }).pipe(takeUntil(stop$))
  }

  function take(held: Held): void {
    if (!grants.isValid(held)) fail(`${held.life.name} gets a value after the ensemble has taken its leadership`)
    store.write(held)
    hasValueAfterFaults ||= !held.life.goesOn
  }

  return {
    async work(life) {
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const { signal, cancel } = life.givingUp(() => !life.goesOn && (hasValueAfterFaults || !life.lives))
        let wanted = random.pick([3, 30, Number.POSITIVE_INFINITY])
        const values$ = lead$(life.zk, PATH, lease => work$(life, lease), { signal, name: life.name })
        await life.call('lead$', async () => {
          await values$.pipe(takeWhile(() => --wanted > 0, true)).forEach(take)
          if (wanted <= 0 || signal.aborted) return
          // The client reports its end a moment after its leases.
          await life.pause(1000)
          if (life.lives) fail(`lead$ of ${life.name} completes although it should contend again`)
        })
        cancel()
      }
    },
    unsettled: () => leftIn(chain, PATH),
  }
}
