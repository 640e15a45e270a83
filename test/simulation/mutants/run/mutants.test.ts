/** The checkers find each mutant and name the right row. This proves that the checkers can fail. */
import { expect } from 'chai'
import { hostMutants } from '../../host/mutants/host-mutants.ts'
import { recipeMutants } from '../../recipes/recipe-mutants.ts'
import { run } from '../../run.ts'
import type { Mutant } from '../mutant.ts'
import { mutants } from '../mutants.ts'
import { readKills } from './kills.ts'

const SEEDS_MAX = 30

describe('simulation with a mutant', function () {
  this.timeout(60_000)
  const kills = readKills()

  for (const mutant of mutants) {
    it(`${mutant.rows.join(' or ')}: notices that ${mutant.name}`, () => {
      // The recorded seeds come first. After a change of the core, another seed may kill the mutant.
      const seeds = [
        ...(kills.get(mutant.name)?.seeds ?? []),
        ...Array.from({ length: SEEDS_MAX }, (_, index) => index + 1),
      ]
      const seen: (string | undefined)[] = []
      const found = seeds.some(seed => {
        const { violation } = run(seed, { mutant })
        seen.push(violation?.row)
        return violation !== undefined && mutant.rows.includes(violation.row)
      })
      expect(found, `rows seen: ${seen}`).to.equal(true)
    })
  }

  it('has recorded seeds for every mutant, and for nothing else', () => {
    const all = [...mutants, ...hostMutants, ...recipeMutants]
    expect([...kills.keys()].sort()).to.deep.equal(all.map(each => each.name).sort())
  })

  it('counts a lack of progress (L1, L2) as a kill only for mutants of liveness', () => {
    const all: readonly Pick<Mutant, 'name' | 'rows' | 'liveness'>[] = [...mutants, ...hostMutants, ...recipeMutants]
    const killedByStall = all.filter(({ name, rows }) =>
      [...rows, kills.get(name)?.row].some(row => row === 'L1' || row === 'L2'),
    )
    expect(killedByStall.map(each => each.name)).to.deep.equal(all.filter(each => each.liveness).map(each => each.name))
  })

  it('leaves nothing of a mutant behind', () => {
    expect(run(3).violation).to.equal(undefined)
  })
})
