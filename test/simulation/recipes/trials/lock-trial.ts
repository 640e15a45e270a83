/**
 * Callers of one lock. They write to a store while they hold it. Now and then an operator deletes a contender's znode.
 */
import { Lock } from '../../../../lib/recipes/index.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/lock'

export const lockTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const store = world.store()
  return {
    async work(life) {
      const lock = new Lock(life.zk, PATH, { name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.withProbability(0.02)) await grants.seize(life, PATH, random)
        const lease = random.withProbability(0.2)
          ? await life.call('tryAcquire', () => lock.tryAcquire())
          : await life.wait('acquire', limits => lock.acquire(limits))
        if (lease === undefined) continue
        const held: Held = { what: 'the lock', lease, life }
        grants.granted(held, others => others.length > 0)
        grants.inOrder(held, PATH)
        await hold(world, held, store)
        await life.call('release', () => lease.release())
      }
    },
    unsettled: () => leftIn(chain, PATH),
  }
}
