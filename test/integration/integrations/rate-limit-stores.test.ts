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
import { type Client, Peer } from '../../../lib/index.js'
import { VivariumStore, type VivariumStoreOptions } from '../../../lib/integrations/express-rate-limit/index.js'
import { VivariumThrottlerStorage } from '../../../lib/integrations/nestjs/throttler/index.js'

// Express has no types of its own.
const express = createRequire(import.meta.url)('express')
const HOUR_MS = 3_600_000
/** No decision of these tests is left to `whenUnavailable` because the machine is slow. */
const PATIENT = { timeout: 30_000 }

describe('stores for rate limits', function () {
  this.timeout(60_000)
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
        const store = new VivariumStore(await peer.client(), '/limits/api', { ...PATIENT, ...storeOptions })
        const decrement = store.decrement.bind(store)
        store.decrement = key => decrements[decrements.push(decrement(key)) - 1]!
        const log = (error: unknown) => logged.push(error)
        const middleware = rateLimit({
          limit: 3,
          windowMs: HOUR_MS,
          keyGenerator: request => request.headers.user,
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
      expect(Number(responses[3]!.headers.get('retry-after'))).to.be.within(3540, 3601)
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
          .then(zk => new VivariumStore(zk, '/limits/api'))
          .then(hitsOfAda),
      ).to.equal(2)
    })
    const hitsOfAda = async (store: VivariumStore) => {
      rateLimit({ limit: 2, windowMs: HOUR_MS, store })
      return (await store.get('ada'))?.totalHits
    }

    it('takes the limit of each key from its own option, and refuses all at 0', async () => {
      const limit = (key: string) => key.length - 1
      await twoServices({ limit: request => limit(request.headers.user) }, { limit })
      expect(await statuses(3, '/', 'ada')).to.deep.equal([200, 200, 429])
      expect(await statuses(2, '/', 'al')).to.deep.equal([200, 429])
      expect(await statuses(1, '/', 'a')).to.deep.equal([429])
    })

    it('says what to do if the limit is a function of the request', async () => {
      await twoServices({ limit: () => 3 })
      expect(await statuses(1)).to.deep.equal([500])
      expect(String(logged[0])).to.include('Give the store the option limit')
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
        const storage = new VivariumThrottlerStorage(await peer.client(), '/limits', PATIENT)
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
      const zk = await twoServices({ limit: 2, ttl: HOUR_MS })
      const [first, second, third] = [await ask(), await ask(), await ask()]
      expect([first, second].map(({ headers }) => headers.get('x-ratelimit-remaining'))).to.deep.equal(['1', '0'])
      expect(Number(first.headers.get('x-ratelimit-reset'))).to.be.within(3540, 3601)
      expect(third.status).to.equal(429)
      expect(Number(third.headers.get('retry-after'))).to.be.within(3540, 3601)
      expect(await statuses(2, '/strict')).to.deep.equal([200, 429])
      expect(await zk.getChildren('/limits')).to.deep.equal(['default-1-per-3600000ms', 'default-2-per-3600000ms'])
    })

    it('blocks a key in both services for blockDuration', async () => {
      await twoServices({ name: 'a/b', limit: 1, ttl: HOUR_MS, blockDuration: 2 * HOUR_MS, setHeaders: false })
      expect(await statuses(2)).to.deep.equal([200, 429])
      const zk = await peer.client()
      await zk.delete('/limits/a%2Fb-1-per-3600000ms', { recursive: true })
      expect(await statuses(2)).to.deep.equal([429, 429])
      const storage = new VivariumThrottlerStorage(zk, '/limits', PATIENT)
      const hit = () => storage.increment('key', HOUR_MS, 1, 2 * HOUR_MS, 'default')
      const records = [await hit(), await hit(), await hit()]
      expect(records.map(({ timeToBlockExpire }) => Math.round(timeToBlockExpire / 3600))).to.deep.equal([0, 2, 2])
    })
  })
})
