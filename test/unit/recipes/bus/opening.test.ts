/** The client ends while its bus opens, on virtual time. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { Bus, RateLimiter } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { upTo } from '../../../support/peers/observations.ts'

describe('K5: a client that closes at any moment of the opening', function () {
  this.timeout(30_000)
  let ensemble: Ensemble
  afterEach(() => ensemble.close())

  async function outcomesOf(use: (zk: Client, path: string) => Promise<unknown>): Promise<string[]> {
    ensemble = await openEnsemble(3, { seed: 1 })
    const outcomes = new Set<string>()
    for (const ms of upTo(60)) {
      const zk = await ensemble.client(1)
      let outcome = 'waiting'
      use(zk, `/bus-${ms}`).then(
        () => (outcome = 'done'),
        ({ code }) => (outcome = code),
      )
      await ensemble.advance(ms)
      await zk.close()
      await ensemble.advance(2000)
      outcomes.add(outcome)
    }
    return [...outcomes]
  }

  it('fails Bus.open with CLOSED', async () => {
    expect(await outcomesOf((zk, path) => Bus.open(zk, path))).to.deep.equal(['CLOSED', 'done'])
  })

  it('fails serve with CLOSED', async () => {
    const serve = async (zk: Client, path: string) => (await Bus.open(zk, path)).serve('echo', (_, request) => request)
    expect(await outcomesOf(serve)).to.deep.equal(['CLOSED', 'done'])
  })

  it('fails the later calls of a limiter in memory with CLOSED', async () => {
    const takeLater = async (zk: Client, path: string) => {
      const limiter = new RateLimiter(zk, path, { limit: 1, windowMs: 1000, durable: false })
      await new Promise<void>(resolve => ensemble.clock.schedule(1500, resolve))
      return limiter.take('ada')
    }
    expect(await outcomesOf(takeLater)).to.deep.equal(['CLOSED'])
  })
})
