/** A few seeds over each channel. The tests of hosts and of recipes run the mutants. */
import { expect } from 'chai'
import { runJob } from '../campaign/job.ts'
import { channelKinds } from '../host/host-scenario.ts'

describe('simulation of channels', function () {
  this.timeout(120_000)

  for (const channel of channelKinds)
    for (const depth of ['host', 'recipes'] as const)
      it(`R4: ${channel} holds at the depth ${depth}, and runs the same way every time${depth === 'host' ? '' : ' @long'}`, async () => {
        const run = (seed: number) => runJob({ seed, depth, channel, change: { voters: 3, durationMs: 3000 } })
        const runs = [await run(1), await run(2), await run(1)] as const
        expect(runs.flatMap(({ violation }) => violation ?? [])).to.deep.equal([])
        expect(runs[0].answered + runs[1].answered).to.be.greaterThan(10)
        expect(runs[2].traceHash).to.equal(runs[0].traceHash)
      })
})
