/** Seeds in which the campaign has found a fault of the simulation itself. */
import { expect } from 'chai'
import { runSeed } from './run-seed.ts'

describe('a deployed fleet', function () {
  this.timeout(300_000)

  it('R4: runs the same way after another run in its process', async () => {
    const [first, second] = [await runSeed(33494805), await runSeed(33494805)]
    expect(second.traceHash).to.equal(first.traceHash)
  })

  for (const [seed, name] of [
    [33494786, 'K13: may give a gap of unknown size once the backlog has no message from before a crash'],
    [33494894, 'R1: may end a session before the workload has made its first call'],
    [256505307, 'S12: may end a session without ephemeral znodes at once, in a restore after a graceful stop'],
    [256505545, 'A4: goes on after a cut of two instances, once a dead third voter in memory is removed'],
    [256505638, 'A4: goes on after a cut of two instances, once a dead third voter with a disk is removed'],
    [75020025, 'S14: leaves the sessions of a process with keepSessionTimeout to their timeout after its restart'],
  ] as const)
    it(name, async () => {
      const { violation } = await runSeed(seed)
      expect(violation, violation?.message).to.equal(undefined)
    })
})
