/**
 * Callers of one lock. They write to a store while they hold it. Now and then an operator deletes a contender's znode.
 */
import { type Lease, Lock } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/lock'

export const lockTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const store = world.store()
  /** Counts the new contenders, and the new ensembles, which may bring contenders back. */
  let arrivals = 0
  const tryLock = async (lock: Lock): Promise<Lease | undefined> => {
    const [wasFree, before] = [leftIn(chain, PATH) === undefined, arrivals]
    const lease = await lock.tryAcquire()
    if (lease === undefined && wasFree && arrivals === before)
      await world.noting(() => Promise.reject(new Violation('K27', 'tryAcquire is refused, but the lock was free')))
    return lease
  }
  return {
    async work(life) {
      const lock = new Lock(life.zk, PATH, { name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.withProbability(0.02)) await grants.seize(life, PATH, random)
        const lease = random.withProbability(0.2)
          ? await life.call('tryAcquire', () => tryLock(lock), ['OPERATION_TIMEOUT'])
          : await life.wait('acquire', limits => lock.acquire(limits))
        if (lease === undefined) continue
        const held: Held = { what: 'the lock', lease, life }
        grants.granted(held, others => others.length > 0)
        grants.inOrder(held, PATH)
        await hold(world, held, store)
        await life.call('release', () => lease.release())
      }
    },
    committed({ changes }) {
      if (changes.some(({ type, path }) => type === 'created' && path.startsWith(PATH))) arrivals += 1
    },
    newEnsemble() {
      arrivals += 1
    },
    unsettled: () => leftIn(chain, PATH),
  }
}
