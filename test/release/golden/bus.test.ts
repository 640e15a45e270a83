/** The znodes and frames of a bus as release 0.4 writes them. An instance of that release runs beside later ones. */
import { expect } from 'chai'
import { text } from '../../../lib/index.ts'
import { PING } from '../../../lib/recipes/bus/frames.ts'
import { shareOf } from '../../../lib/recipes/bus/owners.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { earlierInstance, ID } from './earlier-instance.ts'

const MEMBER = '_c_1b4e28ba-2fa1-41d2-a83f-0016d3cca427-member-0000000000'
const LOCK = '_c_6fa459ea-ee8a-4ca4-a94e-db77e160355e-lock-0000000000'
/** The instance ID owns the key `a`. */
const ZNODES = {
  [`/bus/services/rooms/members/${MEMBER}`]: `${ID} web-1:4711`,
  [`/bus/services/rooms/shares/51/${LOCK}`]: MEMBER,
}

describe('a bus of release 0.4', () => {
  let ensemble: Ensemble
  afterEach(() => ensemble?.close())

  it('has the same share for each key', () => {
    expect(['', 'a', 'room-17', 'é😀'].map(shareOf)).to.deep.equal([11, 51, 28, 48])
  })

  it('is found by its znodes, and exchanges the same frames', async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const opening = ['03 000000000007 0004 news', '06 000000000000 0000']
    const { got, send } = await earlierInstance(ensemble, '/bus', { opening })
    for (const [path, value] of Object.entries(ZNODES)) await zk.create(path, value, { parents: true })

    const bus = await Bus.open(zk, '/bus', { name: 'web-2:4712' })
    const own = (await zk.getChildren('/bus/instances')).find(name => !name.startsWith(ID))!
    const id = own.slice(0, 16)
    expect([own, (await zk.get(`/bus/instances/${own}`)).value]).to.deep.equal([`${id}@1`, '{"data":"web-2:4712"}'])
    const records: unknown[] = []
    const subscription = bus.messages$('é').subscribe(record => records.push(record))
    await bus.publish('news', 'hi')
    await send(
      '04 000000000001 0002 é',
      '87 000000000000 0002 éone',
      '07 000000000000 0002 é',
      '08 000000000003 0002 é',
    )
    await send('7f 000000000000 0000', '03 000000000008 0001 b')
    subscription.unsubscribe()
    const failure = ({ code, outcome }: { code: string; outcome: string }) => `${code} ${outcome}`
    const answers = Promise.all(['1', '2', '3'].map(request => bus.request('rooms', 'a', request).catch(failure)))
    await send()
    await send('0b 000000000001 0000', '8c 000000000002 000a OVERLOADEDwhy', '8d 000000000003 000e HANDLER_FAILEDwhy')
    await send('8a 000000000001 0000 yes')
    await bus.serve('echo', (key, request) => (key === 'a' ? request : Promise.reject(new Error('why'))))
    await send()
    const [member] = await zk.getChildren('/bus/services/echo/members')
    expect((await zk.get(`/bus/services/echo/members/${member}`)).value).to.equal(`${id} web-2:4712`)
    for (const request of ['89 000000000001 0006 echo/ahi', '09 000000000002 0006 echo/b', '09 000000000003 0003 x/a'])
      await send(request)
    await bus.close()
    await send()

    expect(records).to.deep.equal([
      { type: 'start' },
      { type: 'message', value: 'one' },
      { type: 'message', value: undefined },
      { type: 'gap', missed: 3 },
    ])
    expect(await answers).to.deep.equal(['yes', 'OVERLOADED not-applied', 'HANDLER_FAILED unknown'])
    expect(got).to.deep.equal([
      `01 000000000002 0010 ${id}`,
      '06 000000000000 0000',
      '04 000000000007 0004 news',
      '03 000000000001 0002 é',
      '87 000000000000 0004 newshi',
      '84 000000000008 0001 b\x01',
      '05 000000000001 0002 é',
      // Release 0.4 ignores this type.
      '10 000000000000 0008 rooms/51',
      '89 000000000001 0007 rooms/a1',
      '89 000000000002 0007 rooms/a2',
      '89 000000000003 0007 rooms/a3',
      '10 000000000000 0008 rooms/51',
      '89 000000000001 0007 rooms/a1',
      '8a 000000000001 0000 hi',
      '8d 000000000002 000e HANDLER_FAILEDwhy',
      '0b 000000000003 0000',
      '02 000000000000 0000',
    ])
  })

  it('is extended by the frames of a move', async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const { got, send } = await earlierInstance(ensemble, '/bus', { opening: ['06 000000000000 0000'] })
    const bus = await Bus.open(zk, '/bus')
    const echo = await bus.serve('echo', (_, request) => (request === 'on' ? bus.request('rooms', 'a', '') : request))
    await send('12 000000000002 0008 rooms/51')
    got.length = 0
    await send('10 000000000000 0007 echo/51', '11 000000000020 0000', '89 000000000001 0006 echo/aon')
    const closed = echo.close()
    await send()
    await send('11 000000000000 0000', '89 000000000002 0006 echo/anested', '89 000000000003 0006 echo/aplain')
    await ensemble.advance(4000)
    await send('89 000000000004 0006 echo/aearly', '10 000000000000 0007 echo/51', '89 000000000003 0006 echo/aplain')
    await send('8a 000000000001 0000 done')
    await closed
    expect(got).to.have.members([
      '10 000000000000 0008 rooms/51',
      '11 000000000020 0000',
      '89 000000000001 0007 rooms/a',
      '12 000000000001 0007 echo/51',
      '8a 000000000002 0000 nested',
      '0b 000000000003 0000',
      '12 000000000002 0007 echo/51',
      '0b 000000000004 0000',
      '8a 000000000003 0000 plain',
      '8a 000000000001 0000 done',
      '12 000000000000 0007 echo/51',
    ])
  })

  it('is extended by the position of the sender, which it states when that has changed', async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const opening = ['03 000000000007 0004 news', '06 000000000000 0000']
    const { got, positions, send } = await earlierInstance(ensemble, '/bus', { opening })
    const bus = await Bus.open(zk, '/bus')
    const stated: string[] = []
    for (const path of ['/a', '/b']) {
      await zk.create(path, '')
      const { czxid } = (await zk.exists(path))!
      stated.push(`940000000000000000${czxid.toString(16).padStart(16, '0')}`)
      await Promise.all([bus.publish('news', 'one'), bus.publish('news', 'two')])
    }
    await send()
    expect(positions).to.deep.equal(stated)
    expect(got.filter(line => line.startsWith('87'))).to.have.length(4)
  })

  it('is extended by a ping of two frames', () => {
    const frames = PING.map(frame => Buffer.from(frame).toString('hex'))
    expect(frames).to.deep.equal(['0900000000000000012f', '0e000000000000000470696e67'])
  })
})
