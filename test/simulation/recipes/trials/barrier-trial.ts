/** Callers that set a barrier, remove it, and wait for it. K9: each call resolves only after its condition has held. */
import { Barrier } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { PATIENT_MS } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/barrier'

export const barrierTrial: MakeTrial = ({ chain, random }) => ({
  async work(life) {
    const barrier = new Barrier(life.zk, PATH)
    while (life.goesOn) {
      await life.pause(random.waiting(50))
      const asked = chain.entries.at(-1)?.zxid ?? 0n
      const what = random.pick(['set', 'remove', 'wait', 'wait'] as const)
      const over = await life.wait(
        what,
        async limits => {
          await barrier[what]({ ...limits, timeout: limits.timeout ?? PATIENT_MS })
          return true
        },
        () => !life.goesOn,
      )
      if (over && !chain.wasSince(PATH, asked, state => (state !== undefined) === (what === 'set')))
        throw new Violation('K9', `${what} of ${life.name} is over, and the barrier was never like that meanwhile`)
    }
  },
})
