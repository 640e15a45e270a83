/** `Peer.open({ thread: true })` with real worker threads. Each compiles the sources, so tests share their peers. */

import { once } from 'node:events'
import { join } from 'node:path'
import { inspect } from 'node:util'
import type { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { firstValueFrom, lastValueFrom, toArray } from 'rxjs'
import {
  type AuditEvent,
  type Client,
  CREATOR_ALL_ACL,
  connect,
  digestOf,
  Peer,
  type PeerOptions,
  text,
  ZooKeeperError,
} from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { ipc } from '../../../transports/ipc/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const nextWorker = async () => (await once(process, 'worker'))[0] as Worker
const [first, second] = [makeAuthority('first'), makeAuthority('second')]
const server = { names: ['ip:127.0.0.1'] }
/** A busy machine must not cause a handover, or cut a close short. */
const steady = { slowLeaderMs: 0, closeTimeoutMs: 60_000 }
const longTimeouts = { codec: text, sessionTimeoutMs: 40_000 }

describe('a peer in its own thread', function () {
  this.timeout(120_000)
  const directory = testFolder()

  describe('beside one in the main thread', () => {
    const [lines, audited] = [[] as string[], [] as AuditEvent[]]
    let options: PeerOptions
    let worker: Promise<Worker>
    let peer: Peer
    let other: Peer
    let zk: Client<string>

    before(async () => {
      const ports = await freePorts(2)
      const members = { 1: `tcp://127.0.0.1:${ports[0]}`, 2: `tcp://127.0.0.1:${ports[1]}` }
      const secret = Buffer.from('the secret of this test')
      const transport = tcp({ port: ports[0]!, secret })
      secret.fill(0)
      const write = (line: string): void => {
        lines.push(line)
        throw new Error('out of ink')
      }
      const logger = { debug: write, info: write, warn: write, error: write }
      options = { ...steady, id: 1, dataDir: join(directory, 'one'), thread: true, members, transport, historyKept: {} }
      const { key, cert } = first.issue(server)
      const clientPort = { port: 0, path: join(directory, 'clients'), tls: { port: 0, key: Buffer.from(key), cert } }
      worker = nextWorker()
      peer = await Peer.open({ ...options, clientPort, logger, audit: event => audited.push(event) })
      other = await Peer.open({
        ...steady,
        id: 2,
        dataDir: ':memory:',
        members,
        transport: tcp({ port: ports[1]!, secret: 'the secret of this test' }),
      })
      await peer.serving()
      zk = await peer.client(longTimeouts)
    })
    after(() => Promise.all([peer.close(), other.close()]))

    it('is a Peer with status, observables and a view of this moment', async () => {
      await zk.create('/a/b', 'b', { parents: true })
      const stat = await zk.set('/a', 'one')
      expect(peer).to.be.instanceOf(Peer)
      expect(peer.status).to.include({ id: 1, state: 'running', clients: 1, applied: stat.mzxid })
      expect(await firstValueFrom(peer.leader$)).to.equal(other.status.leader)
      expect((await firstValueFrom(peer.members$)).map(({ connected }) => connected)).to.deep.equal([true, true])
      const { view } = peer
      expect(view.get('/a')).to.deep.equal({ data: text.encode('one'), stat })
      expect([view.zxid, view.children('/a'), view.exists('/a/b')]).to.deep.equal([stat.mzxid, ['b'], true])
      expect([view.get('/none'), view.get(Symbol() as never)]).to.deep.equal([undefined, undefined])
      await other.client(longTimeouts)
      await zk.sync()
      expect(view.digest).to.equal(other.view.digest)
    })

    it("logs to the application's logger, and reports in its health that it threw", () => {
      expect(lines.join()).to.include('serving')
      expect(peer.health().ok).to.equal(true)
      expect(peer.health().reasons).to.include('the logger threw: Error: out of ink')
    })

    it('holds clients to their identities in reads, mirrors and history, and audits them', async () => {
      await using alice = await peer.client({
        ...longTimeouts,
        identities: [{ scheme: 'digest', id: digestOf('alice:pw') }],
      })
      await using unprivileged = await peer.client({ ...longTimeouts, identities: [] })
      await alice.create('/private', 'old', { acl: CREATOR_ALL_ACL })
      const { czxid } = await alice.set('/private', 'new')
      expect((await alice.getAt('/private', czxid))?.value).to.equal('old')
      expect(await alice.history('/private')).to.have.length(2)
      expect(await rejectionOf(unprivileged.get('/private'))).to.include({ code: 'NO_AUTH' })
      expect(await rejectionOf(unprivileged.getAt('/private', czxid))).to.include({ code: 'NO_AUTH' })
      expect((await unprivileged.mirror('/')).has('private')).to.equal(false)
      await unprivileged.addAuth('digest', 'alice:pw')
      expect((await unprivileged.get('/private')).value).to.equal('new')
      expect(audited.map(({ result, path }) => `${result} ${path}`)).to.include('NO_AUTH /private')
      expect(await rejectionOf(peer.client({ identities: 7 as never }))).to.include({ code: 'BAD_OPTIONS' })
    })

    it('serves its client port and its Unix socket', async () => {
      for (const address of [`127.0.0.1:${peer.clientPort!.port}`, `unix:${join(directory, 'clients')}`]) {
        await using remote = await connect(address, longTimeouts)
        expect(await remote.getChildren('/')).to.include('zookeeper')
      }
    })

    it('speaks TLS, and replaces its certificates only by good ones', async () => {
      const visit = async (ca: string) =>
        (await connect(`127.0.0.1:${peer.secureClientPort!.port}`, { ...longTimeouts, tls: { ca } })).close()
      const mismatched = { key: first.issue(server).key, cert: second.issue(server).cert }
      expect(await rejectionOf(peer.replaceCertificates(mismatched))).to.include({ code: 'BAD_OPTIONS' })
      await visit(first.cert)
      await peer.replaceCertificates(second.issue(server))
      await visit(second.cert)
    })

    it("locks its directory against all other threads, and names the application's call site", async () => {
      for (const thread of [true, false]) {
        const error = await rejectionOf(Peer.open({ id: 1, dataDir: options.dataDir!, thread }))
        expect(error).to.be.instanceOf(ZooKeeperError).and.include({ code: 'DATA_DIR_LOCKED' })
        expect(error.message).to.match(/in this process \(pid \d+\), by [^/]*\S*peer-in-thread\.test\.ts:\d+/)
      }
    })

    it('refuses to share its transport with a second peer', async () => {
      expect((await rejectionOf(Peer.open(options))).message).to.include('transport belongs to another peer')
    })

    it('ends its sessions, its observables and its thread when it closes', async () => {
      await zk.create('/mine', '', { ephemeral: true })
      const statuses = lastValueFrom(peer.status$.pipe(toArray()))
      const closed = peer.close()
      expect(peer.status.state).to.equal('closing')
      expect(await rejectionOf(peer.client())).to.include({ code: 'CLOSED' })
      await closed
      expect([...new Set((await statuses).map(({ state }) => state))]).to.deep.equal(['running', 'closing', 'closed'])
      expect([(await worker).threadId, peer.clientPort, other.view.exists('/mine')]).to.deep.equal([
        -1,
        undefined,
        false,
      ])
      expect(audited.map(({ operation }) => operation)).to.include.members(['serverStart', 'serverStop'])
      expect(peer.health().reasons[0]).to.equal('the peer is closed')
      expect(() => peer.view.get('/')).to.throw('CLOSED')
    })
  })

  it('fails everything when its thread dies, and leaves its directory and socket to the next peer', async () => {
    const options = () => ({ id: 1, dataDir: join(directory, 'dies'), transport: ipc({ path: join(directory, 's') }) })
    const worker = nextWorker()
    await using peer = await Peer.open({ ...options(), thread: true })
    const zk = await peer.client(longTimeouts)
    await zk.create('/kept', 'durable')
    const [lease, mirror] = [await new Lock(zk, '/lock').acquire(), await zk.mirror('/')]
    const last = lastValueFrom(peer.status$)
    void (await worker).terminate()
    expect(await rejectionOf(zk.create('/unanswered'))).to.include({ code: 'CLOSED', outcome: 'unknown' })
    expect(await last).to.include({ state: 'failed', serving: false, leader: undefined })
    expect([lease.signal.aborted, mirror.state, peer.health().ok]).to.deep.equal([true, 'stale', false])
    expect(peer.status.error!.message).to.include("INTERNAL: the peer's thread has died")
    expect(await rejectionOf(peer.client())).to.include({ code: 'INTERNAL' })
    expect(await rejectionOf(peer.serving())).to.include({ code: 'INTERNAL' })
    await using next = await Peer.open(options())
    expect((await (await next.client(longTimeouts)).get('/kept')).value).to.equal('durable')
  })

  it('does not open if its thread dies first', async () => {
    void nextWorker().then(worker => worker.terminate())
    expect(await rejectionOf(Peer.open({ id: 1, dataDir: ':memory:', thread: true }))).to.include({ code: 'INTERNAL' })
  })

  it("cannot open a directory that the main thread holds, and names the application's call site", async () => {
    const options = { id: 1, dataDir: join(directory, 'main') }
    await using _peer = await Peer.open(options)
    for (const thread of [true, false]) {
      const { message } = await rejectionOf(Peer.open({ ...options, thread }))
      expect(message).to.match(/^DATA_DIR_LOCKED.*, by [^/]*\S*peer-in-thread\.test\.ts:\d+/)
    }
  })

  it('names the options that cannot be sent to the thread', async () => {
    const refusal = async (more: object) =>
      (await rejectionOf(Peer.open({ id: 1, dataDir: ':memory:', thread: true, ...more }))).message
    const transport = memory({ network: memoryNetwork(), name: 'one' })
    const scheme = { name: 'own', authenticates: true, authenticate() {}, acceptsId() {}, matches() {}, userName() {} }
    expect(await refusal({ transport, clock: steadyClock, authSchemes: [scheme] })).to.match(
      /^BAD_OPTIONS: thread: true cannot .*: transport \(use tcp\(\) or ipc\(\)\), authSchemes, clock$/,
    )
    expect(await refusal({ transport: new Proxy(tcp({ port: 0 }), {}) })).to.include('transport (use')
    expect(await refusal({ historyKept: new Proxy({}, {}) })).to.include('historyKept (use plain data)')
    expect(await refusal({ thread: 'yes' })).to.equal('BAD_OPTIONS: thread must be true or false')
  })

  it('does not expose the secret of a transport that can be sent to the thread', () => {
    const secret = 'a secret of enough bytes'
    expect(inspect(tcp({ port: 0, secret }), { showHidden: true, depth: 9 })).not.to.include(secret)
  })
})
