/**
 * Members of a partition that come and go. Each works on its shares.
 * - A share has one holder at a time (K3).
 * - When all faults are over, the members stay until every share has a holder. None may be left without one (K5).
 */
import { type Lease, Partition } from '../../../../lib/recipes/index.ts'
import type { Held } from '../grants.ts'
import type { Life } from '../life.ts'
import type { Store } from '../store.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/partition'
const SHARES = ['a', 'b', 'c', 'd']

export const partitionTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const stores = new Map<string, Store>(SHARES.map(share => [share, world.store()]))

  const workOn = async (life: Life, lease: Lease, share: string): Promise<void> => {
    const held: Held = { what: `share ${share}`, lease, life }
    grants.granted(held, others => others.length > 0)
    while (grants.asked(held)) {
      await hold(world, held, stores.get(share))
      await life.pause(random.waiting(50))
    }
  }

  /** The shares that have had a holder since the end of the faults. */
  const found = new Set<string>()
  const enough = (life: Life): boolean => {
    if (life.goesOn) return false
    for (const share of SHARES) if (chain.now(`${PATH}/shares/${share}`)?.children.length) found.add(share)
    return found.size === SHARES.length || !life.lives
  }

  return {
    async work(life) {
      while (life.goesOn) {
        await life.pause(random.waiting(100))
        const { signal, cancel } = life.givingUp(() => enough(life))
        const partition = new Partition(life.zk, PATH, SHARES, { name: life.name })
        await life.call('run', () =>
          partition.run((lease, share) => world.noting(() => workOn(life, lease, share)), { signal }),
        )
        cancel()
      }
    },
    unsettled: () => leftIn(chain, `${PATH}/members`, ...SHARES.map(share => `${PATH}/shares/${share}`)),
  }
}
