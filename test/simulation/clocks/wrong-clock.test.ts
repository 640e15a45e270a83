/** Random runs with one wrong clock, and the mutants of their checker. */
import { MajorityClock } from '../../../lib/host/members/majority-clock.js'
import { replaceMethod } from '../mutants/mutant.js'
import { type Bug, plays } from '../scripted/played.js'
import { wrongClockRun } from './wrong-clock.js'

const trustsLeader: Bug = {
  name: "txns have the time of the leader's machine",
  rows: ['C32'],
  apply: () =>
    replaceMethod(MajorityClock.prototype, 'now', now => {
      return function (this: MajorityClock, monotonic) {
        const { wall, correctionMs = 0 } = now.call(this, monotonic)
        return { monotonic, wall: wall - correctionMs }
      }
    }),
}

const countsNoClock: Bug = {
  name: 'each member trusts its own clock',
  rows: ['C32'],
  apply: () => replaceMethod(MajorityClock.prototype, 'received', () => () => undefined),
}

async function seeds(first: number, last: number): Promise<void> {
  for (let seed = first; seed <= last; seed++)
    await wrongClockRun(seed).catch((error: Error) => {
      error.message += ` (seed ${seed})`
      throw error
    })
}

describe('simulation of a member with a wrong clock', function () {
  this.timeout(600_000)

  plays('C32: no entry ends over 30 s early or late, for seeds 1 and 2', () => seeds(1, 2))
  plays('C32: the same for seeds 3 to 40 @long', () => seeds(3, 40), trustsLeader, countsNoClock)
})
