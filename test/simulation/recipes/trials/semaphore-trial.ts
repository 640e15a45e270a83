/**
 * Callers of a semaphore that request one permit or two.
 * - K3: there are never more permits in the tree than the semaphore has.
 * - K4: a contender gets permits only if enough are left for all earlier ones.
 */
import { parentOf } from '../../../../lib/model/tree/path.ts'
import { Semaphore } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/semaphore'
const LINE = `${PATH}/locks`
const PERMITS = `${PATH}/leases`
const TOTAL = 3

export const semaphoreTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  /** The rank of each contender, by its path. */
  const joined = new Map<string, number>()
  return {
    async work(life) {
      const semaphore = new Semaphore(life.zk, PATH, { permits: TOTAL, name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.withProbability(0.02)) await grants.seize(life, random.pick([LINE, PERMITS]), random)
        const permits = random.pick([1, 1, 2])
        const lease = random.withProbability(0.2)
          ? await life.call('tryAcquire', () => semaphore.tryAcquire({ permits }), ['OPERATION_TIMEOUT'])
          : await life.wait('acquire', limits => semaphore.acquire({ ...limits, permits }))
        if (lease === undefined) continue
        const held: Held = { what: 'a permit', lease, life }
        grants.granted(held, others => others.length >= TOTAL)
        await hold(world, held)
        await life.call('release', () => lease.release())
      }
    },
    committed({ changes }) {
      for (const { type, path } of changes)
        if (type === 'created' && parentOf(path) === LINE) joined.set(path, joined.size)
      const created = changes.some(({ type, path }) => type === 'created' && parentOf(path) === PERMITS)
      if (!created) return
      const taken = chain.now(PERMITS)?.children.length ?? 0
      if (taken > TOTAL) throw new Violation('K3', `${taken} permits are taken, and there are ${TOTAL}`)
      const contender = changes.find(({ type, path }) => type === 'deleted' && parentOf(path) === LINE)
      if (contender === undefined) return
      const earlier = (chain.now(LINE)?.children ?? []).filter(
        name => joined.get(`${LINE}/${name}`)! < joined.get(contender.path)!,
      )
      if (earlier.reduce((sum, name) => sum + Number(/-x(\d)-/.exec(name)![1]), taken) > TOTAL)
        throw new Violation('K4', `${contender.path} gets permits that ${earlier} wait for`)
    },
    unsettled: () => leftIn(chain, LINE, PERMITS),
  }
}
