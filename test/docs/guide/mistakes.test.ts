/** Runs the wrong and the right form of each row of docs/guide/mistakes.md. */
import { expect } from 'chai'
import { Observable } from 'rxjs'
import * as z from 'zod'
import { type Client, json, op, sharedMap, withSchema } from '../../../lib/index.ts'
import { type Lease, Lock, lead, lead$, RateLimiter } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'

describe('the mistakes without a warning', () => {
  let ensemble: Ensemble
  // biome-ignore lint/suspicious/noExplicitAny: as the client of start()
  let clients: [Client<any>, Client<any>, Client<any>]
  let warnings: string[]
  const ignore = () => undefined
  const isolate = (id: number) => ensemble.partition([[id], [1, 2, 3].filter(other => other !== id)])

  beforeEach(async () => {
    warnings = []
    const logger = { debug: ignore, info: ignore, error: ignore, warn: (text: string) => warnings.push(text) }
    ensemble = await openEnsemble(3, { logger: () => logger })
    const open = (id: number) => ensemble.client(id, { codec: json, onExpiry: 'renew' })
    clients = [await open(1), await open(2), await open(3)]
    warnings = []
  })
  afterEach(() => ensemble.close())

  it('an async function of lead that only starts a job runs it in each instance', async () => {
    const running = new Set<number>()
    const startCron = (id: number) => {
      running.add(id)
      return { stop: () => running.delete(id) }
    }
    await Promise.all(clients.map((zk, id) => ensemble.run(lead(zk, '/wrong', async () => void startCron(id)))))
    expect([running.size, warnings]).to.deep.equal([3, []])

    running.clear()
    const stop = new AbortController()
    const work = (id: number) => async (lease: Lease) => {
      const cron = startCron(id)
      await lease.lost
      cron.stop()
    }
    const calls = clients.map((zk, id) => lead(zk, '/right', work(id), { signal: stop.signal }).catch(ignore))
    await ensemble.advance(1000)
    const [first, ...others] = running
    expect([first === undefined, others]).to.deep.equal([false, []])
    isolate(first! + 1)
    await ensemble.advance(60_000)
    expect([running.size, running.has(first!)]).to.deep.equal([1, false])
    ensemble.heal()
    stop.abort()
    await ensemble.run(Promise.all(calls))
    expect(running.size).to.equal(0)
  })

  it('lead$ runs such a job in one instance', async () => {
    const running = new Set<number>()
    const cron$ = (id: number) =>
      new Observable(() => {
        running.add(id)
        return () => running.delete(id)
      })
    const subscriptions = clients.map((zk, id) => lead$(zk, '/job', () => cron$(id)).subscribe())
    await ensemble.advance(1000)
    expect(running.size).to.equal(1)
    for (const each of subscriptions) each.unsubscribe()
    expect([running.size, warnings]).to.deep.equal([0, []])
  })

  it('map.get of a key that is not written, and the outer client, are no part of a transaction', async () => {
    const [zk, other] = clients
    const [map, ofOther] = [await sharedMap<number>(zk, '/counts'), await sharedMap<number>(other, '/counts')]
    for (const key of ['wrong', 'right']) {
      let runs = 0
      await zk.transact(async view => {
        const count = (key === 'wrong' ? map.get(key) : await map.in(view).get(key)) ?? 0
        if (runs++ === 0) await ofOther.set(key, 1).then(() => zk.sync())
        map.in(view).set(`${key} copy`, count)
      })
    }
    expect([map.get('wrong copy'), map.get('right copy')]).to.deep.equal([0, 1])

    await zk.multi([op.create('/wrong', 0), op.create('/right', 0)])
    const call = zk.transact(async view => {
      await zk.set('/wrong', 1)
      view.set('/right', 1)
      throw new Error('sold out')
    })
    await call.catch(ignore)
    expect([(await zk.get('/wrong')).value, (await zk.get('/right')).value, warnings]).to.deep.equal([1, 0, []])
  })

  it('a transaction commits without work that waits for something else', async () => {
    const [zk] = clients
    const pay = () => new Promise((_, reject) => setImmediate(reject, new Error('declined')))
    await zk.transact(view => {
      view.create('/wrong')
      pay().catch(ignore)
    })
    const call = zk.transact(async view => {
      view.create('/right')
      await pay()
    })
    await call.catch(ignore)
    expect([!!(await zk.exists('/wrong')), await zk.exists('/right'), warnings]).to.deep.equal([true, undefined, []])
  })

  it('an update stores the result of splice, and of push on a default', async () => {
    const [zk] = clients
    const upsert = { upsert: true }
    expect((await zk.update('/list', (list = []) => [...list, 'a', 'b'], upsert)).value).to.deep.equal(['a', 'b'])
    expect((await zk.update('/list', list => list.toSpliced(0, 1))).value).to.deep.equal(['b'])
    expect((await zk.update('/list', list => list.splice(0, 1))).value).to.deep.equal(['b'])
    const typed = zk.at('/new', withSchema(json, z.array(z.string())))
    await refused(
      // @ts-expect-error a number is no list
      typed.update((list = []) => list.push('a'), upsert),
      'INVALID_DATA',
    )
    expect([(await zk.update('/new', (list = []) => list.push('a'), upsert)).value, warnings]).to.deep.equal([1, []])
  })

  it('lease.check alone passes for a lease that has ended', async () => {
    const [zk] = clients
    await zk.create('/report')
    const lease = await ensemble.run(new Lock(zk, '/lock').acquire())
    await zk.multi([lease.check(), op.set('/report', 1)])
    await lease.release()
    await lease.check()
    await refused(zk.multi([lease.check(), op.set('/report', 2)]), 'NO_NODE')
    expect(warnings).to.deep.equal([])
  })

  it('the result of take is truthy for a refused request', async () => {
    const limiter = new RateLimiter(clients[0], '/limit', { limit: 1, windowMs: 60_000 })
    const results = [await ensemble.run(limiter.take('ann')), await ensemble.run(limiter.take('ann'))]
    expect(results.map(Boolean)).to.deep.equal([true, true])
    expect([results.map(({ allowed }) => allowed), warnings]).to.deep.equal([[true, false], []])
  })
})
