import { expect } from 'chai'
import { cutFileStore } from './file-store-run.ts'
import { runPowerCutTest } from './powercut-run.ts'
import { cannotRecord } from './trace.ts'

describe('power cut', () => {
  before(function () {
    // Only strace can record the order of a process's file operations. .ci/run reports whether it is installed.
    const reason = cannotRecord()
    if (reason !== undefined) {
      console.log(`      skipped: ${reason}`)
      this.skip()
    }
  })

  it('D1, D3: loses nothing acknowledged, at 30 places', async function () {
    this.timeout(60_000)
    const { violations, cuts, acknowledged, compactions } = await runPowerCutTest({
      cuts: 30,
      seed: 3,
      cutsPerRound: 15,
      say: () => {},
    })
    expect(violations).to.deep.equal([])
    expect(cuts).to.equal(30)
    expect(acknowledged).to.be.greaterThan(100)
    expect(compactions).to.be.greaterThan(0)
  })

  it('A20: a store in a directory loses no acknowledged write, at 40 places', async function () {
    this.timeout(120_000)
    const { violations, acknowledged, frames } = await cutFileStore({ cuts: 40, seed: 3 })
    expect([violations, acknowledged]).to.deep.equal([[], 150])
    expect(frames).to.be.at.least(50)
  })

  it('shows a journal that does not sync @mutant', async function () {
    this.timeout(120_000)
    expect((await cutFileStore({ cuts: 40, seed: 3, ignoresDsync: true })).violations).not.to.deep.equal([])
  })

  it('shows a compaction that does not sync the name of its write-ahead file @mutant', async function () {
    this.timeout(300_000)
    const { violations } = await runPowerCutTest({ cuts: 360, seed: 5, mutant: 'plain-compaction', say: () => {} })
    expect(violations).not.to.deep.equal([])
  })

  it('shows a store that does not sync @mutant', async function () {
    this.timeout(60_000)
    // LevelDB's threads order each recording differently, and a third of the cuts lose something. So few cuts may miss.
    const rounds = { cuts: 90, cutsPerRound: 45, turnsPerRound: 60 }
    const { violations } = await runPowerCutTest({ ...rounds, seed: 5, mutant: 'unsynced', say: () => {} })
    expect(violations.length).to.be.greaterThan(3)
  })
})
