/** Member lists change in any order, and sometimes only on some members. Acknowledged writes are never lost (Z32). */
import { expect } from 'chai'
import { EpochKeeper } from '../../../../lib/core/zab/epochs.ts'
import { replaceGetter } from '../../mutants/mutant.ts'
import { changeLists } from './list-changes.ts'

const SEEDS = 15

describe('simulation of changed member lists', function () {
  this.timeout(120_000)

  it(`Z32, L1: holds for seeds 1 to ${SEEDS}`, async () => {
    let [served, acknowledged] = [0, 0]
    for (let seed = 1; seed <= SEEDS; seed++) {
      const run = await changeLists(seed)
      expect(run.violation, `seed ${seed}`).to.equal(undefined)
      served += run.served
      acknowledged += run.acknowledged
    }
    // Enough lists took effect, not only the first one of each seed.
    expect(served).to.be.above(2 * SEEDS)
    expect(acknowledged).to.be.above(2 * SEEDS)
  })

  it('Z32: notices that a changed list takes effect with a quorum of the new voters alone @mutant', async () => {
    const undo = [
      replaceGetter(EpochKeeper.prototype, 'former', () => () => []),
      replaceGetter(EpochKeeper.prototype, 'lists', () => () => undefined),
    ]
    try {
      const found = []
      for (let seed = 1; seed <= SEEDS && found.length === 0; seed++) found.push(...asList(await changeLists(seed)))
      expect(found[0]).to.match(/^Z32: peer \d serves without w\d/)
    } finally {
      for (const each of undo) each()
    }
  })
})

function asList({ violation }: { readonly violation: string | undefined }): string[] {
  return violation === undefined ? [] : [violation]
}
