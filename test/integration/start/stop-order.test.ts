/** Each way to stop a started client has the same order: work and requests, then recipes, then the session. */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { NestFactory } from '@nestjs/core'
import { expect } from 'chai'
import Fastify from 'fastify'
import { type StartedClient, start } from '../../../lib/index.ts'
import { fastifyVivarium } from '../../../lib/integrations/fastify/index.ts'
import { VivariumModule } from '../../../lib/integrations/nestjs/index.ts'
import { Bus, untilShutdown } from '../../../lib/recipes/index.ts'

/** No test passes by a limit. */
const HOUR = { timeout: 3_600_000 }

describe('the order of a stop', function () {
  this.timeout(20_000)
  const env = { VIVARIUM_LOG_LEVEL: 'error' }
  let others: readonly unknown[]
  beforeEach(() => {
    others = process.listeners('SIGTERM')
  })

  /** Resolves with a request to the only owner of a key. Saving its state needs the session. */
  async function serveKey(zk: StartedClient, events: string[]): Promise<() => Promise<string>> {
    const bus = await Bus.open(zk, '/bus')
    const service = await bus.serve('rooms', () => 'answer', {
      onRelease: async (lease): Promise<unknown> =>
        lease === held && events.push(await zk.create('/saved').then(() => 'saved')),
    })
    const ask = () => bus.request('rooms', 'a', 'question', { timeout: 4000 })
    await ask()
    const held = service.leaseOf('a')
    zk.state$.subscribe(state => state === 'closed' && events.push('session'))
    return ask
  }

  const ways: Record<string, (zk: StartedClient) => unknown> = {
    'a signal': () => process.listeners('SIGTERM').find(each => !others.includes(each))!('SIGTERM'),
    'close()': zk => zk.close(),
    'leave()': zk => zk.leave(),
    disposal: zk => zk[Symbol.asyncDispose](),
    'close() in other work': zk => untilShutdown(zk, () => zk.close(HOUR), HOUR),
  }
  for (const [way, stop] of Object.entries(ways))
    it(`is work, onRelease and session at ${way}`, async () => {
      await using zk = await start({ env })
      const events: string[] = []
      const ask = await serveKey(zk, events)
      const work = async (signal: AbortSignal) => {
        await once(signal, 'abort')
        for (let n = 0; n < 100; n++) await zk.set('/last', n, { upsert: true })
        events.push(await ask())
      }
      await Promise.all([untilShutdown(zk, work, HOUR), stop(zk)])
      expect(events).to.deep.equal(['answer', 'saved', 'session'])
    })

  it('closes at the limit of work that waits for close() indirectly', async () => {
    const zk = await start({ env })
    await untilShutdown(zk, () => new Promise(resolve => void zk.close().then(() => resolve(0))), { timeout: 10 })
    expect(zk.peer!.status.state).to.equal('closed')
  })

  it('answers the request of a server that closes outside untilShutdown', async () => {
    await using zk = await start({ env, stopOnSignal: true })
    const ask = await serveKey(zk, [])
    const server = createServer(async (_, response) => {
      void zk.close()
      await zk.create('/order').catch(String)
      response.end(await ask().catch(String))
    })
    await once(server.listen({ host: '127.0.0.1', port: 0, signal: zk.signal }), 'listening')
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    expect(await response.text()).to.equal('answer')
  })

  it('is the same under NestJS, where onRelease precedes the last hooks', async () => {
    const events: string[] = []
    const providers = [{ provide: 'database', useValue: { onApplicationShutdown: () => events.push('hook') } }]
    const root = { module: class Shop {}, imports: [VivariumModule.forRoot({ env })], providers }
    const app = await NestFactory.create(root, { logger: false })
    const zk = await start({ env })
    const ask = await serveKey(zk, events)
    let closed: Promise<unknown> | undefined
    app.use(async (_: unknown, response: ServerResponse) => {
      closed = app.close()
      while (app.getHttpServer().listening) await zk.set('/order', 1, { upsert: true })
      events.push(await ask().catch(String))
      response.end()
    })
    await app.listen(0, '127.0.0.1')
    await (await fetch(await app.getUrl())).text()
    await closed
    expect(events).to.deep.equal(['answer', 'saved', 'hook', 'session'])
  })

  it('is the same under Fastify, also if a hook calls close()', async () => {
    const [app, events] = [Fastify(), [] as string[]]
    await app.register(fastifyVivarium, { env, closeTimeoutMs: HOUR.timeout })
    const ask = await serveKey(app.zk, events)
    let closed: Promise<unknown> | undefined
    app.addHook('onClose', () => app.zk.close())
    app.get('/', async () => {
      closed = app.close()
      await once(app.zk.signal, 'abort')
      await app.zk.create('/order')
      return events.push(await ask())
    })
    await (await fetch(await app.listen({ host: '127.0.0.1', port: 0 }))).text()
    await closed
    expect(events).to.deep.equal(['answer', 'saved', 'session'])
  })
})
