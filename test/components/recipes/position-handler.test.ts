/** `GroupDispatcher` and `positionHandler` with real HTTP servers, and an ensemble on virtual time. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import express from 'express'
import fastify from 'fastify'
import { GroupDispatcher } from '../../../lib/integrations/undici/index.ts'
import { positionHandler } from '../../../lib/monitoring/index.ts'
import { Group } from '../../../lib/recipes/index.ts'
import { LaggingBench } from '../../simulation/messages/lagging-bench.ts'

const HEADER = 'vivarium-position'

describe('positionHandler', () => {
  const bench = new LaggingBench('in process')
  const hasToken = () => `${bench.behind.tokens.has('a')}`
  let server: Server
  let orders: GroupDispatcher

  afterEach(async () => {
    await orders.close()
    server.closeAllConnections()
    server.close()
  })

  async function serve(listener: RequestListener): Promise<string> {
    server = createServer(listener).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    await new Group(bench.behind.zk, '/orders').join({ address })
    orders = new GroupDispatcher(bench.ahead.zk, '/orders')
    await bench.lag()
    return `http://${address}`
  }

  /** Lets virtual time pass once the server has the request. */
  async function ask(meanwhile: () => Promise<unknown>): Promise<string> {
    const [response] = await Promise.all([orders.fetch('/'), once(server, 'request').then(meanwhile)])
    return response.text()
  }

  const listeners: Record<string, () => Promise<RequestListener>> = {
    'node:http': async () => {
      const [caughtUp, context] = [positionHandler(bench.behind.zk), new AsyncLocalStorage<typeof hasToken>()]
      return (request, response) =>
        context.run(hasToken, caughtUp, request, response, () => response.end(context.getStore()!()))
    },
    express: async () =>
      express()
        .use(positionHandler(bench.behind.zk))
        .get('/', (_, response) => void response.end(hasToken())),
    fastify: async () => {
      const app = fastify().addHook('onRequest', positionHandler(bench.behind.zk)).get('/', hasToken)
      await app.ready()
      return (request, response) => app.routing(request, response)
    },
  }

  for (const [name, listener] of Object.entries(listeners))
    it(`C33: lets a route of ${name} see the writes of the caller`, async () => {
      await serve(await listener())
      bench.ensemble.clock.schedule(500, () => bench.ensemble.heal())
      expect(await ask(() => bench.ensemble.advance(600))).to.equal('true')
    })

  it('C33: lets a request pass after a second, and one without the header at once', async () => {
    const url = await serve(await listeners['node:http']!())
    expect(await (await fetch(url)).text()).to.equal('false')
    expect(await ask(() => bench.ensemble.advance(1050))).to.equal('false')
  })

  it('answers a malformed header with 400', async () => {
    const response = await fetch(await serve(await listeners['node:http']!()), { headers: { [HEADER]: '0x1, 0x2' } })
    expect([response.status, ((await response.json()) as { code: string }).code]).to.deep.equal([400, 'BAD_ARGUMENTS'])
  })

  it('gets one position from a dispatcher, whatever the form of the other headers', async () => {
    await serve(({ headers }, response) => response.end(`${headers[HEADER]} ${headers['x-a']}`))
    const given = { 'Vivarium-Position': '0xffff00000000', 'x-a': ['1', '2'] }
    for (const headers of [given, Object.entries(given).flat() as string[], new Map(Object.entries(given))]) {
      const { body } = await orders.request({ path: '/', method: 'GET', headers })
      expect(await body.text()).to.equal(`${bench.ahead.zk.position()} 1, 2`)
    }
  })
})
