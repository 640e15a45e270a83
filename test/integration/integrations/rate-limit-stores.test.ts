/** The stores for express-rate-limit and @nestjs/throttler, driven by those packages. Two services share one peer. */
import 'reflect-metadata'
import { once } from 'node:events'
import type { Server } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { Controller, Get, Module } from '@nestjs/common'
import { APP_GUARD, NestFactory } from '@nestjs/core'
import { Throttle, ThrottlerGuard, ThrottlerModule, type ThrottlerOptions } from '@nestjs/throttler'
import { expect } from 'chai'
import { type Options, rateLimit } from 'express-rate-limit'
import { type Client, Peer } from '../../../lib/index.ts'
import { VivariumStore, type VivariumStoreOptions } from '../../../lib/integrations/express-rate-limit/index.ts'
import { VivariumThrottlerStorage } from '../../../lib/integrations/nestjs/throttler/index.ts'
import type { RateLimitStoreOptions } from '../../../lib/recipes/index.ts'

// Express has no types of its own.
const express = createRequire(import.meta.url)('express')
const HOUR_MS = 3_600_000
/** No decision of these tests is left to `whenUnavailable` because the machine is slow. */
const LONG_TIMEOUT = { timeout: 30_000 }

for (const durable of [true, false])
  describe(`stores for rate limits with durable: ${durable}`, function () {
    this.timeout(60_000)
    describeStores({ ...LONG_TIMEOUT, durable })
  })

function describeStores(common: RateLimitStoreOptions): void {
  let peer: Peer
  let closers: (() => unknown)[]
  let urls: string[]
  let turn = 0

  beforeEach(async () => {
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    closers = []
    urls = []
  })
  afterEach(async () => {
    await Promise.all(closers.map(close => close()))
    await peer.close()
  })

  const serve = (server: Server): void => {
    urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  }
  /** Asks the services in turn. */
  const ask = async (path = '/', user = 'ada'): Promise<Response> => {
    const response = await fetch(urls[turn++ % urls.length] + path, { headers: { user } })
    await response.arrayBuffer()
    return response
  }
  const statuses = async (count: number, path?: string, user?: string): Promise<number[]> => {
    const all: number[] = []
    while (all.length < count) all.push((await ask(path, user)).status)
    return all
  }

  describe('vivarium/express-rate-limit', () => {
    let logged: unknown[]
    let decrements: Promise<void>[]

    const twoServices = async (options: Partial<Options>, storeOptions: VivariumStoreOptions = {}) => {
      logged = []
      decrements = []
      const start = async () => {
        const store = new VivariumStore(await peer.client(), '/limits/api', { ...common, ...storeOptions })
        const decrement = store.decrement.bind(store)
        store.decrement = key => decrements[decrements.push(decrement(key)) - 1]!
        const log = (error: unknown) => logged.push(error)
        const middleware = rateLimit({
          limit: 3,
          windowMs: HOUR_MS,
          keyGenerator: request => request.get('user')!,
          logger: { error: log, warn: log },
          store,
          ...options,
        })
        const server: Server = express()
          .set('env', 'test')
          .use(middleware)
          .get('/', (_: unknown, response: { end(): void }) => response.end())
          .listen(0, '127.0.0.1')
        await once(server, 'listening')
        closers.push(() => server.close().closeAllConnections())
        serve(server)
        return middleware
      }
      return [await start(), await start()] as const
    }
    /** The middleware decrements when the response has finished, which is before the client has read it. */
    const settledStatuses = async (...paths: string[]): Promise<number[]> => {
      const all: number[] = []
      for (const path of paths) {
        all.push((await ask(path)).status)
        await Promise.all(decrements)
      }
      return all
    }

    it('has one limit for both services, with the headers of the middleware', async () => {
      await twoServices({})
      const responses = [await ask(), await ask(), await ask(), await ask()]
      expect(responses.map(({ status, headers }) => `${status} ${headers.get('x-ratelimit-remaining')}`)).to.deep.equal(
        ['200 2', '200 1', '200 0', '429 0'],
      )
      expect(Number(responses[3]!.headers.get('retry-after'))).to.be.within(3540, 3600)
      expect(await statuses(1, '/', 'bob')).to.deep.equal([200])
      expect(logged).to.deep.equal([])
    })

    it('reads and resets a key', async () => {
      const [first, second] = await twoServices({})
      await statuses(2)
      expect([(await first.getKey('ada'))?.totalHits, await first.getKey('bob')]).to.deep.equal([2, undefined])
      await second.resetKey('ada')
      expect(await statuses(4)).to.deep.equal([200, 200, 200, 429])
    })

    it('refunds skipped requests, and nothing for a refusal', async () => {
      await twoServices({ limit: 2, skipFailedRequests: true })
      expect(await settledStatuses('/no', '/no', '/no', '/', '/', '/', '/')).to.deep.equal([
        404, 404, 404, 200, 200, 429, 429,
      ])
      expect(decrements).to.have.length(5)
      expect(
        await peer
          .client()
          .then(zk => new VivariumStore(zk, '/limits/api', common))
          .then(hitsOfAda),
      ).to.equal(2)
    })
    const hitsOfAda = async (store: VivariumStore) => {
      rateLimit({ limit: 2, windowMs: HOUR_MS, store })
      return (await store.get('ada'))?.totalHits
    }

    it('takes the limit of each key from its own option, and refuses all at 0', async () => {
      const limit = (key: string) => key.length - 1
      await twoServices({ limit: request => limit(request.get('user')!) }, { limit })
      expect(await statuses(3, '/', 'ada')).to.deep.equal([200, 200, 429])
      expect(await statuses(2, '/', 'al')).to.deep.equal([200, 429])
      expect(await statuses(1, '/', 'a')).to.deep.equal([429])
    })

    it('follows a limit that is a function of the request', async () => {
      await twoServices({ limit: () => 3 })
      expect(await statuses(5)).to.deep.equal([200, 200, 200, 429, 429])
      expect(logged).to.deep.equal([])
    })

    for (const own of [0, 2, 7])
      it(`keeps the limit 4 of the middleware if its own is ${own}`, async () => {
        await twoServices({ limit: () => 4 }, { limit: () => own })
        expect(await statuses(6)).to.deep.equal([200, 200, 200, 200, 429, 429])
      })

    it('keeps the hits of a key whose limit changes', async () => {
      let limit = 2
      await twoServices({ limit: () => limit }, { limit: () => limit })
      expect(await statuses(2)).to.deep.equal([200, 200])
      limit = 3
      expect(await statuses(2)).to.deep.equal([200, 429])
    })

    for (const limit of [0, 2])
      it(`adds 1 for each hit in both services, also past the limit ${limit}`, async () => {
        const used: unknown[] = []
        const [first] = await twoServices({
          limit,
          validate: false,
          handler(request, response) {
            used.push(Reflect.get(request, 'rateLimit').used)
            response.sendStatus(429)
          },
        })
        await statuses(limit + 4)
        expect(used).to.deep.equal([1, 2, 3, 4].map(hit => limit + hit))
        expect((await first.getKey('ada'))?.totalHits).to.equal(limit + 4)
        await first.resetKey('ada')
        expect(await first.getKey('ada')).to.equal(undefined)
      })

    it('refuses invalid options at once', async () => {
      const zk = await peer.client()
      for (const options of [{ limit: 3 }, { whenUnavailable: 'open' }, { windowMs: 1000 }])
        expect(() => new VivariumStore(zk, '/limits/api', options as never)).to.throw(/^BAD_ARGUMENTS/)
    })
  })

  describe('vivarium/nestjs/throttler', () => {
    const twoServices = async (...throttlers: ThrottlerOptions[]): Promise<Client> => {
      class Routes {
        usual(): void {}
        strict(): void {}
      }
      const method = (name: keyof Routes) =>
        [Routes.prototype, name, Object.getOwnPropertyDescriptor(Routes.prototype, name)!] as const
      Controller()(Routes)
      Get()(...method('usual'))
      Get('strict')(...method('strict'))
      Throttle({ default: { limit: 1 } })(...method('strict'))
      for (const _ of [1, 2]) {
        const storage = new VivariumThrottlerStorage(await peer.client(), '/limits', common)
        class App {}
        Module({
          imports: [ThrottlerModule.forRoot({ throttlers, storage })],
          controllers: [Routes],
          providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
        })(App)
        const app = await NestFactory.create(App, { logger: false, forceCloseConnections: true })
        closers.push(() => app.close())
        serve(await app.listen(0, '127.0.0.1'))
      }
      return peer.client()
    }

    it('has one limit for both services, and another for a route that overrides it', async () => {
      await twoServices({ limit: 2, ttl: HOUR_MS })
      const [first, second, third] = [await ask(), await ask(), await ask()]
      expect([first, second].map(({ headers }) => headers.get('x-ratelimit-remaining'))).to.deep.equal(['1', '0'])
      expect(Number(first.headers.get('x-ratelimit-reset'))).to.be.within(3540, 3600)
      expect(third.status).to.equal(429)
      expect(Number(third.headers.get('retry-after'))).to.be.within(3540, 3600)
      expect(await statuses(2, '/strict')).to.deep.equal([200, 429])
    })

    it('keeps a limit whose ttl is computed for each request', async () => {
      let ttl = HOUR_MS
      const zk = await twoServices({ limit: 2, ttl: () => ttl-- })
      expect(await statuses(4)).to.deep.equal([200, 200, 429, 429])
      expect(await zk.getChildren('/limits')).to.have.length(1)
    })

    it('keeps a limit that is computed for each request', async () => {
      let limit = 6
      await twoServices({ limit: () => limit--, ttl: HOUR_MS })
      expect(await statuses(4)).to.deep.equal([200, 200, 200, 429])
    })

    it('since version 6: blocks a key in both services for blockDuration', async () => {
      await twoServices({ name: 'a.b', limit: 1, ttl: HOUR_MS, blockDuration: 2 * HOUR_MS })
      expect(await statuses(1)).to.deep.equal([200])
      for (const { headers } of [await ask(), await ask()])
        expect(Number(headers.get('retry-after-a.b'))).to.be.within(7140, 7200)
    })
  })
}
