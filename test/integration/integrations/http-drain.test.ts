/** A server that closes with `zk.signal`, and a proxy's keep-alive connections to it. */
import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { type StartedClient, start } from '../../../lib/index.ts'
import { untilShutdown } from '../../../lib/recipes/index.ts'

const REQUEST = 'GET / HTTP/1.1\r\nHost: shop\r\n\r\n'

describe('an HTTP server under untilShutdown', () => {
  let zk: StartedClient
  let server: Server
  let stopped: Promise<unknown>
  let terminate: () => void

  beforeEach(async () => {
    zk = await start({ env: {} })
    // Only the drain can end a connection.
    server = createServer({ keepAliveTimeout: 3_600_000 })
    const others = process.listeners('SIGTERM')
    const serve = (signal: AbortSignal) => once(server.listen({ host: '127.0.0.1', port: 0, signal }), 'close')
    stopped = untilShutdown(zk, serve, { timeout: 3_600_000 })
    const own = process.listeners('SIGTERM').find(each => !others.includes(each))!
    terminate = () => own('SIGTERM')
    await once(server, 'listening')
  })
  afterEach(async () => {
    server.closeAllConnections()
    await zk.close()
  })

  const nextResponse = async (): Promise<ServerResponse> => (await once(server, 'request'))[1]
  /** A connection with a request in flight. */
  const call = async () => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    socket.write(REQUEST)
    return { socket, response: await nextResponse() }
  }
  const connectionHeaders = (received: string) => received.match(/(?<=^Connection: )[\w-]+/gm)

  it('ends a busy connection with its current response, which still has the client', async () => {
    const { socket, response } = await call()
    terminate()
    await zk.create('/order', 1)
    response.end()
    expect(connectionHeaders(await text(socket))).to.deep.equal(['close'])
    await stopped
    expect(zk.peer!.status.state).to.equal('closed')
  })

  it('answers a request that is in transit on an idle connection', async () => {
    const { socket, response } = await call()
    await once(response.end(), 'close')
    socket.write(REQUEST)
    terminate()
    void nextResponse().then(second => second.end())
    expect(connectionHeaders(await text(socket))).to.deep.equal(['keep-alive', 'close'])
  })

  it('closes an idle connection, and one whose response had begun', async () => {
    const [idle, streaming] = [await call(), await call()]
    await once(idle.response.end(), 'close')
    streaming.response.write('first')
    terminate()
    streaming.response.end('last')
    const [, received] = await Promise.all([text(idle.socket), text(streaming.socket), stopped])
    expect(received).to.include('last')
    expect(Object.hasOwn(server, 'closeIdleConnections')).to.equal(false)
  })

  it('sends all of a large response to a slow reader', async () => {
    const { socket, response } = await call()
    response.end(Buffer.alloc(32_000_000, 'x'))
    terminate()
    expect((await text(socket)).length).to.be.above(32_000_000)
  })

  it('leaves a server alone that the application keeps open', async () => {
    const probes = createServer((_, response) => response.end())
    await once(probes.listen(0, '127.0.0.1'), 'listening')
    const ask = async () => (await fetch(`http://127.0.0.1:${(probes.address() as AddressInfo).port}`)).headers
    try {
      const { response } = await call()
      terminate()
      expect((await ask()).get('connection')).to.equal('keep-alive')
      response.end()
      await stopped
      expect(Object.hasOwn(probes, 'closeIdleConnections')).to.equal(false)
    } finally {
      probes.close()
    }
  })
})
