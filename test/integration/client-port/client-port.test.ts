/**
 * The client port as ZooKeeper's clients use it: a real peer, real sockets, and a raw client.
 * - These tests cover the life cycle of a connection and its limits.
 * - test/zookeeper/differential compares the response to each request with ZooKeeper's.
 */
import { expect } from 'chai'
import type { ClientPortOptions, Logger } from '../../../lib/index.ts'
import { hasCode, Peer, text } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { until } from '../../support/until.ts'
import { responseTo, WireClient, word } from '../../support/zookeeper/wire-client.ts'

const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
const create = (path: string, flags = 0, data: Uint8Array | null = null) => ({ path, data, acl, flags })

/** The reserved xids of ZooKeeper's protocol. */
const Xid = { notification: -1, ping: -2, auth: -4, setWatches: -8 }

describe('the client port', () => {
  let peer: Peer
  let port: number

  async function open(options: Partial<ClientPortOptions> = {}, logger?: Logger): Promise<void> {
    const clientPort = { port: 0, ...options }
    peer = await Peer.open({
      id: 1,
      dataDir: ':memory:',
      tickMs: 100,
      clock: steadyClock,
      clientPort,
      ...(logger && { logger }),
    })
    await peer.serving()
    port = peer.clientPort!.port
  }

  afterEach(() => peer.close())

  describe('connecting', () => {
    beforeEach(() => open())

    it('answers a ConnectRequest with readOnly by 37 bytes, one without by 36', async () => {
      const [newer, older] = [await WireClient.connect(port), await WireClient.connect(port, { readOnly: undefined })]
      expect([newer.responseBytes?.length, older.responseBytes?.length]).to.deep.equal([37, 36])
      expect(newer.response).to.deep.include({ protocolVersion: 0, timeOut: 2000, readOnly: false })
      expect(older.response.readOnly).to.equal(undefined)
      expect(newer.response.passwd?.length).to.equal(16)
    })

    it('resumes a session with the same id and password, and closes its previous connection', async () => {
      const first = await WireClient.connect(port)
      const second = await WireClient.connect(port, first.session)
      expect(second.session).to.deep.equal(first.session)
      await first.until(() => first.ended)
      expect((await second.ping()).err).to.equal(0)
    })

    it("refuses an unknown session, and a wrong password without disturbing the session's owner (S7)", async () => {
      const owner = await WireClient.connect(port)
      const passwd = new Uint8Array(16)
      for (const wrong of [
        { session: owner.session.session, passwd },
        { ...owner.session, session: '01'.repeat(8) as never },
        // No peer has the id 0, but a server of ZooKeeper may.
        { ...owner.session, session: '0001'.repeat(4) as never },
      ]) {
        const refused = await WireClient.connect(port, wrong)
        expect(refused.response).to.deep.include({ timeOut: 0, sessionId: '0000000000000000' })
        expect([...refused.response.passwd!]).to.deep.equal([...passwd])
        await refused.until(() => refused.ended)
      }
      expect((await owner.ping()).err).to.equal(0)
    })

    it('closes without a response if the client has seen a newer zxid than this peer (C3)', async () => {
      const ahead = await WireClient.connect(port, { lastZxidSeen: { epoch: 9, counter: 9 } })
      expect([ahead.ended, ahead.responseBytes]).to.deep.equal([true, undefined])
    })

    it('treats a negative lastZxidSeen as zero', async () => {
      const client = await WireClient.connect(port, { lastZxidSeen: { epoch: 0xffffffff, counter: 0xffffffff } })
      expect(client.response.timeOut).to.equal(2000)
    })

    it('accepts only a connect request before there is a session', async () => {
      const client = await WireClient.open(port)
      client.frame(writer => writer.int(7))
      await client.until(() => client.ended)
    })
  })

  describe('a session', () => {
    let client: WireClient
    beforeEach(async () => {
      await open()
      client = await WireClient.connect(port)
    })

    it('gets responses in request order, each with its xid, pings included (C2)', async () => {
      client.post('create', create('/a', 2))
      client.post('ping', undefined, Xid.ping)
      client.post('exists', { path: '/none', watch: false })
      client.post('sync', { path: '/any' })
      client.post('create', create('/a', 2))
      await client.until(() => client.frames.length === 5)
      expect(client.frames.map(({ xid, err }) => [xid, err])).to.deep.equal([
        [1, 0],
        [-2, 0],
        [2, -101],
        [3, 0],
        [4, 0],
      ])
      expect(responseTo('create', client.frames[4]!).path).to.equal('/a0000000001')
    })

    it('gets a watch event, with its zxid, before the response to the write that caused it (W1)', async () => {
      await client.call('create', create('/a'))
      await client.call('getData', { path: '/a', watch: true })
      const set = await client.call('setData', { path: '/a', data: null, version: -1 })
      expect(client.frames.slice(-2).map(({ xid }) => xid)).to.deep.equal([Xid.notification, 3])
      expect(client.events).to.deep.equal([{ type: 3, path: '/a', zxid: set.zxid }])
    })

    it('gets missed events on setWatches, before the response and without a zxid', async () => {
      await client.call('create', create('/a'))
      const lists = { dataWatches: ['/a', '/gone'], existWatches: [], childWatches: [] }
      const xid = client.post('setWatches', { relativeZxid: { epoch: 0, counter: 0 }, ...lists }, Xid.setWatches)
      await client.answer(xid)
      const none = { epoch: 0xffffffff, counter: 0xffffffff }
      expect(client.events).to.deep.equal([
        { type: 3, path: '/a', zxid: none },
        { type: 2, path: '/gone', zxid: none },
      ])
      expect(client.frames.at(-1)?.xid).to.equal(Xid.setWatches)
    })

    it('keeps null data null and empty data empty', async () => {
      for (const [path, data] of [
        ['/null', null],
        ['/empty', new Uint8Array(0)],
      ] as const) {
        await client.call('create', create(path, 0, data))
        const answer = await client.call('getData', { path, watch: false })
        expect(responseTo('getData', answer).data?.length).to.equal(data?.length)
      }
    })

    it('gets a ping response with the ping xid, whatever xid it sent', async () => {
      client.post('ping', undefined, 77)
      await client.until(() => client.frames.length > 0)
      expect(client.frames.map(({ xid }) => xid)).to.deep.equal([Xid.ping])
    })

    it('gets MARSHALLING_ERROR for a malformed request, and keeps its connection', async () => {
      expect((await client.call('getData')).err).to.equal(-5)
      expect((await client.call('create')).err).to.equal(-5)
      expect((await client.ping()).err).to.equal(0)
    })

    it('gets the largest znode data in a response that Java clients accept', async () => {
      await using zk = await peer.client()
      await zk.create('/large', new Uint8Array(1_048_486))
      const code = await zk.set('/large', new Uint8Array(1_048_487)).catch(error => error.code)
      expect(code).to.equal('DATA_TOO_LARGE')
      const answer = await client.call('getData', { path: '/large', watch: false })
      // The header takes 16 bytes. Java's limit is 1,048,575 bytes, and some versions do not accept that many.
      expect(16 + answer.body.length).to.equal(1_048_574)
    })

    it('is refused an identity over the limit, and keeps its ephemerals', async () => {
      await client.call('create', create('/mine', 1))
      const prove = async (name: string): Promise<number> => {
        const before = client.frames.length
        client.post('auth', { type: 0, scheme: 'digest', auth: Buffer.from(name) }, Xid.auth)
        await client.until(() => client.frames.length > before || client.ended)
        return client.frames.at(-1)!.err
      }
      // The connection has one identity from the start: its address.
      for (let count = 1; count < 64; count++) expect(await prove(`u${count}:p`)).to.equal(0)
      expect(await prove('u64:p')).to.equal(-8)
      expect(await prove('u1:p')).to.equal(0)
      expect((await client.call('exists', { path: '/mine', watch: false })).err).to.equal(0)
    })

    it('is disconnected after the response to an unknown opcode, and stays alive', async () => {
      expect((await client.ask(999)).err).to.equal(-6)
      await client.until(() => client.ended)
      const again = await WireClient.connect(port, client.session)
      expect(again.session).to.deep.equal(client.session)
    })

    it('answers closeSession, deletes the ephemerals and closes', async () => {
      await client.call('create', create('/mine', 1))
      expect((await client.call('closeSession')).err).to.equal(0)
      await client.until(() => client.ended)
      expect(peer.view.exists('/mine')).to.equal(false)
    })

    it('expires when its client is silent, and lives while it pings (S2, S3)', async () => {
      const silent = await WireClient.connect(port, { timeOut: 200 })
      const until = steadyClock.now() + 800
      while (steadyClock.now() < until) {
        await client.ping()
        await new Promise(resolve => setImmediate(resolve))
      }
      await silent.until(() => silent.ended)
      const late = await WireClient.connect(port, silent.session)
      expect(late.response.timeOut).to.equal(0)
      expect((await client.ping()).err).to.equal(0)
    })

    it('and clients in the process see one order and one tree', async () => {
      const inside = await peer.client({ codec: text })
      await client.call('create', create('/a', 0, Buffer.from('out')))
      expect((await inside.get('/a')).value).to.equal('out')
      await client.call('exists', { path: '/a', watch: true })
      await inside.set('/a', 'in')
      await client.until(() => client.events.length === 1)
      const answer = await client.call('getData', { path: '/a', watch: false })
      expect(Buffer.from(responseTo('getData', answer).data!).toString()).to.equal('in')
    })
  })

  describe('limits', () => {
    it('closes a new connection over the per-address limit', async () => {
      await open({ connectionsPerAddressMax: 2 })
      const kept = [await WireClient.connect(port), await WireClient.connect(port)]
      const over = await WireClient.connect(port)
      expect([over.ended, over.responseBytes]).to.deep.equal([true, undefined])
      await kept[0]!.close()
      await until(
        'a new client gets a session',
        async () => (await WireClient.connect(port)).responseBytes !== undefined,
      )
      expect((await kept[1]!.ping()).err).to.equal(0)
    })

    it('admits clients however many idle connections there are', async () => {
      await open({
        sessionlessMax: 5,
        sessionlessTimeoutMs: 60_000,
        connectionsPerSecondPerAddressMax: 0,
        fourLetterWords: ['mntr'],
      })
      const kept = await WireClient.connect(port)
      const quiet = await Promise.all(Array.from({ length: 20 }, () => WireClient.open(port)))
      const left = () => quiet.filter(({ ended }) => !ended).length
      await until('the idle connections are closed', () => left() <= 5)
      await until(
        'a new client gets a session',
        async () => (await WireClient.connect(port)).responseBytes !== undefined,
      )
      expect((await kept.ping()).err).to.equal(0)
      const rejected = /^zk_connection_rejected\t(\d+)$/m.exec(await word(port, 'mntr'))?.[1]
      expect(Number(rejected)).to.be.at.least(16)
    })

    it('closes connections over the rate limit, and logs one warning for all of them', async () => {
      const reported: unknown[] = []
      const warn = (message: string, fields?: object) => reported.push({ message, ...fields })
      await open({ connectionsPerSecondPerAddressMax: 5 }, loggerWith({ warn }))
      const clients = await Promise.all(Array.from({ length: 20 }, () => WireClient.connect(port)))
      const served = clients.filter(({ responseBytes }) => responseBytes !== undefined)
      expect(served.length).to.be.within(5, 19)
      for (const client of served) expect((await client.ping()).err).to.equal(0)
      await until(
        'a new client gets a session',
        async () => (await WireClient.connect(port)).responseBytes !== undefined,
      )
      expect(reported).to.have.length(1)
      expect(reported[0]).to.deep.include({ of: 'pace of the address', closed: 1, last: '127.0.0.1' })
    })

    it('logs an oversized request with its length, the limit and the client', async () => {
      const reported: unknown[] = []
      const warn = (message: string, fields?: object) => reported.push({ message, ...fields })
      await open({ frameBytesMax: 2048 }, loggerWith({ warn }))
      const client = await WireClient.connect(port)
      const { localPort } = client.socket
      client.post('create', create('/long', 0, new Uint8Array(3000)))
      await client.until(() => client.ended)
      const other = await WireClient.open(port)
      other.socket.write('GET / HTTP/1.1\r\n\r\n')
      await other.until(() => other.ended)
      expect(reported.length).to.equal(2)
      expect(reported[0]).to.deep.include({ client: `127.0.0.1:${localPort}`, session: client.session.session })
      expect(reported[0])
        .to.have.property('reason')
        .that.matches(/ 30\d\d bytes; the limit here is 2048 \(.*jute\.maxbuffer\)$/)
      expect(reported[1]).to.have.property('message').that.includes('does not begin like one of a ZooKeeper client')
    })

    it('closes a connection on the timeout for a connect request or for an incomplete frame', async () => {
      await open({ sessionlessTimeoutMs: 300, frameTimeoutMs: 300 })
      const quiet = await WireClient.open(port)
      const slow = await WireClient.connect(port)
      slow.socket.write(Buffer.from([0, 0, 0, 20, 0]))
      await Promise.all([quiet, slow].map(each => each.until(() => each.ended)))
    })

    it('closes on a frame of a negative length, and on one above the limit; the next client is served', async () => {
      await open({ frameBytesMax: 2048 })
      for (const length of [-1, 2049, 0x7fffffff]) {
        const client = await WireClient.connect(port)
        const header = Buffer.alloc(4)
        header.writeInt32BE(length)
        client.socket.write(header)
        await client.until(() => client.ended)
      }
      const client = await WireClient.connect(port)
      const data = new Uint8Array(1900)
      expect((await client.call('create', create('/a', 0, data))).err).to.equal(0)
    })

    it('resumes reading as responses go out: a thousand requests at once with a limit of three', async () => {
      await open({ outstandingMax: 3, connectionOutstandingMax: 2 })
      const clients = [await WireClient.connect(port), await WireClient.connect(port)]
      for (let n = 0; n < 500; n++) for (const client of clients) client.post('create', create('/s-', 2))
      await Promise.all(clients.map(client => client.until(() => client.frames.length === 500)))
      for (const { frames } of clients) {
        expect(frames.map(({ xid }) => xid)).to.deep.equal(frames.map((_, index) => index + 1))
        expect(frames.every(({ err }) => err === 0)).to.equal(true)
      }
    })

    it('throttles to one request at a time, in order per client, and closes sessions of departed clients', async () => {
      await open({ requestThrottleMax: 1 })
      const clients = [await WireClient.connect(port), await WireClient.connect(port)]
      for (let n = 0; n < 200; n++) for (const client of clients) client.post('create', create('/s-', 3))
      await Promise.all(clients.map(client => client.until(() => client.frames.length === 200)))
      for (const { frames } of clients)
        expect(frames.map(({ xid }) => xid)).to.deep.equal(frames.map((_, index) => index + 1))
      for (const client of clients) {
        client.post('closeSession')
        client.socket.end()
      }
      await until('the ephemerals are gone', () => peer.view.children('/')?.length === 1)
    })

    it('closes a new or resumed session without a response when the connection throttle refuses it', async () => {
      await open({ connectionTokensMax: 2, connectionTokensFillMs: 3_600_000 })
      const kept = await WireClient.connect(port)
      await (await WireClient.connect(port)).close()
      for (const options of [{}, kept.session]) {
        const over = await WireClient.connect(port, options)
        expect([over.ended, over.responseBytes]).to.deep.equal([true, undefined])
      }
      expect((await kept.ping()).err).to.equal(0)
    })

    it('closes on a large request over largeRequestBytesMax, as soon as its length is known', async () => {
      await open({ largeRequestBytes: 1000, largeRequestBytesMax: 5000 })
      const [announces, sends, kept] = [
        await WireClient.connect(port),
        await WireClient.connect(port),
        await WireClient.connect(port),
      ]
      announces.socket.write(Buffer.from([0, 0, 0x13, 0x89, 0]))
      sends.post('create', create('/b', 0, new Uint8Array(5000)))
      await Promise.all([announces, sends].map(each => each.until(() => each.ended)))
      for (const path of ['/a', '/b']) {
        const data = new Uint8Array(4900)
        expect((await kept.call('create', create(path, 0, data))).err).to.equal(0)
      }
    })

    it('counts large requests that wait behind others, too', async () => {
      await open({ largeRequestBytes: 1000, largeRequestBytesMax: 5000 })
      const client = await WireClient.connect(port)
      // All requests are sent at once, so that no response frees capacity in between.
      client.socket.cork()
      for (let n = 0; n < 16; n++) client.post('getData', { path: '/', watch: false })
      for (let n = 0; n < 10; n++) client.post('create', create(`/${n}`, 0, new Uint8Array(1100)))
      client.socket.uncork()
      await client.until(() => client.ended)
      const other = await WireClient.connect(port)
      const { err } = await other.call('exists', { path: '/9', watch: false })
      expect(err, 'the last one was taken').to.equal(-101)
    })

    it('sends large responses to many pipelined requests, however small the out queue is', async () => {
      await open({ outQueueBytesMax: 100_000 })
      const client = await WireClient.connect(port)
      await client.call('create', create('/large', 0, new Uint8Array(1_000_000)))
      const asked = Array.from({ length: 40 }, () => client.post('getData', { path: '/large', watch: false }))
      for (const xid of asked) expect((await client.answer(xid)).body.length).to.be.greaterThan(1_000_000)
    })

    it('counts the pings of a slow reader, and performs all its requests after it disconnects (S2)', async () => {
      await open({ outQueueBytesMax: 100_000 })
      const [slow, silent] = [
        await WireClient.connect(port, { timeOut: 600 }),
        await WireClient.connect(port, { timeOut: 600 }),
      ]
      for (const [client, path] of [
        [slow, '/slow'],
        [silent, '/silent'],
      ] as const)
        await client.call('create', create(path, 1))
      await slow.call('create', create('/large', 0, new Uint8Array(1_000_000)))
      slow.socket.pause()
      for (let n = 0; n < 20; n++) slow.post('getData', { path: '/large', watch: false })
      const pings = setInterval(() => slow.post('ping', undefined, Xid.ping), 100)
      await until('the silent session has expired', () => peer.view.get('/silent') === undefined)
      await until('one client is left', () => peer.status.clients === 1)
      expect(peer.view.get('/slow')).to.not.equal(undefined)
      slow.post('create', create('/last'))
      clearInterval(pings)
      await slow.close()
      await until('the last create is applied', () => peer.view.get('/last') !== undefined)
    })

    it('does not run the frame timeout while the connection is paused', async () => {
      await open({ frameTimeoutMs: 300, connectionOutstandingMax: 1, outQueueBytesMax: 1024 })
      const [client, late] = [await WireClient.connect(port, { timeOut: 2000 }), await WireClient.connect(port)]
      await client.call('create', create('/large', 0, new Uint8Array(1_000_000)))
      client.socket.pause()
      for (let n = 0; n < 8; n++) client.post('getData', { path: '/large', watch: false })
      const exists = Buffer.from([0, 0, 0, 14, 0, 0, 0, 99, 0, 0, 0, 3, 0, 0, 0, 1, '/'.charCodeAt(0), 0])
      for (const { socket } of [client, late]) socket.write(exists.subarray(0, 2))
      await late.until(() => late.ended)
      client.socket.write(exists.subarray(2))
      client.socket.resume()
      expect((await client.answer(99)).err).to.equal(0)
    })

    it('stops reading from a client that does not read its responses, and finally disconnects it', async () => {
      await open({ outQueueBytesMax: 512 * 1024 })
      const client = await WireClient.connect(port)
      await client.call('create', create('/large', 0, new Uint8Array(100_000)))
      await client.call('addWatch', { path: '/', mode: 1 })
      client.socket.pause()
      for (let n = 0; n < 300; n++) client.post('getData', { path: '/large', watch: false })
      // Responses and unread requests wait, but events keep coming.
      const inside = await peer.client()
      const path = `/${'x'.repeat(10_000)}`
      await inside.create(path)
      await until('one client is left', async () => {
        await inside.set(path, new Uint8Array(1))
        return peer.status.clients === 1
      })
      await client.close()
      expect(peer.health().ok).to.equal(true)
    })

    it('reports all invalid options at once', async () => {
      await open()
      const clientPort = { port: -1, connectionsMax: 0.5, nonsense: 1 } as unknown as ClientPortOptions
      const refused = await Peer.open({ id: 1, dataDir: ':memory:', clientPort }).catch(error => error)
      expect(hasCode(refused, 'BAD_OPTIONS')).to.equal(true)
      for (const name of ['port', 'connectionsMax', 'nonsense'])
        expect(refused.message).to.include(`clientPort.${name}`)
    })
  })

  describe('its life cycle', () => {
    it('says PORT_IN_USE, and leaves nothing of the peer behind', async () => {
      await open()
      const refused = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: port }).catch(error => error)
      expect(hasCode(refused, 'PORT_IN_USE')).to.equal(true)
      expect((await WireClient.connect(port)).response.timeOut).to.equal(2000)
    })

    it('ends with the peer: connections closed, the port free (R3)', async () => {
      await open()
      const client = await WireClient.connect(port)
      await peer.close()
      await client.until(() => client.ended)
      expect(peer.clientPort).to.equal(undefined)
      const next = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: port })
      await next.close()
    })

    it('serves no client without a quorum, or on a leader with leaderServes off', async () => {
      const network = memoryNetwork()
      const members = { 1: 'memory://1', 2: 'memory://2' }
      let leaderServes = true
      const one = (id: number) =>
        Peer.open({
          id,
          dataDir: ':memory:',
          tickMs: 100,
          clock: steadyClock,
          members,
          transport: memory({ network, name: String(id) }),
          clientPort: { port: 0, fourLetterWords: ['srvr', 'ruok', 'isro', 'mntr', 'srst'], leaderServes },
        })
      peer = await one(1)
      port = peer.clientPort!.port
      const early = await WireClient.connect(port)
      expect([early.ended, early.responseBytes]).to.deep.equal([true, undefined])
      expect(await word(port, 'srvr')).to.equal('This ZooKeeper instance is not currently serving requests\n')
      expect([await word(port, 'ruok'), await word(port, 'isro')]).to.deep.equal(['imok', 'null'])
      const other = await one(2)
      await peer.serving()
      const client = await WireClient.connect(port)
      expect(client.response.timeOut).to.equal(2000)
      const leader = peer.status.role === 'leading' ? peer : other
      const follower = leader === peer ? other : peer
      await until('a follower is synced', async () =>
        /^zk_synced_followers\t1$/m.test(await word(leader.clientPort!.port, 'mntr')),
      )
      expect(await word(leader.clientPort!.port, 'mntr')).to.match(
        /^zk_learners\t1\nzk_synced_followers\t1\nzk_synced_non_voting_followers\t0\nzk_synced_observers\t0\nzk_pending_syncs\t0\nzk_leader_uptime\t\d+\nzk_last_proposal_size\t\d+\nzk_max_proposal_size\t\d+\nzk_min_proposal_size\t\d+\n$/m,
      )
      expect(await word(follower.clientPort!.port, 'mntr')).to.not.include('zk_learners')
      const sizes = async () => /^Proposal sizes.*$/m.exec(await word(leader.clientPort!.port, 'srvr'))?.[0]
      expect(await sizes()).to.match(/^Proposal sizes last\/min\/max: \d+\/\d+\/\d+$/)
      expect(await word(leader.clientPort!.port, 'srst')).to.equal('Server stats reset.\n')
      expect(await sizes()).to.equal('Proposal sizes last/min/max: -1/-1/-1')
      const length = 1000
      await client.call('create', create('/sized', 0, new Uint8Array(length)))
      expect(Number(/(\d+)$/.exec((await sizes())!)?.[1])).to.be.within(length, length + 200)
      await other.close()
      await client.until(() => client.ended)
      await peer.close()
      leaderServes = false
      const [first, second] = [await one(1), await one(2)]
      await Promise.all([first.serving(), second.serving()])
      const [leads, follows] = first.status.role === 'leading' ? [first, second] : [second, first]
      const refused = await WireClient.connect(leads.clientPort!.port)
      expect([refused.ended, refused.responseBytes]).to.deep.equal([true, undefined])
      expect(await word(leads.clientPort!.port, 'srvr')).to.include('not currently serving')
      expect((await WireClient.connect(follows.clientPort!.port)).response.timeOut).to.equal(2000)
      await Promise.all([first.close(), second.close()])
    })
  })

  describe('four-letter words', () => {
    it('run if they are in the whitelist, as srvr is by default', async () => {
      await open()
      const answer = await word(port, 'srvr')
      expect(answer).to.match(/^Zookeeper version: 3\.9\.\d+-/)
      for (const line of ['Mode: standalone', 'Node count: 5', 'Connections: 1', 'Zxid: 0x'])
        expect(answer).to.include(line)
      expect(await word(port, 'ruok')).to.equal('ruok is not executed because it is not in the whitelist.\n')
    })

    it('get an empty response when they fail, and the reason is logged', async () => {
      const warnings: unknown[][] = []
      const quiet = () => {}
      const logger: Logger = { debug: quiet, info: quiet, warn: (...reported) => warnings.push(reported), error: quiet }
      const storage = memoryStorage()
      Object.assign(storage, { sizes: () => Promise.reject(new Error('EIO')) })
      peer = await Peer.open({ id: 1, storage, clientPort: { port: 0, fourLetterWords: ['*'] }, logger })
      await peer.serving()
      expect(await word(peer.clientPort!.port, 'dirs')).to.equal('')
      const [, fields] = warnings.find(([message]) => message === 'a four-letter word has failed')!
      expect(fields).to.nested.include({ word: 'dirs', 'error.message': 'EIO' })
    })

    it('can all be enabled, and may arrive in pieces', async () => {
      await open({ fourLetterWords: ['*'] })
      const client = await WireClient.connect(port)
      await client.call('create', create('/mine', 1))
      expect(await word(port, 'isro')).to.equal('rw')
      await client.call('exists', { path: '/none', watch: true })
      await client.call('addWatch', { path: '/', mode: 1 })
      expect(await word(port, 'wchs')).to.equal('1 connections watching 2 paths\nTotal watches:2\n')
      expect(await word(port, 'wchp')).to.match(/^\/none\n\t0x1[0-9a-f]+\n\/\n\t0x1[0-9a-f]+\n/)
      expect(await word(port, 'wchc')).to.match(/^0x1[0-9a-f]+\n\t\/none\n\t\/\n/)
      expect(await word(port, 'mntr')).to.match(/^zk_ephemerals_count\t1$/m)
      expect(await word(port, 'mntr')).to.match(
        /^zk_throttled_ops\t0\nzk_stale_requests_dropped\t0\nzk_connection_drop_probability\t0\.0\nzk_last_client_response_size\t\d+\nzk_max_client_response_size\t\d\d+$/m,
      )
      if (process.platform === 'linux')
        expect(await word(port, 'mntr')).to.match(
          /^zk_open_file_descriptor_count\t[1-9]\d*\nzk_max_file_descriptor_count\t\d+$/m,
        )
      expect(await word(port, 'dump')).to.match(/^\t\/mine$/m)
      expect(await word(port, 'conf')).to.match(
        /^clientPort=[1-9]\d*\n.*\n.*\ndataDirSize=0\n.*\ndataLogSize=0\ntickTime=100$/m,
      )
      expect(await word(port, 'dirs')).to.equal('datadir_size: 0\nlogdir_size: 0\n')
      expect(await word(port, 'hash')).to.match(/^(?:[0-9a-f]{15,16}: -?\d+\n)+$/)
      expect(await word(port, 'cons')).to.match(
        /^ \/127\.0\.0\.1:\d+\[1\]\(queued=0,recved=4,sent=4,sid=0x1[0-9a-f]+,lop=ADDW,/m,
      )
      for (const [name, start] of [
        ['stat', 'Zookeeper version'],
        ['envi', 'Environment:\nzookeeper.version=3.9.'],
        ['crst', 'Connection stats reset.'],
        ['srst', 'Server stats reset.'],
      ] as const)
        expect((await word(port, name)).startsWith(start), name).to.equal(true)
      const slowly = await WireClient.open(port)
      const seen: Buffer[] = []
      slowly.socket.removeAllListeners('data').on('data', part => seen.push(part as Buffer))
      for (const letter of 'ruok') {
        slowly.socket.write(letter)
        await new Promise(resolve => setImmediate(resolve))
      }
      await slowly.until(() => slowly.ended)
      expect(Buffer.concat(seen).toString()).to.equal('imok')
    })

    it('count themselves, and report the last xid of a request, not of a ping', async () => {
      await open({ fourLetterWords: ['*'] })
      const client = await WireClient.connect(port)
      await client.call('exists', { path: '/', watch: false })
      await client.ping()
      expect(await word(port, 'cons')).to.match(/,lop=PING,.*,lcxid=0x1,/)
      await word(port, 'srst')
      expect(await word(port, 'srvr')).to.include('Received: 1\n')
    })

    it('set the trace mask that follows stmk, once all its bytes have arrived', async () => {
      await open({ fourLetterWords: ['*'] })
      expect(await word(port, 'gtmk')).to.equal('306')
      const client = await WireClient.open(port)
      const seen: Buffer[] = []
      client.socket.removeAllListeners('data').on('data', part => seen.push(part as Buffer))
      for (const part of ['stmk', '\0\0\0\0', '\0\0\x01', '\x02and more']) {
        client.socket.write(part)
        await new Promise(resolve => setImmediate(resolve))
      }
      await client.until(() => client.ended)
      expect(Buffer.concat(seen).toString()).to.equal('258')
      expect(await word(port, 'gtmk')).to.equal('258')
    })

    it('wait for the mask until the sessionless timeout, and not at all if stmk is disabled', async () => {
      await open({ fourLetterWords: ['stmk', 'gtmk'], sessionlessTimeoutMs: 300 })
      expect(await word(port, 'stmk\0\0')).to.equal('')
      expect(await word(port, 'gtmk')).to.equal('306')
      await peer.close()
      await open({ fourLetterWords: ['gtmk'] })
      expect(await word(port, 'stmk')).to.equal('stmk is not executed because it is not in the whitelist.\n')
    })

    it('list sessions by expiry time, which a ping extends', async () => {
      // The test connects as fast as it can, so the rate limits on new connections are off.
      await open({ fourLetterWords: ['dump'], connectionsPerSecondMax: 0, connectionsPerSecondPerAddressMax: 0 })
      const client = await WireClient.connect(port, { timeOut: 2000 })
      const endsAt = async () => {
        const [, date, id] = /^1 expire at (.*):\n\t(0x[0-9a-f]+)$/m.exec(await word(port, 'dump'))!
        expect(id).to.equal(`0x${client.session.session.replace(/^0+/, '')}`)
        return Date.parse(date!)
      }
      const first = await endsAt()
      expect(first).to.be.within(steadyClock.wall() - 1000, steadyClock.wall() + 2200)
      await until('the session ends later', async () => {
        await client.ping()
        return (await endsAt()) > first
      })
    })
  })
})
