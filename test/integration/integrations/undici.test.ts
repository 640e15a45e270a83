/**
 * `GroupDispatcher` with real HTTP servers as members, and an ensemble on virtual time.
 * It imports only the package's entry points: `npm run suite -- frameworks` also runs it with other undici and Node.js.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import * as undici from 'undici'
import type { Client, ZooKeeperError } from 'vivarium'
import { Bus, Group } from 'vivarium/recipes'
import { type Ensemble, openEnsemble } from 'vivarium/testing'
import { GroupDispatcher, type GroupDispatcherOptions } from 'vivarium/undici'
import { type Credentials, makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'

const PATH = '/services/orders'
type Answer = (request: IncomingMessage, response: ServerResponse) => unknown

describe('GroupDispatcher', () => {
  let ensemble: Ensemble
  let zk: Client
  let servers: Server[]
  let warnings: string[]

  beforeEach(async () => {
    servers = []
    warnings = []
    const logger = loggerWith({ warn: (message: string) => void warnings.push(message) })
    ensemble = await openEnsemble(1, { logger: () => logger })
    zk = await ensemble.client()
  })
  afterEach(async () => {
    await ensemble.close()
    await Promise.all(servers.map(stop))
  })

  const open = (options?: GroupDispatcherOptions) => new GroupDispatcher(zk, PATH, options)
  const spread = () => ensemble.advance(100)

  /** By default it answers with its name and the body of the request. */
  async function serve(name: string, answer?: Answer, tls?: Credentials) {
    const requests: IncomingMessage[] = []
    const listener: Answer = async (request, response) => {
      requests.push(request)
      return answer ? answer(request, response) : response.end(name + (await text(request)))
    }
    // The system could give the port of a dead member to the next server.
    const [port] = await freePorts(1)
    const server = (tls ? createTlsServer(tls, listener) : createServer(listener)).listen(port, '127.0.0.1')
    server.keepAliveTimeout = 600_000
    servers.push(server)
    await once(server, 'listening')
    return { server, requests, port, host: `127.0.0.1:${port}` }
  }

  async function member(name: string, answer?: Answer) {
    const served = await serve(name, answer)
    const membership = await new Group(zk, PATH).join({ name, address: `http://${served.host}` })
    await spread()
    return { ...served, membership }
  }

  async function deadMember(name: string) {
    const dead = await member(name)
    await stop(dead.server)
    return dead
  }

  const callers: Record<string, (orders: GroupDispatcher, body?: string) => Promise<string>> = {
    'its own fetch': async (orders, body = '') => (await orders.fetch('/', { method: 'POST', body })).text(),
    "undici's fetch": async (dispatcher, body = '') =>
      (await undici.fetch('http://orders/', { dispatcher, method: 'POST', body })).text(),
    "undici's request": async (dispatcher, body = '') =>
      (await undici.request('http://orders/', { dispatcher, method: 'POST', body })).body.text(),
    'a composed dispatcher': async (orders, body = '') => {
      const composed = orders.compose(dispatch => (options, handler) => dispatch(options, handler))
      return (await composed.request({ path: '/', method: 'POST', body })).body.text()
    },
  }
  const call = callers['its own fetch']!

  it('calls the handler of a request in its own context, on a connection that another has opened', async () => {
    await member('a')
    const [orders, tenant] = [open({ pool: { connections: 1 } }), new AsyncLocalStorage<string>()]
    const contextAtEnd = () =>
      new Promise((resolve, reject) => {
        const goOn = () => true
        const onComplete = () => resolve(tenant.getStore())
        const handler = { onConnect: goOn, onHeaders: goOn, onData: goOn, onComplete, onError: reject }
        orders.dispatch({ path: '/', method: 'GET' }, handler as object)
      })
    const seen = await Promise.all(['ada', 'bob'].map(name => tenant.run(name, contextAtEnd)))
    tenant.disable()
    expect(seen).to.deep.equal(['ada', 'bob'])
  })

  describe('with the option owner', () => {
    const owner = { bus: '/bus', service: 'rooms', key: ({ path }: { path: string }) => path.slice(1) || undefined }
    const get = async (rooms: GroupDispatcher, key: string) => (await rooms.fetch(`/${key}`)).text()
    const own = async (name: string) => (await Bus.open(zk, '/bus', { name })).serve('rooms', () => undefined)

    it('sends each request to the owner of its key, and one without a key to any member', async () => {
      for (const name of 'abc') await member(name)
      const [a, b] = [await own('a'), await own('b')]
      const rooms = open({ owner })
      await spread()
      const keys = [...'0123456789']
      const owners = () => Promise.all(keys.map(key => get(rooms, key)))
      const expected = keys.map(key => (a.leaseOf(key) ? 'a' : b.leaseOf(key) && 'b'))
      expect(await owners())
        .to.deep.equal(expected)
        .and.include.members(['a', 'b'])
      expect(await times(3, () => get(rooms, ''))).to.equal('a b c')
      await a.close()
      await spread()
      expect(new Set(await owners())).to.deep.equal(new Set('b'))
    })

    it('waits for the next owner if the owner refuses the connection, and tries no other member', async () => {
      await deadMember('a')
      await member('b')
      const a = await own('a')
      const { code, message } = await failureOf(get(open({ owner, waitForMemberMs: 300 }), 'x'))
      expect([code, message.includes("cannot reach the key's owner")]).to.deep.equal(['NO_MEMBER', true])
      const answer = get(open({ owner, waitForMemberMs: 600_000 }), 'x')
      await a.close()
      await own('b')
      expect(await answer).to.equal('b')
    })

    it('refuses an invalid option, and fails a request whose key is no string', async () => {
      for (const change of [{ bus: 'bus' }, { service: 'a/b' }, { key: 'id' }])
        expect(() => open({ owner: { ...owner, ...change } as never })).to.throw('BAD_ARGUMENTS')
      const rooms = open({ owner: { ...owner, key: () => 7 as never } })
      expect((await failureOf(get(rooms, 'x'))).code).to.equal('BAD_ARGUMENTS')
    })
  })

  for (const [caller, call] of Object.entries(callers))
    describe(`called by ${caller}`, () => {
      it('gives each member an equal share', async () => {
        for (const name of 'abc') await member(name)
        const orders = open()
        expect(await times(6, () => call(orders))).to.equal('a a b b c c')
      })

      it('sends the whole request to another member when a connection is refused', async () => {
        await deadMember('a')
        await member('b')
        await deadMember('c')
        const orders = open()
        expect(await times(3, () => call(orders, ':order'))).to.equal('b:order b:order b:order')
      })

      it('does not repeat a request that a member has received', async () => {
        const members = await Promise.all(['a', 'b'].map(name => member(name, request => request.socket.destroy())))
        expect((await failureOf(call(open()))).code).to.be.oneOf(['UND_ERR_SOCKET', 'ECONNRESET'])
        expect(members.flatMap(({ requests }) => requests)).to.have.length(1)
      })

      it('fails with NO_MEMBER when every member refuses', async () => {
        await deadMember('a')
        await deadMember('b')
        const { code, outcome, path, cause } = await failureOf(call(open()))
        expect([code, outcome, path]).to.deep.equal(['NO_MEMBER', 'not-applied', PATH])
        expect(cause).to.include({ code: 'ECONNREFUSED' })
      })
    })

  it('emits the events of its connections', async () => {
    const [alive, dead] = [await member('a'), await deadMember('b')]
    const orders = open()
    const events = new Set<string>()
    orders.on('connect', ({ host }) => events.add(`connect ${host}`))
    orders.on('connectionError', ({ host }) => events.add(`error ${host}`))
    await times(2, () => call(orders))
    expect([...events].sort()).to.deep.equal([`connect ${alive.host}`, `error ${dead.host}`])
    const disconnected = new Promise<URL>(resolve => orders.once('disconnect', resolve))
    alive.server.closeAllConnections()
    expect((await disconnected).host).to.equal(alive.host)
  })

  it('keeps a streamed body and one-time headers for the member that accepts', async () => {
    const { requests } = await member('a')
    await deadMember('b')
    const chunks = () => Readable.from([Buffer.from(':one'), Buffer.from(':two')])
    const byFetch = async (orders: GroupDispatcher) =>
      (await orders.fetch('/', { method: 'PUT', body: Readable.toWeb(chunks()), duplex: 'half' })).text()
    const byRequest = async (orders: GroupDispatcher) => {
      const headers = new Map([['x-order', '7']]).entries()
      return (await orders.request({ path: '/', method: 'PUT', body: chunks(), headers })).body.text()
    }
    // One of two requests of a new dispatcher begins with the dead member.
    for (const send of [byFetch, byRequest]) {
      const orders = open()
      expect(await times(2, () => send(orders))).to.equal('a:one:two a:one:two')
    }
    expect(requests.slice(2).map(({ headers }) => headers['x-order'])).to.deep.equal(['7', '7'])
  })

  it('moves all requests that wait for the one connection to a dead member', async () => {
    await member('a')
    await deadMember('b')
    const orders = open({ pool: { connections: 1 } })
    expect((await Promise.all(Array.from({ length: 20 }, () => call(orders)))).join('')).to.equal('a'.repeat(20))
  })

  it('passes on an error status, and a mistake in the request, without a second attempt', async () => {
    const members = await Promise.all(['a', 'b'].map(name => member(name, (_, out) => out.writeHead(503).end())))
    const orders = open()
    expect((await orders.fetch('/')).status).to.equal(503)
    expect((await failureOf(orders.request({ path: 'no slash', method: 'GET' }))).code).to.equal('UND_ERR_INVALID_ARG')
    expect(members.flatMap(({ requests }) => requests)).to.have.length(1)
  })

  it("gives a request that undici's retry repeats to the next member", async () => {
    await member('a', (_, response) => response.writeHead(503).end())
    await member('b')
    const dispatcher = open().compose(undici.interceptors.retry({ minTimeout: 1 }))
    const get = async () => (await undici.request('http://orders/', { dispatcher })).body.text()
    expect(await times(2, get)).to.equal('b b')
  })

  it('keeps its members while the ensemble has no quorum, also after its session has expired', async () => {
    await using three = await openEnsemble(3)
    const client = await three.client(1, { onExpiry: 'renew' })
    await new Group(client, PATH).join({ address: (await serve('a')).host })
    const orders = new GroupDispatcher(client, PATH)
    expect(await call(orders)).to.equal('a')
    for (const id of [2, 3]) three.kill(id)
    await three.advance(60_000)
    expect(await call(orders)).to.equal('a')
  })

  it('avoids a member for 5 s after its connection has failed, unless no other is left', async () => {
    const a = await member('a')
    const b = await deadMember('b')
    const orders = open()
    const revive = () => once(b.server.listen(b.port, '127.0.0.1'), 'listening')
    expect(await times(2, () => call(orders))).to.equal('a a')
    await revive()
    expect(await times(2, () => call(orders))).to.equal('a a')
    await a.membership.update({ health: 'down' })
    await spread()
    expect(await call(orders)).to.equal('b')
    await a.membership.update({ health: 'up' })
    await ensemble.advance(5000)
    expect(await times(2, () => call(orders))).to.equal('a b')
  })

  it('follows members that join, go down, come up and leave', async () => {
    const a = await member('a')
    const orders = open()
    const shares = () => spread().then(() => times(2, () => call(orders)))
    expect(await shares()).to.equal('a a')
    const b = await member('b')
    expect(await shares()).to.equal('a b')
    await a.membership.update({ health: 'down' })
    expect(await shares()).to.equal('b b')
    await a.membership.update({ health: 'up' })
    await b.membership.leave()
    expect(await shares()).to.equal('a a')
  })

  it('lets a departed member finish its request, and then closes the connection', async () => {
    const { server, membership } = await member('a', () => {})
    const answer = call(open())
    const [{ socket }, response] = (await once(server, 'request')) as [{ socket: Socket }, ServerResponse]
    const closed = once(socket, 'close')
    await membership.leave()
    await spread()
    response.end('late')
    expect(await answer).to.equal('late')
    await closed
  })

  it('waits for the first member', async () => {
    const { host } = await serve('a')
    const orders = open()
    ensemble.clock.schedule(4000, () => void new Group(zk, PATH).join({ address: host }))
    expect(await call(orders)).to.equal('a')
  })

  it('fails with NO_MEMBER after waitForMemberMs, and at once for an aborted request', async () => {
    const orders = open({ waitForMemberMs: 300 })
    const began = ensemble.clock.now()
    const signal = AbortSignal.abort(new Error('given up'))
    expect((await failureOf(orders.request({ path: '/', method: 'GET', signal }))).message).to.equal('given up')
    expect((await failureOf(call(orders))).message).to.equal(
      `NO_MEMBER: the group ${PATH} has no healthy member with an address after 300 ms (waitForMemberMs)`,
    )
    expect(ensemble.clock.now()).to.be.within(began + 300, began + 400)
  })

  it('warns once of each member without a usable address', async () => {
    const orders = open()
    const addresses = [undefined, 'redis://127.0.0.1:1', 'http://127.0.0.1:1/api', 'http://me:secret@127.0.0.1:1']
    for (const [index, address] of addresses.entries()) await new Group(zk, PATH).join({ name: `${index}`, address })
    await member('a')
    expect(await times(5, () => call(orders))).to.equal('a a a a a')
    expect(warnings.filter(line => line.includes('gets no requests'))).to.have.length(addresses.length)
  })

  it('uses only members with a valid certificate for an https origin', async () => {
    const authority = makeAuthority()
    const names = ['ip:127.0.0.1']
    const plain = await member('plain')
    for (const [name, issuer] of Object.entries({ trusted: authority, unknown: makeAuthority('other') })) {
      const { host } = await serve(name, undefined, issuer.issue({ names }))
      await new Group(zk, PATH).join({ name, address: host })
    }
    const orders = open({ origin: 'https://orders', pool: { connect: { ca: authority.cert } } })
    expect(await times(3, () => call(orders))).to.equal('trusted trusted trusted')
    expect(plain.requests).to.deep.equal([])
  })

  it('follows a redirect to another origin, and one within the group', async () => {
    const { host } = await serve('elsewhere')
    await member('a', ({ url }, response) =>
      response.writeHead(302, { location: url === '/' ? '/second' : `http://${host}/` }).end(),
    )
    expect(await (await open().fetch('/')).text()).to.equal('elsewhere')
  })

  it('serves plain fetch as the global dispatcher, beside that of another group', async () => {
    await member('a')
    await new Group(zk, '/services/stock').join({ address: (await serve('stock')).host })
    const { host } = await serve('elsewhere')
    const former = undici.getGlobalDispatcher()
    try {
      for (const path of [PATH, '/services/stock']) undici.setGlobalDispatcher(new GroupDispatcher(zk, path))
      const answers = ['orders', 'stock', host].map(async name => (await fetch(`http://${name}/`)).text())
      expect(await Promise.all(answers)).to.deep.equal(['a', 'stock', 'elsewhere'])
    } finally {
      undici.setGlobalDispatcher(former)
    }
  })

  it('awaits the requests in flight at close, and refuses later ones', async () => {
    const { server } = await member('a', () => {})
    const orders = open()
    const answer = call(orders)
    const [, response] = await once(server, 'request')
    let isClosed = false
    const closed = orders
      .compose(dispatch => (options, handler) => dispatch(options, handler))
      .close()
      .then(() => (isClosed = true))
    expect((await failureOf(call(orders))).code).to.equal('CLOSED')
    expect(isClosed).to.equal(false)
    response.end('late')
    expect(await answer).to.equal('late')
    await closed
  })

  it('fails the requests in flight at destroy', async () => {
    const { server } = await member('a', () => {})
    const orders = open()
    const failure = failureOf(call(orders))
    await once(server, 'request')
    await orders.destroy()
    expect((await failure).code).to.equal('CLOSED')
  })

  it('closes with its client', async () => {
    const { requests } = await member('a')
    const orders = open()
    await call(orders)
    const closed = once(requests[0]!.socket, 'close')
    await zk.close()
    await closed
    expect((await failureOf(call(orders))).code).to.equal('CLOSED')
  })

  it('refuses bad arguments', () => {
    const bad = (options: object) => () => open(options)
    expect(bad({ origin: 'http://orders/api' })).to.throw('BAD_ARGUMENTS: GroupDispatcher: origin must be')
    expect(bad({ waitForMemberMs: -1 })).to.throw('waitForMemberMs must be')
    expect(bad({ timeout: 1 })).to.throw('timeout is not an option')
    expect(bad({ pool: { connections: -1 } })).to.throw('BAD_ARGUMENTS: GroupDispatcher: pool: invalid connections')
    expect(() => new GroupDispatcher(zk, '/services/all orders')).to.throw('set origin')
    expect(() => new GroupDispatcher({} as Client, PATH)).to.throw('needs a client')
  })
})

function stop(server: Server): Promise<unknown> {
  const closed = new Promise(resolve => server.close(resolve))
  server.closeAllConnections()
  return closed
}

/** The sorted answers of calls that follow each other. */
async function times(count: number, call: () => Promise<string>): Promise<string> {
  const answers: string[] = []
  while (answers.length < count) answers.push(await call())
  return answers.sort().join(' ')
}

/** Unwraps the TypeError of `fetch`. */
function failureOf(call: Promise<unknown>): Promise<ZooKeeperError> {
  return call.then(
    () => expect.fail('the call has succeeded'),
    error => (error instanceof TypeError ? error.cause : error),
  )
}
