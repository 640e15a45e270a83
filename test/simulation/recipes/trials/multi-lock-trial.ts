/**
 * Callers that take some of four locks at once, in any order, or one of them with a plain `Lock`.
 * Some ask for several separate locks at one moment, so that those share their writes.
 * K14: two holders never share a path. A deadlock violates K5, and each path has a store that checks the fences (K1).
 */
import { Lock, MultiLock } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATHS = ['a', 'b', 'c', 'd'].map(name => `/recipes/locks/${name}`)
const BURST_PATHS = Array.from({ length: 24 }, (_, n) => `/recipes/bursts/${n % 3}/${n}`)
const BURST = 6

export const multiLockTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const stores = new Map([...PATHS, ...BURST_PATHS].map(path => [path, world.store()]))
  const pathsOf = new WeakMap<Held['lease'], readonly string[]>()
  const useInBurst = async (life: Held['life'], path: string): Promise<void> => {
    const lease = await life.wait('acquire', limits => new Lock(life.zk, path, { name: life.name }).acquire(limits))
    if (lease === undefined) return
    const held: Held = { what: path, lease, life }
    grants.granted(held, others => others.length > 0)
    grants.inOrder(held, path)
    // The others are released together.
    if (random.withProbability(0.3)) await hold(world, held, stores.get(path))
    await life.call('release', () => lease.release())
  }
  return {
    async work(life) {
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.withProbability(0.3)) {
          await Promise.all(Array.from({ length: BURST }, () => useInBurst(life, random.pick(BURST_PATHS))))
          continue
        }
        const paths = Array.from({ length: 1 + random.below(4) }, () => random.pick(PATHS))
        const { zk, name } = life
        const lock = paths.length === 1 ? new Lock(zk, paths[0]!, { name }) : new MultiLock(zk, paths, { name })
        const lease = random.withProbability(0.2)
          ? await life.call('tryAcquire', () => lock.tryAcquire(), ['OPERATION_TIMEOUT'])
          : await life.wait('acquire', limits => lock.acquire(limits))
        if (lease === undefined) continue
        const held: Held = { what: 'some locks', lease, life }
        pathsOf.set(lease, paths)
        grants.granted(held, others => {
          const shared = others.flatMap(other => pathsOf.get(other.lease)!).find(path => paths.includes(path))
          if (shared !== undefined) throw new Violation('K14', `${life.name} gets ${shared} beside another holder`)
          return false
        })
        for (const path of paths) grants.inOrder(held, path)
        await hold(world, held, stores.get(random.pick(paths)))
        await life.call('release', () => lease.release())
      }
    },
    unsettled: () => leftIn(chain, ...PATHS, ...BURST_PATHS),
  }
}
