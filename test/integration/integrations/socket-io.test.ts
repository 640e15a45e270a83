/** Three servers of Socket.IO with a real client each. Their adapters share one peer, and talk over TCP. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { deserialize, serialize } from 'node:v8'
import { expect } from 'chai'
import { NEVER } from 'rxjs'
import { Server, type ServerOptions, type Socket } from 'socket.io'
import { type Socket as ClientSocket, io } from 'socket.io-client'
import { Peer, start } from '../../../lib/index.ts'
import { type AdapterOptions, createAdapter, type VivariumAdapter } from '../../../lib/integrations/socket.io/index.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { eventually } from '../../support/until.ts'

interface Instance {
  readonly server: Server
  readonly socket: Socket
  readonly client: ClientSocket
  /** The events that the client got, with their arguments. */
  readonly heard: unknown[][]
}

describe('vivarium/socket.io', function () {
  this.timeout(60_000)
  let peer: Peer
  let warnings: string[]
  let instances: Instance[]
  let [a, b, c] = [] as unknown as [Instance, Instance, Instance]

  const open = async (options?: AdapterOptions, serverOptions?: Partial<ServerOptions>): Promise<void> => {
    while (instances.length < 3) {
      const http = createServer().listen(0, '127.0.0.1')
      await once(http, 'listening')
      const adapter = await createAdapter(await peer.client(), '/socket.io', options)
      const server = new Server(http, { adapter, ...serverOptions })
      const client = io(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] })
      const heard: unknown[][] = []
      client.onAny((...event) => heard.push(event))
      instances.push({ server, client, heard, socket: await new Promise(resolve => server.on('connection', resolve)) })
    }
    ;[a, b, c] = instances as [Instance, Instance, Instance]
    await allCount(3)
  }
  const allCount = (count: number, namespace = '/', among = instances) =>
    eventually(
      async () => {
        for (const { server } of among) expect(await server.of(namespace).adapter.serverCount()).to.equal(count)
      },
      30_000,
      5,
    )
  /** What each client has heard of the server `a`. Its events keep their order, so none follows the last one. */
  const heardOfA = async (): Promise<unknown[][][]> => {
    const ends = instances.map(({ client }) => new Promise(resolve => client.once('end', resolve)))
    a.server.emit('end')
    await Promise.all(ends)
    return instances.map(({ heard }) => heard.splice(0).slice(0, -1))
  }
  const namesOfA = async () => (await heardOfA()).map(events => events.map(([name]) => name).join(' '))

  beforeEach(async () => {
    ;[warnings, instances] = [[], []]
    const ignore = () => undefined
    const warn = (...parts: unknown[]) => void warnings.push(JSON.stringify(parts))
    peer = await Peer.open({
      id: 1,
      dataDir: ':memory:',
      clock: steadyClock,
      logger: { debug: ignore, info: ignore, warn, error: warn },
    })
  })
  afterEach(async () => {
    for (const { client } of instances) client.close()
    await Promise.all(instances.map(({ server }) => server.close()))
    await peer.close()
  })

  it('sends each event once to the clients that it names', async () => {
    await open()
    await Promise.all([b.socket.join(['red', 'blue']), c.socket.join('blue')])
    a.server.emit('all')
    a.server.to('red').to('blue').emit('either')
    a.server.to('blue').except('red').emit('only-blue')
    a.server.to(b.socket.id).emit('one')
    a.server.local.emit('local')
    a.socket.broadcast.emit('others')
    expect(await namesOfA()).to.deep.equal(['all local', 'all either one others', 'all either only-blue others'])
  })

  it('gives all clients the same arguments, also with connectionStateRecovery', async () => {
    await open({}, { connectionStateRecovery: {} })
    const bytes = Buffer.from([0, 1, 255])
    const forged = ['\0', '\u00000,1', '\0\0']
    a.server.emit('plain', new Date(0), undefined, { '\ud800': forged })
    a.server.emit('binary', { bytes, empty: Buffer.alloc(0), forged }, [Uint16Array.of(7, 8).subarray(1)])
    a.server.emit('hidden', { toJSON: () => ({ bytes: Uint8Array.of(9).buffer }) })
    for (const heard of await heardOfA())
      expect(heard).to.deep.equal([
        ['plain', '1970-01-01T00:00:00.000Z', null, { '\ud800': forged }],
        ['binary', { bytes, empty: Buffer.alloc(0), forged }, [Buffer.from([8, 0])]],
        ['hidden', { bytes: Buffer.from([9]) }],
      ])
  })

  it('keeps the order of calls, on its own server too', async () => {
    await open()
    a.server.socketsJoin('room')
    a.server.to('room').emit('first')
    a.socket.emit('second')
    a.server.in([a.socket.id, b.socket.id]).socketsLeave('room')
    a.server.to('room').emit('third')
    expect(await namesOfA()).to.deep.equal(['first second', 'first', 'first third'])
    const reasons = instances.map(({ client }) => new Promise(resolve => client.once('disconnect', resolve)))
    a.server.emit('bye')
    a.server.disconnectSockets()
    expect(await Promise.all(reasons)).to.deep.equal(instances.map(() => 'io server disconnect'))
    for (const { heard } of instances) expect(heard).to.deep.equal([['bye']])
  })

  it('collects the acknowledgements of clients and of servers, and does not wait for a closed server', async () => {
    await open()
    for (const [at, { client, server }] of instances.entries()) {
      client.on('who', answer => answer(at))
      server.on('who', answer => answer(at))
    }
    expect(await a.server.timeout(2000).emitWithAck('who')).to.have.members([0, 1, 2])
    expect(await a.server.serverSideEmitWithAck('who')).to.have.members([1, 2])
    await c.server.close()
    await allCount(2, '/', [a, b])
    expect(await a.server.serverSideEmitWithAck('who')).to.deep.equal([1])
  })

  it('lets the last requests of a closed server emit and fetch', async () => {
    await open()
    await c.server.close()
    c.server.emit('late')
    await new Promise(resolve => a.client.once('late', resolve))
    expect(await c.server.fetchSockets()).to.have.length(2)
  })

  for (const event of ['disconnecting', 'disconnect'] as const)
    it(`lets a listener of ${event} emit before a stop closes the bus`, async () => {
      await using zk = await start({ env: {} })
      const other = new Server({ adapter: await createAdapter(zk, '/socket.io') })
      const heard: unknown[] = []
      other.on('left', reason => heard.push(reason))
      const http = createServer().listen(0, '127.0.0.1')
      await once(http, 'listening')
      const server = new Server(http, { adapter: await createAdapter(zk, '/socket.io') })
      zk.signal.addEventListener('abort', () => server.close())
      io(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'], reconnection: false })
      const socket = await new Promise<Socket>(resolve => server.on('connection', resolve))
      socket.on(event, async reason => {
        for (let write = 0; write < 20; write++) await zk.set('/', write)
        server.serverSideEmit('left', reason)
        await server.fetchSockets()
      })
      await zk.close()
      expect(heard).to.deep.equal(['server shutting down'])
    })

  it('lets a worker emit, ask and close, and does not wait for it', async () => {
    await open()
    // Only one server gets the burst: all share this thread, and `close` waits 10 s at most.
    b.server.of('/pages')
    const zk = await peer.client()
    const worker = new Server({ adapter: await createAdapter(zk, '/socket.io') })
    for (const [at, { server }] of instances.entries()) server.on('who', answer => answer(at))
    expect(await worker.serverSideEmitWithAck('who')).to.have.members([0, 1, 2])
    expect(await a.server.serverSideEmitWithAck('who')).to.have.members([1, 2])
    const page = 'x'.repeat(10_000)
    const pages = worker.of('/pages')
    expect(await pages.adapter.serverCount()).to.equal(2)
    for (let user = 0; user < 1500; user++) pages.to(`user:${user}`).emit('page', page)
    worker.emit('done')
    await Promise.all([worker.close(), new Promise(resolve => b.client.once('done', resolve))])
    expect(await zk.getChildren('/socket.io/instances')).to.have.length(3)
    expect(warnings.join()).not.to.include('Socket.IO')
  })

  it('counts a server from when it is attached, or listens for the events of servers', async () => {
    await open()
    const unattached = async () => new Server({ adapter: await createAdapter(await peer.client(), '/socket.io') })
    const [attached, listening] = [await unattached(), await unattached()]
    attached.attach(createServer())
    await allCount(4)
    listening.on('job', () => undefined)
    await allCount(5)
    await Promise.all([attached.close(), listening.close()])
  })

  it('logs what a listener throws, and goes on', async () => {
    await open()
    b.server.on('job', () => JSON.parse('{'))
    a.server.serverSideEmit('job')
    await heardOfA()
    expect(warnings.join()).to.include('a listener of Socket.IO failed')
  })

  it('logs the rejection of a listener, and of the callback of serverSideEmit', async () => {
    await open()
    b.server.once('job', async answer => {
      answer()
      throw new RangeError('of the listener')
    })
    c.server.on('job', answer => answer())
    a.server.serverSideEmit('job', () => Promise.reject(new TypeError('of the callback')))
    await eventually(
      () => expect(warnings.join()).to.include('of the listener').and.include('of the callback'),
      5000,
      5,
    )
    expect(b.server.sockets.listenerCount('job')).to.equal(0)
  })

  it('warns of a listener that returns an observable', async () => {
    await open()
    b.server.on('job', () => NEVER)
    a.server.serverSideEmit('job')
    await eventually(() => expect(warnings.join()).to.include('has returned an observable'), 5000, 5)
  })

  it('calls back with acknowledgements in the context of the emit', async () => {
    await open()
    for (const { client, server } of instances) {
      client.on('who', answer => answer())
      server.on('who', answer => answer())
    }
    const tenant = new AsyncLocalStorage<number>()
    const emits: ((done: () => void) => unknown)[] = [
      done => a.server.timeout(5000).emit('who', done),
      done => a.server.to('empty').timeout(5000).emit('who', done),
      done => a.server.serverSideEmit('who', done),
    ]
    const seen = emits.map((emit, at) => new Promise(resolve => tenant.run(at, emit, () => resolve(tenant.getStore()))))
    expect(await Promise.all(seen).finally(() => tenant.disable())).to.deep.equal([0, 1, 2])
  })

  it('rejects fetchSockets with the reason if a server cannot send a socket', async () => {
    await open()
    b.socket.data.itself = b.socket.data
    expect(await a.server.fetchSockets().catch(String)).to.match(/CODEC_ERROR.*socket\.data/)
    b.socket.data = 'x'.repeat(1024 * 1024)
    expect(await a.server.fetchSockets().catch(String)).to.match(/CODEC_ERROR.*limit is 1048576/)
    expect(await a.server.except(b.socket.id).fetchSockets()).to.have.length(2)
  })

  it('fetches the sockets and rooms of all servers, though they exceed a message', async () => {
    await open()
    const more = [1, 2].map(() => io(`ws://${b.socket.handshake.headers.host}`, { forceNew: true }))
    try {
      await Promise.all(more.map(client => new Promise<void>(resolve => client.once('connect', resolve))))
      for (const socket of b.server.sockets.sockets.values()) socket.data = 'x'.repeat(600_000)
      await c.socket.join('room')
      const sockets = await a.server.fetchSockets()
      expect(sockets.map(({ data }) => data.length ?? 0)).to.have.members([0, 0, 600_000, 600_000, 600_000])
      const rooms = await (a.server.sockets.adapter as VivariumAdapter).allRooms()
      expect([...rooms]).to.have.members(['room', ...sockets.map(({ id }) => id)])
      expect(await a.server.in('empty').fetchSockets()).to.deep.equal([])
    } finally {
      for (const client of more) client.close()
    }
  })

  it('keeps namespaces apart, whatever their names', async () => {
    await open()
    const name = `/${'n'.repeat(2000)}`
    const heard: unknown[] = []
    b.server.on('event', () => heard.push('main'))
    const arrived = new Promise(resolve => b.server.of(name).on('event', resolve))
    await allCount(2, name, [a, b])
    a.server.of(name).serverSideEmit('event', 1)
    expect([await arrived, heard]).to.deep.equal([1, []])
  })

  it('warns of an event that is too large for the other servers, and goes on', async () => {
    await open()
    a.server.emit('large', 'x'.repeat(1024 * 1024))
    expect(await namesOfA()).to.deep.equal(['large', '', ''])
    expect(warnings.join()).to.match(/does not reach the other instances.*limit is 1048576/)
  })

  it('takes a parser, and reports a gap for what that cannot decode', async () => {
    const decode = (bytes: Buffer): unknown => (bytes.includes('broken') ? JSON.parse('{') : deserialize(bytes))
    await open({ parser: { encode: serialize, decode } })
    const [gap, arrived] = [once(b.server.sockets.adapter, 'gap'), new Promise(resolve => b.server.on('map', resolve))]
    a.server.emit('broken')
    a.server.serverSideEmit('map', new Map([[1, 2n]]))
    expect([await gap, await arrived]).to.deep.equal([[], new Map([[1, 2n]])])
  })

  it('refuses invalid options', async () => {
    const zk = await peer.client()
    for (const options of [{ parser: JSON }, { parser: null }, { requestsTimeout: 1000 }])
      expect(await createAdapter(zk, '/socket.io', options as never).catch(String)).to.match(/^\w+: BAD_ARGUMENTS/)
  })
})
