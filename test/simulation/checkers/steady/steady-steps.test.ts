import { expect } from 'chai'
import { PeerCore } from '../../../../lib/core/peer.ts'
import { SteadyState } from '../../../../lib/core/steady-state.ts'
import { replaceGetter, replaceMethod } from '../../mutants/mutant.ts'
import { run } from '../../run.ts'
import { modes, type ScenarioChange } from '../../scenario.ts'

/** Compares a run without the checker's extra steps with one in which every step has its housekeeping. */
function expectEqualRuns(seed: number, scenario?: ScenarioChange): number {
  const hashUntil = (undo: () => void) => {
    try {
      return run(seed, { scenario }).traceHash
    } finally {
      undo()
    }
  }
  let steadySteps = 0
  const unchecked = hashUntil(
    replaceGetter(PeerCore.prototype, 'isSteady', isSteady => {
      return function () {
        if (isSteady.call(this)) steadySteps++
        return false
      }
    }),
  )
  const neverSteady = hashUntil(replaceMethod(SteadyState.prototype, 'covers', () => () => false))
  expect(unchecked, `seed ${seed}`).to.equal(neverSteady)
  return steadySteps
}

describe('steps without housekeeping', function () {
  this.timeout(60_000)

  for (const [wanted, runs] of [
    [1, 'a run'],
    [3, 'three runs @long'],
  ] as const)
    it(`R8: change no effect, and no time of one, in ${runs}`, () => {
      // The faults of some seeds leave few steady steps. Such a run is compared too, and does not count.
      let steadyRuns = 0
      for (let seed = 1; seed <= 10 && steadyRuns < wanted; seed++) if (expectEqualRuns(seed) > 100) steadyRuns++
      expect(steadyRuns).to.equal(wanted)
    })

  for (const [mode, scenario] of Object.entries(modes))
    it(`R8: change none in the mode ${mode} @long`, () => {
      for (const seed of [1, 2]) expectEqualRuns(seed, scenario)
    })
})
