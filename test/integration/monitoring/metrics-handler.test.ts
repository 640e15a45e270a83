import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createRequire } from 'node:module'
import { expect } from 'chai'
import fastify from 'fastify'
import { Peer } from '../../../lib/index.ts'
import { metricsHandler } from '../../../lib/monitoring/index.ts'
import { freePorts } from '../../support/free-ports.ts'

const express = createRequire(import.meta.url)('express')

describe('metricsHandler', () => {
  let peer: Peer
  let port: number
  let payloads: unknown[]
  let stop: () => Promise<unknown>
  const scrape = (method = 'GET') => fetch(`http://127.0.0.1:${port}/metrics`, { method })
  const listen = async (listener: RequestListener): Promise<void> => {
    const server = createServer(listener).listen(port, '127.0.0.1')
    stop = () => once(server.close(), 'close', void server.closeAllConnections())
    await once(server, 'listening')
  }
  const frameworks = {
    'node:http': () => listen(metricsHandler(peer)),
    express: () => listen(express().get('/metrics', metricsHandler(peer))),
    async fastify() {
      const app = fastify({ forceCloseConnections: true })
      // With such a hook the reply leaves after `send` has returned.
      app.addHook('onSend', (_request, _reply, payload) => new Promise(resolve => setImmediate(resolve, payload)))
      app.addHook('onSend', async (_request, _reply, payload) => void payloads.push(payload))
      app.get('/metrics', metricsHandler(peer))
      stop = () => app.close()
      await app.listen({ port, host: '127.0.0.1' })
    },
  }

  beforeEach(async () => {
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await peer.serving()
    port = (await freePorts(1))[0]!
    stop = async () => {}
    payloads = []
  })
  afterEach(() => Promise.all([stop(), peer.close()]))

  for (const [name, mount] of Object.entries(frameworks))
    it(`answers in ${name}, also after the peer has closed`, async () => {
      await mount()
      const answer = await scrape()
      expect(answer.headers.get('content-type')).to.equal('text/plain; version=0.0.4; charset=utf-8')
      expect(await answer.text()).to.include('\nvivarium_role{role="leading"} 1\n')
      expect((await scrape('HEAD')).status).to.equal(200)
      await peer.close()
      expect(await (await scrape()).text()).to.include('\nvivarium_health_cause{cause="not-running"} 1\n')
      expect(payloads, 'empty replies that fastify sent by itself').not.to.include(undefined)
    })

  it('refuses other methods', async () => {
    await listen(metricsHandler(peer))
    const { status, headers } = await scrape('POST')
    expect([status, headers.get('allow')]).to.deep.equal([405, 'GET, HEAD'])
  })

  it('answers 500 if there are no metrics', async () => {
    await listen(metricsHandler({ metrics: () => Promise.reject(new Error('a bug')) } as never))
    expect((await scrape()).status).to.equal(500)
  })

  it('leaves a response alone that the application has sent meanwhile', async () => {
    let handled: Promise<void> | undefined
    await listen((request, response) => {
      handled = metricsHandler(peer)(request, response)
      response.writeHead(503).end()
    })
    expect((await scrape()).status).to.equal(503)
    await handled
  })

  it("adds labels as text, and writes ZooKeeper's names without a prefix", async () => {
    await listen(metricsHandler(peer, { zookeeperPrefix: '', labels: { zone: 'a"} 1\nforged\\' } }))
    expect(await (await scrape()).text()).to.include('\nquorum_size{zone="a\\"} 1\\nforged\\\\"} 1\n')
  })

  it('refuses bad input at once', () => {
    expect(() => metricsHandler(Promise.resolve(peer) as never)).to.throw('BAD_ARGUMENTS')
    const many = Object.fromEntries(Array.from({ length: 17 }, (_, at) => [`a${at}`, '']))
    const labels = [{ 'a b': '' }, { __name__: '' }, { le: '' }, { a: 1 }, { a: 'x'.repeat(1025) }, [], null, many]
    const bad = [null, { format: 'data' }, { zookeeperPrefix: '1' }, ...labels.map(each => ({ labels: each }))]
    for (const options of bad)
      expect(() => metricsHandler(peer, options as never), JSON.stringify(options)).to.throw('BAD_OPTIONS')
  })
})
