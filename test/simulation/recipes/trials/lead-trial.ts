/** Candidates for one leadership. The leader writes to a store. */
import { type Lease, lead } from '../../../../lib/recipes/index.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/lead'

export const leadTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const store = world.store()
  return {
    async work(life) {
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const { signal, cancel } = life.givingUp(() => !life.goesOn)
        const work = async (lease: Lease): Promise<void> => {
          const held: Held = { what: 'the leadership', lease, life }
          grants.granted(held, others => others.length > 0)
          grants.inOrder(held, PATH)
          await hold(world, held, store)
        }
        await life.call(
          'lead',
          () => lead(life.zk, PATH, lease => world.noting(() => work(lease)), { signal, name: life.name }),
          ['ABORTED'],
        )
        cancel()
      }
    },
    unsettled: () => leftIn(chain, PATH),
  }
}
