/** The record of a returned item, as release 0.6 writes it, and with the fields that 0.13 and 0.14 have added. */
import { expect } from 'chai'
import { op, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { upTo } from '../../../support/peers/observations.ts'

const ENTRY = '/jobs/entries/entry-100-0000000000'
const LEASE = `${ENTRY}/lease`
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

  const FULL =
    '{"deliveries":3,"excused":2,"lost":0,"postponed":2,"retry":{"before":2,"due":1700000000000},"waits":[["5","7"]]}'

  /** A queue of three items. The first has had three deliveries. */
  async function queueWith(ensemble: Ensemble, record: string) {
    const zk = await ensemble.client(1, { codec: text })
    const queue = new Queue(zk, '/jobs', { deliveriesMax: 3 })
    await queue.putAll(['export', 'second', 'third'])
    await zk.multi(upTo(3).flatMap(() => [op.create<string>(LEASE), op.delete(LEASE)]))
    await zk.create(RECORD, record, { parents: true })
    return { zk, queue }
  }

  it(`gives the position and the postponements in ${FULL}, and is written in that form`, async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { zk, queue } = await queueWith(ensemble, FULL)
    const { pzxid } = (await zk.exists(ENTRY))!
    const items = [await queue.take(), await queue.take(), await queue.take()]
    expect(items.map(({ value }) => value)).to.deep.equal(['second', 'export', 'third'])
    const claim = (await zk.exists(items[1]!.lease.path))!
    await items[1]!.postpone(5000)
    const { value } = await zk.get(RECORD)
    const { due } = JSON.parse(value!).retry
    expect(due - claim.ctime).to.be.within(5000, 5100)
    expect(value).to.equal(
      `{"deliveries":4,"excused":3,"lost":0,"postponed":3,"retry":{"before":3,"due":${due}},` +
        `"waits":[["5","7"],["${pzxid}","${claim.czxid}"]]}`,
    )
  })

  it('gives the last error, and is written with the next one', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { zk, queue } = await queueWith(
      ensemble,
      '{"deliveries":3,"excused":3,"lost":0,"postponed":3,"error":"no route"}',
    )
    expect((await queue.items())[0]!.lastError).to.equal('no route')
    await (await queue.take()).retry({ reason: new Error('fetch failed', { cause: 'refused' }) })
    expect((await zk.get(RECORD)).value).to.match(/^\{"deliveries":4,.*\]\],"error":"fetch failed: refused"\}$/)
  })

  it('tells a purge by its waits whether the item was running at a zxid', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { zk, queue } = await queueWith(ensemble, FULL)
    const { czxid } = (await zk.exists(ENTRY))!
    for (const [from, to, removed] of [
      [czxid - 1n, czxid, 2],
      [czxid, czxid + 1n, 1],
    ] as const) {
      await zk.set(RECORD, FULL.replace('"5","7"', `"${from}","${to}"`))
      expect(await queue.purge({ upTo: czxid })).to.equal(removed)
    }
  })

  it('keeps its counts if the later fields are damaged', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { zk } = await queueWith(
      ensemble,
      '{"deliveries":3,"excused":2,"lost":0,"postponed":9,"retry":1,"waits":[7],"error":7}',
    )
    await (await new Queue(zk, '/jobs').take()).retry()
    expect(JSON.parse((await zk.get(RECORD)).value!)).to.include({ deliveries: 4, excused: 2, postponed: 0 })
  })
})
