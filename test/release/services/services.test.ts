import { join } from 'node:path'
import { expect } from 'chai'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { type Build, loadBuild } from './builds.ts'
import { findWorse, isWorse, runnerOf, seedOfRound } from './compare.ts'
import type { Figures } from './run-service.ts'
import { drawService } from './service.ts'
import { tradeOffFor } from './trade-offs.ts'

describe('the comparison of services', () => {
  const USUAL: Figures = { count: 100, failed: 0, medianMs: 10, p90Ms: 100 }
  const rounds = (p90s: readonly number[]) => async (round: number) => [USUAL, { ...USUAL, p90Ms: p90s[round]! }]

  it('allows twice the latency plus 30 ms, and failures of a tenth of the requests', () => {
    expect(isWorse({ ...USUAL, failed: 10, medianMs: 50, p90Ms: 230 }, USUAL)).to.equal(false)
    for (const change of [{ failed: 11 }, { medianMs: 51 }, { p90Ms: 231 }])
      expect(isWorse({ ...USUAL, ...change }, USUAL)).to.equal(true)
  })

  it('names a request if it is worse in the first round, and in seven of ten', async () => {
    const former = rounds(Array(10).fill(10))
    expect(await findWorse(rounds([99, 10, 10, 10, 99, 99, 99, 99, 99, 99]), former)).to.deep.equal([1])
    expect(await findWorse(rounds([99, 99, 99, 99, 99, 99, 10, 10, 10, 10]), former)).to.deep.equal([])
    expect(await findWorse(rounds(Array(10).fill(99)), rounds(Array(10).fill(99)))).to.deep.equal([])
  })

  it('gives each round another seed', () => {
    expect(new Set(Array.from({ length: 10 }, (_, round) => seedOfRound(7, round))).size).to.equal(10)
  })

  describe('finds in 0.7 beside 0.6, and does not accept', function () {
    this.timeout(300_000)
    let folder: string
    let builds: Build[]
    before(async () => {
      folder = temporaryFolder()
      builds = await Promise.all(['0.7', '0.6'].map(name => loadBuild(name, join(folder, name))))
    })
    after(() => removeFolder(folder))

    const seeds = {
      'a reader that stalls the writers': 2,
      'large puts that delay urgent ones': 40,
      'a dead ticket that fails all short calls': 169,
      'nested calls that wait in a circle': 171,
      'a burst that jams transfers': 763,
    }
    for (const [fault, seed] of Object.entries(seeds))
      it(`${fault} @mutant`, async () => {
        const service = drawService(seed)
        const [runOurs, runFormer] = [runnerOf(builds[0]!, service, seed), runnerOf(builds[1]!, service, seed)]
        const [worse, ours, former] = [await findWorse(runOurs, runFormer), await runOurs(0), await runFormer(0)]
        const isAccepted = (at: number) =>
          tradeOffFor({ release: '0.6', service, load: service.loads[at]!, ours: ours[at]!, former: former[at]! })
        expect(worse.filter(at => !isAccepted(at))).not.to.deep.equal([])
      })
  })
})
