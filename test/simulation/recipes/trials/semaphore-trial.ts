/**
 * Callers of a semaphore that request one permit or two.
 * - K3: there are never more permits in the tree than the semaphore has.
 * - K4: permits go to the first contender of the wait queue.
 */
import { parentOf } from '../../../../lib/model/tree/path.js'
import { Semaphore } from '../../../../lib/recipes/index.js'
import { Violation } from '../../checkers/violation.js'
import type { Held } from '../grants.js'
import { hold, leftIn } from '../work.js'
import type { MakeTrial } from './trial.js'

const PATH = '/recipes/semaphore'
const LINE = `${PATH}/locks`
const PERMITS = `${PATH}/leases`
const TOTAL = 3

export const semaphoreTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  return {
    async work(life) {
      const semaphore = new Semaphore(life.zk, PATH, { permits: TOTAL, name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.chance(0.02)) await grants.seize(life, random.pick([LINE, PERMITS]), random)
        const permits = random.pick([1, 1, 2])
        const lease = random.chance(0.2)
          ? await life.call('tryAcquire', () => semaphore.tryAcquire({ permits }))
          : await life.wait('acquire', limits => semaphore.acquire({ ...limits, permits }))
        if (lease === undefined) continue
        const held: Held = { what: 'a permit', lease, life }
        grants.granted(held, others => others.length >= TOTAL)
        await hold(world, held)
        await life.call('release', () => lease.release())
      }
    },
    committed({ changes }) {
      const created = changes.some(({ type, path }) => type === 'created' && parentOf(path) === PERMITS)
      if (!created) return
      const taken = chain.now(PERMITS)?.children.length ?? 0
      if (taken > TOTAL) throw new Violation('K3', `${taken} permits are taken, and there are ${TOTAL}`)
      const contender = changes.find(({ type, path }) => type === 'deleted' && parentOf(path) === LINE)
      const waiting = (chain.now(LINE)?.children ?? []).map(name => name.slice(-10))
      if (contender !== undefined && waiting.some(number => number < contender.path.slice(-10)))
        throw new Violation('K4', `${contender.path} gets permits before ${waiting}`)
    },
    unsettled: () => leftIn(chain, LINE, PERMITS),
  }
}
