/**
 * Callers that do the parts of latch after latch, or wait for all of them.
 * K9: a latch is open if and only if all its parts are done. It is open when a wait for it resolves.
 */
import { Latch } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { PATIENT_MS } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/latch'
const PARTS = ['one', 'two', 'three']

export const latchTrial: MakeTrial = ({ chain, random }) => {
  let latches = 1
  const isOpen = (path: string): boolean => chain.now(`${path}/open`) !== undefined
  const undone = (path: string): readonly string[] =>
    PARTS.filter(part => chain.now(`${path}/part-${part}`) === undefined)
  return {
    async work(life) {
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const path = `${PATH}/${latches}`
        const wentBack = chain.watchLoss(life.zk.session.id)
        const latch = new Latch(life.zk, path, { count: PARTS.length })
        if (random.withProbability(0.5)) {
          const part = random.pick(PARTS)
          const left = await life.wait('countDown', limits =>
            latch.countDown({ ...limits, timeout: limits.timeout ?? PATIENT_MS, part }),
          )
          if (left === undefined || wentBack()) continue
          if (undone(path).includes(part)) throw new Violation('K9', `part ${part} of ${path} is lost`)
          if (left < undone(path).length) throw new Violation('K9', `${path} says that ${left} parts are left`)
        } else {
          const over = await life.wait(
            'wait',
            limits => latch.wait(limits).then(() => true),
            () => !life.goesOn,
          )
          if (!over || wentBack()) continue
          if (!isOpen(path)) throw new Violation('K9', `${life.name} has waited for ${path}, which is not open`)
        }
        if (isOpen(path) && path === `${PATH}/${latches}`) latches += 1
      }
    },
    unsettled() {
      const wrong = (chain.now(PATH)?.children ?? [])
        .map(name => `${PATH}/${name}`)
        .find(path => isOpen(path) !== (undone(path).length === 0))
      return wrong === undefined ? undefined : { row: 'K9', what: `${wrong} lacks ${undone(wrong)}` }
    },
  }
}
