/** The record of a returned item, as release 0.6 writes it. */
import { expect } from 'chai'
import { op, text } from '../../../../lib/index.js'
import { Queue } from '../../../../lib/recipes/index.js'
import { openEnsemble } from '../../../../lib/testing/index.js'
import { upTo } from '../../../support/peers/observations.js'

const LEASE = '/jobs/entries/entry-100-0000000000/lease'
const RECORD = '/jobs/returned/entry-100-0000000000'

describe('the record of a returned item', () => {
  for (const [deliveries, before, after] of [
    [12, '{"deliveries":11,"excused":9,"lost":1}', '{"deliveries":13,"excused":11,"lost":0}'],
    [3, 'damaged', '{"deliveries":4,"excused":0,"lost":0}'],
  ] as const)
    it(`goes from ${before} to ${after}`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const zk = await ensemble.client(1, { codec: text })
      const queue = new Queue(zk, '/jobs')
      await queue.put('export')
      await zk.multi(upTo(deliveries).flatMap(() => [op.create<string>(LEASE), op.delete(LEASE)]))
      await zk.create(RECORD, before, { parents: true })
      await (await queue.take({ timeout: 1000 })).retry()
      expect(JSON.parse((await zk.get(RECORD)).value!)).to.include(JSON.parse(after))
    })
})
