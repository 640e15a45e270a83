/**
 * Callers that add to a counter, and take ids.
 * K11: each addition counts once, and its caller learns the value just after it. No two callers get one id.
 */
import { Counter, IdAllocator } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { type Life, PATIENT_MS } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/counter'
const IDS = '/recipes/ids'

export const counterTrial: MakeTrial = ({ chain, random, mayRepeat }) => {
  const ids = new Set<number>()
  let hasGoneBack = false
  /** The sum that has certainly been added, and the sum that may have been. All amounts are positive. */
  const sum = { sure: 0, possible: 0 }
  const value = (): number => Number(chain.now(PATH)?.value || 0)

  const add = async (life: Life, counter: Counter): Promise<void> => {
    const amount = 1 + random.below(5)
    const before = value()
    const wentBack = chain.watchLoss(life.zk.session.id)
    const timeout = random.withProbability(0.2) ? Math.ceil(random.between(0, 500)) : PATIENT_MS
    sum.possible += amount
    const total = await life.call(
      'add',
      () => counter.add(amount, { timeout }),
      ['OPERATION_TIMEOUT'],
      ({ outcome }) => {
        if (outcome !== 'unknown') sum.possible -= amount
      },
    )
    if (total === undefined || wentBack()) return
    sum.sure += amount
    if (total < before + amount || total > value())
      throw new Violation(
        'K11',
        `${life.name} adds ${amount} to ${before} and gets ${total}; the counter has ${value()}`,
      )
  }

  return {
    async work(life) {
      const counter = new Counter(life.zk, PATH)
      const allocator = new IdAllocator(life.zk, IDS, { block: 3 })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        if (random.withProbability(0.5))
          await Promise.all(Array.from({ length: 1 + random.below(3) }, () => add(life, counter)))
        else {
          const id = await life.wait('next', limits =>
            allocator.next({ ...limits, timeout: limits.timeout ?? PATIENT_MS }),
          )
          if (id !== undefined && ids.has(id) && !(hasGoneBack && mayRepeat!()))
            throw new Violation('K11', `${life.name} gets ${id}, like another caller`)
          if (id !== undefined) ids.add(id)
        }
      }
    },
    wentBack() {
      sum.sure = Math.min(sum.sure, value())
      hasGoneBack = true
    },
    committed({ changes }) {
      if (changes.some(({ path }) => path === PATH) && value() > sum.possible)
        throw new Violation('K11', `the counter has ${value()}, and at most ${sum.possible} were added`)
    },
    unsettled: () =>
      value() >= sum.sure ? undefined : { row: 'K11', what: `the counter has ${value()}, and ${sum.sure} were added` },
  }
}
