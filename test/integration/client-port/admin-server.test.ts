/** The AdminServer over HTTP. test/zookeeper/differential compares each command's content with ZooKeeper's. */
import { request } from 'node:http'
import { connect } from 'node:net'
import { expect } from 'chai'
import { type AdminServerOptions, type AuditEvent, digestOf, Peer, text } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { WireClient } from '../../support/zookeeper/wire-client.ts'

describe('the AdminServer', () => {
  const peers: Peer[] = []

  async function open(adminServer: number | AdminServerOptions = 0, more = {}): Promise<Peer> {
    const peer = await Peer.open({
      id: 1,
      dataDir: ':memory:',
      tickMs: 100,
      clock: steadyClock,
      clientPort: { port: 0, adminServer },
      ...more,
    })
    peers.push(peer)
    return peer
  }
  afterEach(() => Promise.all(peers.splice(0).map(peer => peer.close())))

  async function answer(
    peer: Peer,
    path: string,
    method = 'GET',
  ): Promise<{ readonly status: number; readonly text: string }> {
    const { host, port } = peer.adminServer!
    return new Promise((resolve, reject) => {
      const asked = request({ host, port, path, method, agent: false }, response => {
        let text = ''
        response.on('data', chunk => {
          text += chunk
        })
        response.on('end', () => resolve({ status: response.statusCode!, text }))
      })
      asked.on('error', reject)
      asked.end()
    })
  }

  it('listens on loopback, and only if configured', async () => {
    const { adminServer } = await open()
    expect(adminServer?.host).to.equal('127.0.0.1')
    expect((await open(0, { id: 2, clientPort: 0 })).adminServer).to.equal(undefined)
  })

  it('reports session ids without rounding', async () => {
    const peer = await open()
    await peer.serving()
    const client = await WireClient.connect(peer.clientPort!.port)
    const { text } = await answer(peer, '/commands/connections')
    expect(text).to.include(`"session_id" : ${BigInt.asIntN(64, BigInt(`0x${client.session.session}`))},`)
  })

  it('lists its commands, under the path that it was given', async () => {
    const peer = await open({ port: 0, path: '/zk/admin' })
    for (const path of ['/zk/admin', '/zk/admin/']) {
      const { status, text } = await answer(peer, path)
      expect(status).to.equal(200)
      expect(text).to.include('<a href="/zk/admin/server_stats">server_stats</a>')
    }
  })

  it('serves no other path, and accepts only queries', async () => {
    const peer = await open()
    for (const path of ['/', '/commandsruok', '//', '/%', '/?commands/ruok'])
      expect([path, (await answer(peer, path)).status]).to.deep.equal([path, 404])
    for (const method of ['POST', 'PUT', 'DELETE', 'OPTIONS'])
      expect([method, (await answer(peer, '/commands/stat_reset', method)).status]).to.deep.equal([method, 405])
    expect(await answer(peer, '/commands/ruok', 'HEAD')).to.deep.equal({ status: 200, text: '' })
  })

  it('reports that the peer is not serving, and still answers commands that need no quorum', async () => {
    const transport = memory({ network: memoryNetwork(), name: '1' })
    const peer = await open(0, { members: { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }, transport })
    expect(JSON.parse((await answer(peer, '/commands/srvr')).text)).to.deep.equal({
      command: 'srvr',
      error: 'This ZooKeeper instance is not currently serving requests',
    })
    expect(JSON.parse((await answer(peer, '/commands/gtmk')).text)).to.deep.include({ tracemask: 306, error: null })
  })

  it('closes an idle connection', async () => {
    const peer = await open({ port: 0, idleTimeoutMs: 50 })
    const socket = connect(peer.adminServer!.port, '127.0.0.1')
    await new Promise(resolve => socket.once('close', resolve).resume())
  })

  it('closes with its peer, even with open connections (R3)', async () => {
    const peer = await open()
    const socket = connect(peer.adminServer!.port, '127.0.0.1')
    await new Promise(resolve => socket.once('connect', resolve))
    const gone = new Promise(resolve => socket.once('close', resolve).resume())
    await peer.close()
    await gone
    expect(peer.adminServer).to.equal(undefined)
  })

  it('warns of a port that is taken, and its peer serves without it', async () => {
    const { port } = (await open()).adminServer!
    const warnings: unknown[][] = []
    const quiet = () => {}
    const logger = {
      debug: quiet,
      info: quiet,
      warn: (...reported: unknown[]) => warnings.push(reported),
      error: quiet,
    }
    const peer = await open(port, { id: 2, logger })
    await peer.serving()
    const client = await WireClient.connect(peer.clientPort!.port)
    expect([client.response.timeOut, peer.adminServer]).to.deep.equal([2000, undefined])
    const [message, fields] = warnings[0]!
    expect(message).to.equal('the AdminServer cannot listen; the peer serves without it')
    expect(fields)
      .to.have.property('error')
      .that.matches(/PORT_IN_USE: adminServer 127\.0\.0\.1:\d+: /)
  })

  it('refuses invalid options', async () => {
    const code = (adminServer: unknown) =>
      open(adminServer as number, { id: 2 }).then(
        () => 'none',
        error => error.message,
      )
    expect(await code({ port: -1, hosts: 1, path: 'commands' })).to.equal(
      'BAD_OPTIONS: clientPort.adminServer.port must be a whole number from 0 to 65535; ' +
        'clientPort.adminServer.hosts is not an option; clientPort.adminServer.path must be a path such as /commands',
    )
    expect(await code('8080')).to.include('clientPort.adminServer must be a port, or an object such as { port: 8080 }')
  })

  describe('snapshot', () => {
    const ROOT = 'digest root:secret'
    const events: AuditEvent[] = []
    beforeEach(() => events.splice(0))

    /** Opens a peer whose root belongs to one user and is readable by all. */
    async function guarded(more: Partial<AdminServerOptions> = { snapshots: true }): Promise<Peer> {
      const peer = await open({ port: 0, ...more }, { audit: (event: AuditEvent) => events.push(event) })
      await peer.serving()
      await using client = await peer.client({ codec: text })
      await client.create('/a', 'data')
      const acl = (perms: number) => ({ perms, scheme: 'digest', id: digestOf('root:secret') })
      await client.setAcl('/', [acl(1), acl(2), acl(4), acl(24), { perms: 1, scheme: 'world', id: 'anyone' }])
      return peer
    }
    const ask = (peer: Peer, authorization?: string, query = '', method = 'GET') =>
      fetch(`http://127.0.0.1:${peer.adminServer!.port}/commands/snapshot${query}`, {
        method,
        ...(authorization && { headers: { authorization } }),
      })

    it('requires every permission on the root, each checked on its own (CVE-2025-58457)', async () => {
      const peer = await guarded()
      const status = async (authorization?: string) => (await ask(peer, authorization)).status
      expect(await status()).to.equal(401)
      for (const wrong of ['', 'x509 a', 'nothing a:b', `${ROOT} more`])
        expect([wrong, await status(wrong)]).to.deep.equal([wrong, 401])
      for (const others of ['ip', 'digest root:wrong'])
        expect([others, await status(others)]).to.deep.equal([others, 403])
      expect(await status(ROOT)).to.equal(200)
    })

    it('is audited, whatever the outcome', async () => {
      const peer = await guarded()
      for (const authorization of ['nothing a:b', 'ip', ROOT]) await (await ask(peer, authorization)).arrayBuffer()
      const asked = events.filter(({ operation }) => operation === 'snapshot')
      expect(asked.map(({ result, path, address }) => [result, path, address])).to.deep.equal(
        ['AUTH_FAILED', 'NO_AUTH', 'OK'].map(result => [result, '/', '127.0.0.1']),
      )
      expect(asked[2]!.identities).to.deep.equal([{ scheme: 'digest', user: 'root' }])
    })

    it('has all acknowledged writes, as the header says, and omits the bytes on request', async () => {
      const peer = await guarded()
      const whole = await ask(peer, ROOT)
      const bytes = Buffer.from(await whole.arrayBuffer())
      expect(bytes.includes('/a\0\0\0\x04data')).to.equal(true)
      expect(BigInt(whole.headers.get('last_zxid')!) >= peer.view.get('/')!.stat.mzxid).to.equal(true)
      const [head, meta] = [await ask(peer, ROOT, '', 'HEAD'), await ask(peer, ROOT, '?streaming=false')]
      for (const { headers } of [whole, head, meta]) expect(headers.get('snapshot_size')).to.equal(String(bytes.length))
      expect(await head.text()).to.equal('')
      expect(await meta.json()).to.deep.equal({ command: 'snapshot', error: null })
    })

    it('runs one at a time, and ends when its client disconnects', async () => {
      const peer = await guarded()
      await using client = await peer.client()
      await Promise.all(Array.from({ length: 40 }, (_, n) => client.create(`/large-${n}`, new Uint8Array(1_000_000))))
      const stopped = new AbortController()
      const slow = await fetch(`http://127.0.0.1:${peer.adminServer!.port}/commands/snap`, {
        headers: { authorization: ROOT },
        signal: stopped.signal,
      })
      expect((await ask(peer, ROOT)).status).to.equal(429)
      const gone = slow.arrayBuffer().catch(() => 'gone')
      stopped.abort()
      expect(await gone).to.equal('gone')
      // The server notices the closed connection a little later.
      for (let status = 429; status !== 200;) {
        const next = await ask(peer, ROOT, '?streaming=false')
        expect([200, 429]).to.include(next.status)
        ;({ status } = next)
      }
    })

    it('may take longer to start than the idle timeout', async () => {
      const storage = memoryStorage()
      const peer = await open({ port: 0, snapshots: true, idleTimeoutMs: 50 }, { dataDir: undefined, storage })
      await peer.serving()
      const readSnapshot = storage.readSnapshot.bind(storage)
      Object.assign(storage, {
        async readSnapshot() {
          // A connection that is silent from now on times out first. So the snapshot takes longer to begin than
          // `idleTimeoutMs`.
          const silent = connect(peer.adminServer!.port, '127.0.0.1')
          await new Promise(resolve => silent.once('close', resolve).resume())
          return readSnapshot()
        },
      })
      expect((await ask(peer, 'ip')).status).to.equal(200)
    })

    it('is off by default, and there is no restore', async () => {
      const peer = await guarded({})
      const refused = await ask(peer, ROOT)
      expect([refused.status, await refused.json()]).to.deep.equal([
        503,
        { command: 'snapshot', error: 'Snapshots are not enabled' },
      ])
      const { status, text } = await answer(peer, '/commands/restore', 'POST')
      expect([status, JSON.parse(text).error]).to.deep.equal([503, 'A peer takes no state but that of its ensemble'])
    })
  })
})
