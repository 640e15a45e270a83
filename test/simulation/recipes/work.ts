/** What holders do with a lease, whichever recipe it is from. */
import type { Chain } from '../host/checkers/chain.ts'
import type { Held } from './grants.ts'
import type { Store } from './store.ts'
import type { TrialWorld, Unsettled } from './trials/trial.ts'

/** The writes of a holder that works for some seconds. Faults often end its session meanwhile. */
const LONG = 50

/** Checks the signal before each write. Ends when the holder has done enough, or has lost the lease. */
export async function hold({ grants, random }: TrialWorld, held: Held, store?: Store): Promise<void> {
  const { life } = held
  for (let writes = random.withProbability(0.1) ? LONG : random.below(6); writes > 0; writes--) {
    if (!grants.asked(held) || !life.goesOn) return
    store?.write(held)
    await life.pause(random.withProbability(0.1) ? random.between(0, 1000) : random.waiting(20))
  }
}

/** K6: no contender has left anything in these znodes. */
export function leftIn(chain: Chain, ...parents: readonly string[]): Unsettled | undefined {
  for (const parent of parents) {
    const names = chain.now(parent)?.children ?? []
    if (names.length > 0) return { row: 'K6', what: `${names} is left in ${parent}` }
  }
  return undefined
}
