/** The tickets of `update` and `transact`, as each release writes and reads them. */
import { expect } from 'chai'
import { text } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'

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
    expect((await ensemble.run(zk.get(`${QUEUE}/0000000001`))).value).to.match(/^~5\d$/)
    await ensemble.advance(400)
    expect((await ensemble.run(zk.get('/n'))).value).to.equal('1')
    expect(await ensemble.run(zk.exists(QUEUE))).to.equal(undefined)
    await updated
  })
})

describe('the turn of a ticket', () => {
  const open = () => openEnsemble(1, { seed: 1, clock: 'virtual', diskMs: 0 })

  for (const [release, name, data, turnMs] of [
    ['0.7', '0000000000', undefined, 400],
    ['0.7', '0000000000', '90', 400],
    ['0.9', '0000000000', '~80', 80],
    ['0.9', '+0000000000', '~80', 80],
    ['0.9', '+0000000000', '500', 500],
  ] as const)
    it(`is ${turnMs} ms for ${name} of release ${release} with ${data ?? 'no data'}`, async () => {
      await using ensemble = await open()
      const zk = await ensemble.client(1, { codec: text })
      await zk.create('/n', '0')
      await zk.create(`${QUEUE}/${name}`, data, { parents: true })
      const began = ensemble.clock.now()
      await ensemble.run(zk.update('/n', () => '1'))
      expect(ensemble.clock.now() - began).to.be.within(turnMs, turnMs + 30)
    })

  for (const [writes, attemptMs, expected] of [
    [['/n'], 21, ['0000000000 ~82', '0000000000 400']],
    [['/n', '/m'], 21, ['0000000000 ~82', '0000000000 ~400']],
    [['/n'], 301, ['0000000000 ~400', '0000000000 502']],
    [[], 21, ['+0000000000 ~82', '+0000000000 400']],
    [[], 301, ['+0000000000 502', '+0000000000 502']],
  ] as const)
    it(`is written as ${expected.join(', then ')} for ${writes.length} writes in ${attemptMs} ms`, async () => {
      await using ensemble = await open()
      const zk = await ensemble.client(1, { codec: text })
      for (const path of ['/n', '/m']) await zk.create(path, '0')
      const tickets: string[] = []
      await zk.transact(async view => {
        await view.get('/n')
        for (const path of writes) view.set(path, '1')
        for (const name of (await zk.exists(QUEUE)) ? await zk.getChildren(QUEUE) : [])
          tickets.push(`${name} ${(await zk.get(`${QUEUE}/${name}`)).value}`)
        if (tickets.length < 2) await zk.set('/n', '0')
        await new Promise<void>(resolve => ensemble.clock.schedule(attemptMs, resolve))
      })
      expect(tickets).to.deep.equal(expected)
    })
})
