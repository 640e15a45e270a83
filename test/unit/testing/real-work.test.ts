/** Timeouts in a test whose work does not run on the ensemble's clock. */
import { expect } from 'chai'
import { openEnsemble } from '../../../lib/testing/index.ts'

describe('work that the clock of an ensemble does not wait for', () => {
  for (const clock of ['virtual', 'real'] as const)
    it(`names the virtual clock in a timeout only if that runs: ${clock}`, async () => {
      await using ensemble = await openEnsemble(1, { clock })
      const zk = await ensemble.client(1)
      await zk.create('/n')
      const work = () => new Promise<never>(() => undefined)
      const limit = { timeout: 50 }
      const waits = [
        zk.update('/n', work, limit),
        zk.transact(work, limit),
        ensemble.run(work, limit),
        ensemble.until(() => false, limit),
      ]
      const messages = await Promise.all(waits.map(wait => wait.catch(error => error.message)))
      expect(messages.map(message => message.includes('virtual clock'))).to.deep.equal(
        Array(4).fill(clock === 'virtual'),
      )
    })
})
