/** Seeds in which the campaign has found a fault of the simulation itself. */
import { expect } from 'chai'
import { runSeed } from './run-seed.js'

describe('a deployed fleet', function () {
  this.timeout(300_000)

  it('R4: runs the same way after another run in its process', async () => {
    const [first, second] = [await runSeed(33494805), await runSeed(33494805)]
    expect(second.traceHash).to.equal(first.traceHash)
  })

  for (const [seed, name] of [
    [33494786, 'K13: may give a gap of unknown size once the backlog has no message from before a crash'],
    [33494894, 'R1: may end a session before the workload has made its first call'],
  ] as const)
    it(name, async () => {
      const { violation } = await runSeed(seed)
      expect(violation, violation?.message).to.equal(undefined)
    })
})
