/**
 * What the application has dropped or given up leaves nothing behind. Each test counts the promises that its requests
 * have made and that outlive a garbage collection: every wait, retry and loop has one.
 */
import { promiseHooks } from 'node:v8'
import { expect } from 'chai'
import { type Client, json, OPEN_ACL_UNSAFE } from '../../../lib/index.ts'
import { IdAllocator, RateLimiter, Topic } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { eventually } from '../../support/until.ts'
import { collectGarbage } from './garbage.ts'
import { requests } from './requests.ts'

const REQUESTS = 10
const LIMITS = { timeout: 50 }
const RATE = { limit: 1000, windowMs: 1000 }
/** The session outlasts the outage. Its end would free most of what the tests look for. */
const SESSION_MS = 3_600_000

type Ensemble = Awaited<ReturnType<typeof openEnsemble>>

async function promisesOf(work: () => Promise<unknown>): Promise<WeakRef<object>[]> {
  const made: WeakRef<object>[] = []
  const stop = promiseHooks.onInit(promise => void made.push(new WeakRef(promise)))
  await work().finally(() => stop())
  return made
}

const countAlive = (made: readonly WeakRef<object>[]) => made.filter(each => each.deref() !== undefined).length

describe('work that the application has dropped', function () {
  this.timeout(60_000)
  let ensemble: Ensemble
  let zk: Client<number>
  const newClient = () => ensemble.client<number>(1, { codec: json, sessionTimeoutMs: SESSION_MS })

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { peer: { sessionTimeoutMaxMs: SESSION_MS } })
    zk = await newClient()
  })
  afterEach(() => ensemble.close())

  for (const objects of ['one object', 'a new object for each', 'a new path for each'] as const)
    it(`ends during an outage, after calls that time out, with ${objects}`, async () => {
      const made = new Map<string, WeakRef<object>[]>()
      const shared = Object.values(requests).map(({ open }, index) => open(zk, `/${index}`))
      ensemble.kill(2)
      ensemble.kill(3)
      let key = 0
      for (const [index, [name, { open }]] of Object.entries(requests).entries()) {
        // A test of its own follows.
        if (objects === 'a new path for each' && name === 'RateLimiter in memory') continue
        const request = (): Promise<unknown> => {
          const path = objects === 'a new path for each' ? `/${index}/${key}` : `/${index}`
          return (objects === 'one object' ? shared[index]! : open(zk, path))(LIMITS, `key-${key++}`)
        }
        const send = (length: number) => ensemble.run(Promise.allSettled(Array.from({ length }, request)))
        await send(1)
        made.set(name, await promisesOf(() => send(REQUESTS)))
      }
      const keepers = async (afterMs: number): Promise<string[]> => {
        await ensemble.advance(afterMs)
        await collectGarbage()
        return [...made].filter(([, promises]) => countAlive(promises) >= REQUESTS).map(([name]) => name)
      }
      // The unanswered reads of a limiter tell it that the ensemble is silent. They end at the client's timeout.
      expect((await keepers(12_000)).filter(name => !/^RateLimiter\.(take|acquire)/.test(name))).to.deep.equal([])
      expect(await keepers(35_000)).to.deep.equal([])
      expect(shared).to.have.length.above(0)
    })

  it('leaves one sweeper for a path, whatever the options of its limiters', async () => {
    const steady = new RateLimiter(zk, '/limits', RATE)
    await steady.take('steady')
    const made = await promisesOf(async () => {
      for (let n = 1; n <= 30; n++) await new RateLimiter(zk, '/limits', { ...RATE, timeout: 2000 + n }).take(`${n}`)
    })
    for (let step = 0; step < 40; step++) await steady.take('steady').then(() => ensemble.advance(500))
    await collectGarbage()
    expect(countAlive(made)).to.be.below(30)
  })

  it('takes no write for each new limiter of a busy key', async () => {
    const version = async () => (await zk.set('/', 0)).mzxid
    const before = await version()
    for (let n = 0; n < 100; n++) await new RateLimiter(zk, '/limits', RATE).take('busy')
    expect(Number((await version()) - before)).to.be.below(30)
  })

  it('closes the bus of a dropped limiter in memory after its last count, apart from 16 paths', async () => {
    const limiter = (n: number) => new RateLimiter(zk, `/limits/${n}`, { limit: 1, windowMs: 20_000, durable: false })
    const allows = async (n: number) => (await limiter(n).take()).allowed
    for (let n = 0; n < 20; n++) await allows(n)
    const kept = limiter(20)
    await kept.take()
    await collectGarbage()
    await ensemble.advance(10_000)
    expect(await allows(19), 'the count outlives its limiter').to.equal(false)
    await allows(0)
    await collectGarbage()
    await ensemble.advance(30_000)
    // V8 does not promise to free an object in the first collection.
    await eventually(async () => {
      await collectGarbage()
      expect(await zk.getEphemerals('/limits')).to.have.length(17)
    }, 5000)
    expect([(await kept.take()).allowed, await allows(19)]).to.deep.equal([true, true])
  })

  it('goes on for a call that joins after the first has given up', async () => {
    const ids = new IdAllocator(zk, '/ids')
    ensemble.partition([[1], [2, 3]])
    await ids.next(LIMITS).catch(() => undefined)
    ensemble.clock.schedule(1500, () => ensemble.heal())
    expect(await ids.next({ timeout: 60_000 })).to.equal(1)
  })

  it('deletes the receipt of a message that was cancelled in flight', async () => {
    const topic = new Topic(zk, '/topic', { acl: OPEN_ACL_UNSAFE })
    await topic.publish(1)
    await ensemble.advance(100)
    for (const id of [2, 3]) ensemble.pause(id)
    await topic.publish(2, LIMITS).catch(() => undefined)
    await ensemble.advance(1500)
    for (const id of [2, 3]) ensemble.resume(id)
    await ensemble.advance(10_000)
    expect(await zk.getEphemerals('/topic')).to.deep.equal([])
  })
})
