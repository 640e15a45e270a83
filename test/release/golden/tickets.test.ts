/** The tickets of `update`, as release 0.7 writes and reads them. */
import { expect } from 'chai'
import { text } from '../../../lib/index.js'
import { openEnsemble } from '../../../lib/testing/index.js'

const QUEUE = '/zookeeper/vivarium-tickets-61d20090'

describe('the tickets of release 0.7', () => {
  it('queue behind one that asks for a turn of 1,500 ms, and delete it after that time', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, clock: 'virtual' })
    const zk = await ensemble.client(1, { codec: text })
    await ensemble.run(zk.create('/n', '0'))
    await ensemble.run(zk.create(`${QUEUE}/`, '1500', { sequential: true, parents: true }))
    const updated = zk.update('/n', () => '1')
    await ensemble.advance(1400)
    expect(await ensemble.run(zk.getChildren(QUEUE))).to.deep.equal(['0000000000', '0000000001'])
    expect((await ensemble.run(zk.get(`${QUEUE}/0000000001`))).stat.dataLength).to.equal(0)
    await ensemble.advance(400)
    expect((await ensemble.run(zk.get('/n'))).value).to.equal('1')
    expect(await ensemble.run(zk.exists(QUEUE))).to.equal(undefined)
    await updated
  })
})
