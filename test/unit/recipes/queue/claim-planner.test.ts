/** The read before a claim, when it fails. */
import { expect } from 'chai'
import { ZooKeeperError } from '../../../../lib/index.ts'
import { ClaimPlanner } from '../../../../lib/recipes/queue/claim-planner.ts'
import type { QueueContext } from '../../../../lib/recipes/queue/queue-context.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

describe('the read of a batch of items on a closed client', () => {
  // A batch is empty if its items were taken or have come back while the taker was waiting.
  for (const [ids, reads] of [
    [[], 1],
    [['entry-100-0000000000'], 1],
    [['entry-100-0000000000', 'entry-100-0000000001'], 2],
  ] as const)
    it(`gives up at attempt ${reads} with ${ids.length} items`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const zk = await ensemble.client(1)
      await zk.close()
      const limit = new AbortController()
      let count = 0
      class Counted extends ClaimPlanner {
        override read(...args: Parameters<ClaimPlanner['read']>) {
          // An endless loop would leave the timeout of this test no turn.
          if (++count > 10) limit.abort()
          return super.read(...args)
        }
      }
      const context = { zk, layout: { entry: (id: string) => `/q/entries/${id}` } } as unknown as QueueContext
      const error = await new Counted(context).read(ids, limit.signal).catch(error => error)
      expect(error).to.be.instanceOf(ZooKeeperError).and.include({ code: 'CLOSED' })
      expect(count).to.equal(reads)
    })
})
