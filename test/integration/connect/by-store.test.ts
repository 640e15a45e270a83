/** Clients that find their fleet in its store, over real sockets. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import {
  type ConnectOptions,
  connect,
  digestOf,
  durable,
  json,
  Peer,
  type PeerOptions,
  Permission,
  settings,
  start,
} from '../../../lib/index.ts'
import { Bus, Lock } from '../../../lib/recipes/index.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard, leavesNothing, refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

const secret = 'the secret of this fleet'
const OTHER = 'the secret of another fleet'

describe('a client of a store', function () {
  this.timeout(60_000)
  const opened: { close(): Promise<void> }[] = []
  let shared: MemoryStore
  let store: Store
  beforeEach(() => {
    shared = new MemoryStore()
    store = shared.open()
  })
  afterEach(async () => {
    for (const each of opened.splice(0)) await each.close()
  })
  leavesNothing()

  async function member(options: Partial<PeerOptions> = {}): Promise<Peer> {
    const transport = tcp({ port: 0, secret })
    const autopilot = { stay: 'temporary' } as const
    const peer = await Peer.open({
      store: shared.open(),
      dataDir: ':memory:',
      bootstrap: 'single',
      autopilot,
      transport,
      ...options,
    })
    opened.push(peer)
    await peer.serving()
    return peer
  }

  function readOnly(read: Store['read'] = (...given) => store.read(...given)): Store {
    const refuse = () => expect.fail('the client may only read')
    return { maxBytes: store.maxBytes, read, write: refuse, delete: refuse, close: refuse }
  }

  async function client(options: ConnectOptions<unknown> = {}, target = readOnly()) {
    const zk = await connect(target, { secret, codec: json, sessionTimeoutMs: 30_000, ...options })
    opened.unshift(zk)
    return zk
  }

  async function started(url: string, more = {}) {
    const zk = await start({ env: { VIVARIUM_CONNECT: url, VIVARIUM_SECRET: secret, ...more }, logger: new Heard() })
    opened.unshift(zk)
    return zk
  }

  describe('with the default log level of start()', () => {
    const folder = testFolder()
    const { warn } = console
    afterEach(() => {
      console.warn = warn
    })

    it('logs a changed secret file, and a start with two secrets', async () => {
      const counts: string[] = []
      console.warn = line => counts.push(...(/read the secret file .*secrets=(\d)/.exec(line)?.slice(1) ?? []))
      const file = join(folder, 'secret')
      const url = pathToFileURL(join(folder, 'store')).href
      const env = { VIVARIUM_CONNECT: url, VIVARIUM_SECRET_FILE: file }
      await member({ store: url })
      writeFileSync(file, secret)
      await (await start({ env })).close()
      writeFileSync(file, `${OTHER}\n${secret}`)
      opened.unshift(await start({ env }))
      expect(counts).to.eql(['2'])
      writeFileSync(file, secret)
      await eventually(async () => expect(counts).to.eql(['2', '1']), 30_000)
    })
  })

  /** A slow machine may not get as far as the cause within one timeout. */
  const failsWith = (why: RegExp, options: ConnectOptions<unknown> = {}, target?: Store) =>
    eventually(async () => {
      const { message } = await refused(client({ connectTimeoutMs: 200, ...options }, target), 'CONNECTION_LOSS')
      expect(message, message).to.match(why)
    })

  it('A40: keeps its lease through a rollout, in which no call fails', async () => {
    let old = await member()
    const zk = await client()
    const lease = await new Lock(zk, '/lock').acquire()
    await zk.create('/count', 0)
    let [count, isOver] = [0, false]
    const write = async () => {
      while (!isOver) await zk.set('/count', 0, { version: count++ })
    }
    const rollOut = async () => {
      for (let step = 0; step < 2; step++) {
        const next = await member()
        await old.close()
        old = next
      }
    }
    await Promise.all([write(), write(), rollOut().finally(() => (isOver = true))])
    expect((await zk.get('/count')).stat.version).to.equal(count)
    expect(lease.signal.aborted).to.equal(false)
    expect(Object.keys(old.memberList.members)).to.have.length(1)
  })

  it('names a move, in the new store and in the old one', async () => {
    const old = await member()
    const target = new MemoryStore()
    const seeds = Object.values(old.memberList.members).map(({ address }) => address)
    const next = await member({ store: target.open(), join: seeds })
    await failsWith(/a fleet is moving to this store/, {}, target.open())
    const warnings: string[] = []
    const logger = { debug() {}, info() {}, error() {}, warn: (message: string) => void warnings.push(message) }
    await eventually(async () => {
      await (await client({ logger })).close()
      expect(warnings.join()).to.include('may have moved to another store')
    })
    await old.close()
    await next.close()
    await failsWith(/may have moved to another store/)
  })

  it('suggests the URL for a bare directory', async () => {
    const { message } = await refused(started('/var/shop'), 'BAD_OPTIONS')
    expect(message).to.include('file:///var/shop').and.not.include('VIVARIUM_SECRET')
  })

  it('follows a rollout while its store does not answer', async () => {
    const old = await member()
    let reads = 0
    const once = readOnly((...given) => (++reads === 1 ? store.read(...given) : new Promise(() => undefined)))
    const zk = await client({}, once)
    await member()
    // The first brings the event of the new list, and the second follows the client's read of it.
    await zk.sync('/')
    await zk.sync('/')
    await old.close()
    await zk.create('/after', 1)
  })

  it('starts before its fleet, has settings, durable() and the bus, and goes on after a restore', async () => {
    const url = pathToFileURL(testFolder()).href
    const zk = await started(url, { VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_ENSEMBLE: 'shop' })
    await eventually(() => expect(zk.health().reasons.join()).to.include('no fleet has started in this store'))
    const first = await member({ store: url, ensemble: 'shop' })
    await zk.create('/config', { retries: 2 })
    await durable(zk)
    const config = await settings(zk, '/config', { defaults: { retries: 1 } })
    expect([zk.peer, zk.health().ok, config.value.retries]).to.eql([undefined, true, 2])

    await first.close()
    await eventually(() => expect(zk.health().reasons.join()).to.include('the fleet of this store has stopped'))
    const embedded = await (await member({ store: url, ensemble: 'shop' })).client({ codec: json })
    await embedded.set('/config', { retries: 3 })
    await eventually(() => expect(config.value.retries).to.equal(3))

    await using own = await Bus.open(zk, '/bus')
    await using other = await Bus.open(embedded, '/bus')
    await own.serve('answer', () => 42)
    expect(await other.request('answer', 'key', 0)).to.equal(42)
  })

  it('carries more data than a connection buffers', async () => {
    await member()
    const zk = await client()
    const value = 'x'.repeat(900_000)
    await zk.create('/large', value)
    const read = await Promise.all(Array.from({ length: 24 }, () => zk.get('/large')))
    expect(read.every(each => each.value === value)).to.equal(true)
  })

  it("obeys ACLs, and needs neither the client port's login nor room in its limits", async () => {
    const sasl = { users: { operator: 'password' }, superUsers: ['operator'] }
    const clientPort = { port: 0, sasl, connectionsPerAddressMax: 1 }
    const embedded = await (await member({ clientPort, enforceAuthSchemes: ['sasl'] })).client({ codec: json })
    const acl = [{ scheme: 'digest', id: digestOf('alice:password'), perms: Permission.ALL }]
    await embedded.create('/private', 1, { acl })
    const zk = await client()
    expect(await zk.whoAmI()).to.eql([{ scheme: 'ip', user: '127.0.0.1' }])
    await refused(zk.get('/private'), 'NO_AUTH')
    await (await client({ auth: [{ scheme: 'digest', credentials: 'alice:password' }] })).get('/private')
    await (await client({ sasl: { username: 'operator', password: 'password' } })).get('/private')
  })

  it('A41: needs the certificate that the peers require, and checks theirs', async () => {
    const [authority, other] = [makeAuthority(), makeAuthority('another authority')]
    const ca = authority.cert
    const tls = { ca, ...authority.issue({ names: ['ip:127.0.0.1'] }) }
    await member({ transport: tcp({ port: 0, tls }), storeSecret: secret })
    await (await client({ tls: { ca, ...authority.issue({ names: ['worker'] }) } })).create('/a', 1)
    await failsWith(/may require TLS/)
    await failsWith(/no certificate/, { tls: { ca } })
    await failsWith(/the certificate/, { tls: { ca, ...other.issue() } })
    await failsWith(/is not trusted/, { tls: { ...tls, ca: other.cert } })
    await failsWith(/is not trusted/, { tls: { ...tls, servername: 'elsewhere' } })
  })

  it('A41: is refused with the secret of the store alone', async () => {
    await member({ transport: tcp({ port: 0, secret: OTHER }), storeSecret: secret })
    await failsWith(/shared secret/)
    await client({ secret: [secret, OTHER] })
  })

  it('A41: gets no session from another fleet that has the address and the secret', async () => {
    const [port] = (await freePorts(1)) as [number]
    const former = await member({ transport: tcp({ port, secret }) })
    const record = await store.read('record', new AbortController().signal)
    await former.close()
    await member({ transport: tcp({ port, secret }), store: new MemoryStore().open() })
    const stale = readOnly(async () => record)
    await failsWith(/belongs to another fleet/, {}, stale)
  })

  it('follows its secret file', async () => {
    const secretFile = join(testFolder(), 'secret')
    writeFileSync(secretFile, secret)
    const old = await member({ transport: tcp({ port: 0, secret: [secret, OTHER] }) })
    const zk = await client({ secret: undefined, secretFile, onExpiry: 'renew' })
    await old.close()
    await member({ transport: tcp({ port: 0, secret: OTHER }) })
    writeFileSync(secretFile, OTHER)
    await eventually(() => zk.sync('/'))
  })

  it('names a wrong secret, a stopped fleet and a store that fails', async () => {
    const url = pathToFileURL(testFolder()).href
    await member({ store: url })
    expect((await refused(connect(url, { secret: OTHER }), 'STORE_SECRET_WRONG')).message).to.include('another secret')
    const env = { VIVARIUM_CONNECT: url, VIVARIUM_SECRET: OTHER }
    await refused(start({ env, wait: true, logger: new Heard() }), 'STORE_SECRET_WRONG')
    await (await member()).close()
    await failsWith(/the fleet of this store has stopped/)
    const failing = readOnly(() => Promise.reject(new Error('forbidden')))
    await failsWith(/the store cannot read "record": forbidden/, {}, failing)
  })

  it('refuses options and variables that do not fit', async () => {
    const url = pathToFileURL(testFolder()).href
    const calls = {
      'secret or secretFile is missing': () => connect(url),
      'at least 16 bytes': () => connect(url, { secret: 'short' }),
      'cannot be read': () => connect(url, { secretFile: join(testFolder(), 'missing') }),
      'three slashes': () => connect('file://relative', { secret }),
      'need the URL of a store': () => connect(`unix:${testFolder()}/socket`, { secret }),
      'VIVARIUM_SECRET is missing': () => started(url, { VIVARIUM_SECRET: '' }),
      'cannot be used with VIVARIUM_STORE': () => started(url, { VIVARIUM_STORE: url }),
    }
    for (const [why, call] of Object.entries(calls))
      expect((await refused(call(), 'BAD_OPTIONS')).message).to.include(why)
  })
})
