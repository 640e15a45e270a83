/** The plugin in a real Fastify. `npm run suite -- frameworks` has signals, and three instances. */
import { Agent, get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import Fastify, { type FastifyInstance, type FastifyServerOptions } from 'fastify'
import { raw } from 'vivarium'
import { type FastifyVivariumOptions, fastifyVivarium } from 'vivarium/fastify'
import { untilShutdown } from 'vivarium/recipes'
import { freePorts } from '../../support/free-ports.ts'
import { aborted } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'

const token = 'a-token-of-the-tests'
const authorization = `Bearer ${token}`

describe('fastifyVivarium', () => {
  let apps: FastifyInstance[]
  beforeEach(() => {
    apps = []
  })
  afterEach(() => Promise.all(apps.map(app => app.close())))

  async function open(options: FastifyVivariumOptions = {}, server: FastifyServerOptions = {}) {
    const app = Fastify(server)
    apps.push(app)
    await app.register(fastifyVivarium, { env: {}, ...options })
    return { app, listen: () => app.listen({ port: 0, host: '127.0.0.1' }) }
  }
  const statusOf = async (app: FastifyInstance, url: string) => (await app.inject(url)).statusCode

  it('gives routes and other plugins the client', async () => {
    const { app } = await open()
    await app.zk.create('/motto', { text: 'hello' })
    await app.register(async scope => scope.get('/motto', async ({ server }) => (await server.zk.get('/motto')).value))
    expect((await app.inject('/motto')).json()).to.deep.equal({ text: 'hello' })
    expect(app.hasPlugin('vivarium')).to.equal(true)
  })

  it('has only the probes by default, without their reasons', async () => {
    const { app } = await open()
    for (const url of ['/livez', '/readyz', '/startupz']) expect((await app.inject(url)).body).to.equal('{"ok":true}')
    expect([await statusOf(app, '/metrics'), await statusOf(app, '/admin/')]).to.deep.equal([404, 404])
  })

  it("passes the answer of a probe through the hooks, also if it waits for the peer's thread", async function () {
    // The thread compiles the sources.
    this.timeout(15_000)
    const { app } = await open({ peer: { thread: true }, wait: true }, { pluginTimeout: 0 })
    app.addHook('onSend', async (_request, reply) => void reply.header('x-hook', 'ran'))
    const { body, headers } = await app.inject('/livez')
    expect([body, headers['x-hook']]).to.deep.equal(['{"ok":true}', 'ran'])
  })

  it('puts its routes where the options say', async () => {
    const metrics = { path: '/prometheus', labels: { service: 'shop' } }
    const { app } = await open({ prefix: '/internal', probes: false, metrics })
    expect((await app.inject('/internal/prometheus')).body).to.include('service="shop"')
    expect(await statusOf(app, '/internal/readyz')).to.equal(404)
  })

  it('answers a probe at every URL that the router takes for it', async () => {
    const routerOptions = { ignoreTrailingSlash: true, caseSensitive: false }
    const { app } = await open({}, Fastify().version.startsWith('4.') ? routerOptions : { routerOptions })
    expect([await statusOf(app, '/readyz/'), await statusOf(app, '/LiveZ')]).to.deep.equal([200, 200])
  })

  it("takes Fastify's options for the log of its routes", async () => {
    const lines: string[] = []
    const logger = { level: 'info', stream: { write: (line: string) => void lines.push(line) } }
    const requests = () => lines.flatMap(line => JSON.parse(line).req ?? [])
    await (await open({}, { logger })).app.inject('/livez')
    expect(requests()).to.deep.equal([])
    await (await open({ logLevel: 'info', logSerializers: { req: () => 'probe' } }, { logger })).app.inject('/livez')
    expect(requests()).to.deep.equal(['probe'])
  })

  it('starts without a quorum, and says why it is not ready', async () => {
    const ports = await freePorts(3)
    const env = {
      VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
      VIVARIUM_PEER_PORT: `${ports[0]}`,
      VIVARIUM_SECRET: 'a secret of more than thirty-two characters',
      VIVARIUM_DATA_DIR: ':memory:',
      VIVARIUM_LOG_LEVEL: 'error',
      // A thread would compile the sources within the time that Fastify gives a plugin.
      VIVARIUM_THREAD: '0',
    }
    const { app } = await open({ env, probes: { details: true }, metrics: true })
    const ready = await app.inject('/readyz')
    expect([ready.statusCode, ready.json().reasons.length > 0]).to.deep.equal([503, true])
    expect([await statusOf(app, '/livez'), await statusOf(app, '/metrics')]).to.deep.equal([200, 200])
  })

  it("serves the admin page, with values past Fastify's body limit", async () => {
    const { app, listen } = await open({ admin: { token } }, { bodyLimit: 100 })
    app.post('/echo', async ({ body }) => body)
    const origin = await listen()
    expect(await (await fetch(`${origin}/admin`)).text()).to.include('main.js')
    const create = (headers: object) =>
      fetch(`${origin}/admin/-/api/create?path=/large`, {
        method: 'POST',
        headers: { origin, ...headers },
        body: Buffer.alloc(900_000).toString('base64'),
      })
    expect((await create({ authorization })).status).to.equal(200)
    expect((await app.zk.withCodec(raw).get('/large')).value).to.have.length(900_000)
    expect((await fetch(`${origin}/admin/-/api/live`)).status).to.equal(401)
    expect((await app.inject({ method: 'POST', url: '/echo', payload: { a: 1 } })).json()).to.deep.equal({ a: 1 })
  })

  it('closes while the admin page has a live stream', async () => {
    // The second application keeps the client running, whose end would also end the stream.
    await open()
    const { app, listen } = await open({ admin: { token } })
    const stream = await fetch(`${await listen()}/admin/-/api/live`, { headers: { authorization } })
    expect(stream.headers.get('content-type')).to.include('text/event-stream')
    await app.close()
    await stream.text()
  })

  it('keeps the client for the last request, the hooks and the jobs, and then closes the peer', async () => {
    const { app, listen } = await open()
    const { zk } = app
    const written: string[] = []
    const write = async (path: string) => written.push(await zk.create(path, 1))
    const [arrived, hooked] = [new AbortController(), new AbortController()]
    app.get('/slow', async () => {
      arrived.abort()
      await aborted(zk.signal)
      return write('/request')
    })
    app.addHook('onClose', () => write('/hook').then(() => hooked.abort()))
    const job = untilShutdown(zk, async () => {
      await aborted(hooked.signal)
      await zk.sync('/')
      await write('/job')
    })
    // It keeps its connection open, as a load balancer does.
    const agent = new Agent({ keepAlive: true })
    const url = `${await listen()}/slow`
    const answer = new Promise<IncomingMessage>(resolve => get(url, { agent }, resolve)).then(text)
    await aborted(arrived.signal)
    await app.close()
    expect(written).to.deep.equal(['/request', '/hook', '/job'])
    expect([await answer, zk.peer?.status.state]).to.deep.equal(['1', 'closed'])
    await job
  })

  it('closes the client after closeTimeoutMs, although a request hangs', async () => {
    const { app, listen } = await open({ closeTimeoutMs: 0 })
    const closing = new AbortController()
    app.get('/hangs', async () => {
      closing.abort(app.close())
      await new Promise(resolve => app.zk.state$.subscribe({ complete: () => resolve(undefined) }))
      return 'the client is closed'
    })
    expect(await (await fetch(`${await listen()}/hangs`)).text()).to.equal('the client is closed')
    await closing.signal.reason
  })

  it('shares the client between applications, until the last one closes', async () => {
    const [{ app: first }, { app: second }] = [await open(), await open()]
    await first.zk.create('/shared', 1)
    await first.close()
    expect((await second.zk.get('/shared')).value).to.equal(1)
    await second.close()
    await refused(second.zk.get('/shared'), 'CLOSED')
  })

  it('listens for signals only with stopOnSignal, and then closes the application with the client', async () => {
    const before = process.listenerCount('SIGTERM')
    await open()
    expect(process.listenerCount('SIGTERM')).to.equal(before)
    const { app } = await open({ stopOnSignal: true })
    expect(process.listenerCount('SIGTERM')).to.equal(before + 1)
    const closed = new Promise(resolve => app.addHook('onClose', async () => resolve(undefined)))
    await app.ready()
    await app.zk.close()
    await closed
  })

  it("writes to Fastify's logger", async () => {
    const lines: string[] = []
    const logger = { level: 'warn', stream: { write: (line: string) => void lines.push(line) } }
    await open({ env: { VIVARIUM_JION: 'x' } }, { logger })
    expect(lines.map(line => JSON.parse(line).msg).join()).to.include('VIVARIUM_JION is unknown')
  })

  for (const [options, message] of [
    [{ admin: {} }, 'admin must be false, or an object with a token'],
    [{ admin: { token: 'short' } }, 'token must be'],
    [{ metrics: { path: 'metrics' } }, 'metrics must have a path'],
    [{ probes: 'yes' }, 'probes must be true, false or an object'],
    [{ closeTimeoutMs: -1 }, 'closeTimeoutMs must be'],
    [{ metric: true }, 'metric is not an option'],
  ] as const)
    it(`refuses ${JSON.stringify(options)}, and leaves no peer running`, async () => {
      const app = Fastify()
      const registered = app.register(fastifyVivarium, { env: {}, ...options } as FastifyVivariumOptions)
      expect((await refused(registered, 'BAD_OPTIONS')).message).to.include(message)
      const started = app.hasDecorator('zk') ? app.zk : undefined
      expect(started?.peer?.status.state ?? 'closed').to.equal('closed')
    })
})
