/** The short-lived znodes of recipes as release 0.5 writes them. Its processes run beside later ones. */
import { expect } from 'chai'
import { type Client, text } from '../../../lib/index.ts'
import { Counter, Queue } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'

const RECEIPT = '/jobs/puts/1b4e28ba-2fa1-41d2-a83f-0016d3cca427'

describe('the recipes of release 0.5', () => {
  let ensemble: Ensemble
  let zk: Client<string>
  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1, { codec: text })
  })
  afterEach(() => ensemble?.close())

  it('leave the receipt of a put, which takes no room in the queue', async () => {
    const queue = new Queue(zk, '/jobs', { sizeMax: 2 })
    await queue.put('first')
    const [name] = await zk.getChildren('/jobs/puts')
    expect(name).to.match(/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/)
    expect(await zk.exists(`/jobs/puts/${name}`)).to.include({ dataLength: 0, ephemeralOwner: zk.session.id })

    await (await ensemble.client(1)).create(RECEIPT, undefined, { ephemeral: true })
    await queue.put('second')
    await refused(queue.put('third'), 'QUEUE_FULL')
    await ensemble.advance(1000)
    expect((await zk.getChildren('/jobs/puts')).map(each => `/jobs/puts/${each}`)).to.deep.equal([RECEIPT])
  })

  it("read the leader's time by a counter's child that never lasts", async () => {
    await zk.create('/hits', '1', { ttl: 60_000 })
    const events: string[] = []
    zk.events$('/hits', { recursive: true }).subscribe(event => events.push(`${event.type} ${event.path}`))
    await ensemble.advance(100)
    expect(await new Counter(zk, '/hits', { ttl: 60_000 }).get()).to.equal(1)
    expect(events).to.deep.equal(['created /hits/time', 'dataChanged /hits/time', 'deleted /hits/time'])
  })
})

describe('the data of a counter', () => {
  const rows = [
    ['without a ttl', undefined, '7', '-3'],
    ['with a ttl', 60_000, '07', '-03'],
    ['with a ttl, as release 0.11 writes them', 60_000, '7', '-03'],
  ] as const
  for (const [what, ttl, before, after] of rows)
    it(`are read and written ${what}`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const zk = await ensemble.client(1, { codec: text })
      await zk.create('/hits', before, { ttl })
      expect(await new Counter(zk, '/hits', { ttl }).add(-10)).to.equal(-3)
      expect((await zk.get('/hits')).value).to.equal(after)
    })
})
