/** The frames of a limiter with `durable: false` as release 0.4 sends them, during a rollout also to later releases. */
import { expect } from 'chai'
import { RateLimiter } from '../../../lib/recipes/index.ts'
import { slotOf } from '../../../lib/recipes/rate-limiter/memory/key-counts.ts'
import { SlotOwners } from '../../../lib/recipes/rate-limiter/memory/slot-owners.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { earlierInstance, ID } from './earlier-instance.ts'

const ownerOf = (key: string, ids: string[]) => new SlotOwners(ids[0]!, ids).of(slotOf(key), [])

describe('a limiter in memory of release 0.4', () => {
  let ensemble: Ensemble
  afterEach(() => ensemble?.close())

  it('has the same slot and the same owner for each key', () => {
    const keys = ['/', '/ada', '/10.0.0.1', 'name/é😀', '/ben', '/cem']
    const ids = ['0123456789abcdef', '8000000000000000', ID]
    expect(keys.map(slotOf)).to.deep.equal([452, 850, 834, 159, 974, 558])
    expect(keys.map(key => ids.indexOf(ownerOf(key, ids)))).to.deep.equal([1, 1, 2, 0, 0, 2])
  })

  it('exchanges the same questions, keys and states', async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    const answer = (line: string) =>
      line.startsWith('8e')
        ? `8f ${line.slice(3, 15)} 0000 ${line.includes('questions') ? '[[0,7000,9000]]' : 'true'}`
        : undefined
    const { got, send } = await earlierInstance(ensemble, '/limits/bus', { answer })
    const zk = await ensemble.client(1)
    const limiter = new RateLimiter(zk, '/limits', { limit: 5, windowMs: 60_000, durable: false })
    await ensemble.advance(2000)
    const id = (await zk.getChildren('/limits/bus/instances')).find(name => !name.startsWith(ID))!.slice(0, 16)
    const keyOf = (owner: string) => [...'abcdefghijklmnop'].find(key => ownerOf(`/${key}`, [id, ID]) === owner)!
    const [ours, theirs] = [keyOf(id), keyOf(ID)]

    await send('8e 000000000001 0007 joiningtrue', '8e 000000000002 0006 joinedtrue', '8e 000000000003 0004 pingtrue')
    expect(await limiter.take(theirs, { cost: 2 })).to.include({ allowed: false, retryAfterMs: 7000, resetMs: 9000 })
    await send(
      `8e 000000000004 0004 keys[["/${ours}",30000,2,40000,1]]`,
      `8e 000000000005 0009 questions[[],[["take","/${ours}",2,5,60000,0],["peek","/${ours}",1,5,60000,0]]]`,
      `8e 000000000006 0009 questions[["${ID}"],[["peek","/${theirs}",1,5,60000,0]]]`,
      '8e 000000000007 0007 unknowntrue',
    )
    await zk.close()
    await send()

    // The tokens have aged by less than a second.
    expect(got.map(line => line.replaceAll(/(?<=,\d9)\d{3},/g, '000,'))).to.have.members([
      `01 000000000002 0010 ${id}`,
      '8e 000000000001 0007 joiningtrue',
      '8e 000000000002 0006 joinedtrue',
      ...[1, 2, 3, 4].map(call => `8f 00000000000${call} 0000 true`),
      `8e 000000000003 0009 questions[[],[["take","/${theirs}",2,5,60000,0]]]`,
      '8f 000000000005 0000 [[0,0,60000],[0,30000,60000]]',
      '8f 000000000006 0000 [[5,0,0]]',
      '0f 000000000007 0000',
      '8e 000000000004 0008 stoppingtrue',
      `8e 000000000005 0004 keys[["/${ours}",29000,2,39000,1,59000,2]]`,
      '8e 000000000006 0007 stoppedtrue',
      '02 000000000000 0000',
    ])
  })

  it('is extended by the call flush, for a key that is needed during a long handover', async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    const answer = (line: string) =>
      line.startsWith('8e') && !line.includes('joined') ? `8f ${line.slice(3, 15)} 0000 true` : undefined
    const { got, send } = await earlierInstance(ensemble, '/limits/bus', { answer })
    const limiter = new RateLimiter(await ensemble.client(1), '/limits', { limit: 5, windowMs: 60_000, durable: false })
    expect(await limiter.take('ada')).to.include({ allowed: true })
    await send('8e 000000000001 0005 flush["/ben"]', '8f 000000000002 0000 true')
    expect(got.slice(3)).to.deep.equal(['8e 000000000003 0005 flush["/ada"]', '8f 000000000001 0000 true'])
  })
})
