/** Callers of a lock for many readers or one writer. Only writers write to the store. */
import { ReadWriteLock } from '../../../../lib/recipes/index.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/read-write-lock'

const isWriter = (name: string): boolean => name.includes('__WRIT__')

export const readWriteLockTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const store = world.store()
  return {
    async work(life) {
      const { read, write } = new ReadWriteLock(life.zk, PATH, { name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const writes = random.withProbability(0.4)
        const side = writes ? write : read
        const lease = random.withProbability(0.2)
          ? await life.call('tryAcquire', () => side.tryAcquire(), ['OPERATION_TIMEOUT'])
          : await life.wait('acquire', limits => side.acquire(limits))
        if (lease === undefined) continue
        const held: Held = { what: 'the catalogue', lease, life }
        const matters = (name: string): boolean => writes || isWriter(name)
        grants.granted(held, others => others.some(other => matters(other.lease.path)))
        grants.inOrder(held, PATH, matters)
        await hold(world, held, writes ? store : undefined)
        await life.call('release', () => lease.release())
      }
    },
    unsettled: () => leftIn(chain, PATH),
  }
}
