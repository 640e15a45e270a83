/** How a remote client finds, keeps and leaves its servers, on a manual clock. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/client/client.ts'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { text } from '../../../../lib/client/values/codec.ts'
import { parseConnectString } from '../../../../lib/zookeeper/client/connect-string.ts'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import { openChannelEnsemble } from '../../../simulation/channels/channel-ensemble.ts'
import { ScriptedServers } from './scripted-servers.ts'

const failure = (call: Promise<unknown>) =>
  call.then(
    () => expect.fail('it succeeded'),
    (error: Error) => error.message,
  )

function statesOf<T>(zk: Client<T>): string[] {
  const states: string[] = []
  zk.state$.subscribe(state => states.push(state))
  return states
}

describe('connect', () => {
  let servers: ScriptedServers
  beforeEach(() => {
    servers = new ScriptedServers()
  })
  afterEach('no socket or timer is left', async () => {
    await servers.advance(0)
    expect([servers.open.size, servers.clock.pending]).to.deep.equal([0, 0])
  })

  describe('the search for a server', () => {
    it('spreads clients over all servers and addresses', async () => {
      servers.names.set('c', async () => ['c1', 'c2'])
      for (let seed = 1; seed <= 40; seed++) await (await servers.connect('a,b,c', {}, seed)).close()
      expect([...new Set(servers.dialled.map(({ address }) => address))]).to.have.members(['a', 'b', 'c1', 'c2'])
    })

    it('names each address and why it failed, after connectTimeoutMs', async () => {
      servers.names.set('zk', async () => ['a', 'b', 'c'])
      servers.names.set('typo', () => Promise.reject(new Error('ENOTFOUND')))
      servers.names.set('slow', () => new Promise(() => undefined))
      servers.moods.set('a', 'refusing').set('b', 'silent').set('c', 'foreign')
      const failed = failure(servers.connect('zk,typo:1,slow', { connectTimeoutMs: 3000 }))
      await servers.advance(3000)
      for (const part of [
        'CONNECTION_LOSS',
        'within 3000 ms',
        'zk:2181 (a): ECONNREFUSED',
        'zk:2181 (b): no answer within',
        "zk:2181 (c): the answer is not in ZooKeeper's protocol",
        'typo:1: ENOTFOUND',
        'slow:2181: no answer within',
      ])
        expect(await failed).to.include(part)
    })

    it('backs off between rounds, and resolves the name again', async () => {
      servers.moods.set('zk', 'refusing')
      const connected = servers.connect('zk')
      await servers.advance(10_000)
      expect(servers.dialled.length).to.be.within(12, 28)
      servers.names.set('zk', async () => ['moved'])
      await servers.advance(1000)
      await (await connected).close()
    })

    it('keeps the last addresses while DNS fails, and tries the lost one last', async () => {
      servers.names.set('zk', async () => ['a', 'b'])
      const zk = await servers.connect('zk')
      servers.names.set('zk', () => Promise.reject(new Error('EAI_AGAIN')))
      for (let losses = 0; losses < 8; losses++) {
        const lost = servers.address
        servers.hangUp()
        await servers.advance(30)
        expect(servers.address).to.not.equal(lost)
      }
      await zk.close()
    })

    for (const [stage, answers] of [
      ['TCP or TLS', -1],
      ['the connect request', 0],
      ['authentication', 1],
    ] as const) {
      for (const list of ['a', 'a,b,c']) {
        it(`keeps its session after refusals and two connections that are silent in ${stage}: ${list}`, async () => {
          const zk = await servers.connect(list, { auth: [{ scheme: 'digest', credentials: 'a:b' }] })
          const states = statesOf(zk)
          for (const address of list.split(',')) servers.moods.set(address, 'refusing')
          servers.hangUp()
          await servers.advance(2000)
          servers.moods.clear()
          servers.stalls.push(answers, answers)
          await servers.advance(8000)
          expect(states).to.deep.equal(['connected', 'connecting', 'connected'])
          await zk.close()
        })
      }
    }

    it('dials again for its first session if a connection is silent in SASL', async () => {
      servers.stalls.push(1, 1)
      const failed = failure(servers.connect('a', { sasl: { username: 'a', password: 'b' }, connectTimeoutMs: 3000 }))
      await servers.advance(3000)
      expect(await failed).to.include('no answer within 1000 ms')
      expect(servers.dialled).to.have.length(2)
    })

    it('keeps its session while DNS is silent', async () => {
      const zk = await servers.connect('a')
      const states = statesOf(zk)
      servers.names.set('a', () => new Promise(() => undefined))
      servers.hangUp()
      await servers.advance(6000)
      expect(states.at(-1)).to.equal('connected')
      await zk.close()
    })

    for (const [delayMs, dials] of [
      [1000, 1],
      [4000, 3],
    ] as const) {
      it(`reaches a server that takes ${delayMs} ms for each step of the handshake`, async () => {
        servers.delayMs = delayMs
        const connected = servers.connect('a')
        await servers.advance(3 * delayMs)
        expect(servers.dialled).to.have.length(dials)
        servers.delayMs = 0
        await (await connected).close()
      })
    }

    it('ends by its signal', async () => {
      servers.moods.set('a', 'silent')
      const controller = new AbortController()
      const failed = failure(servers.connect('a', { signal: controller.signal }))
      await servers.advance(10)
      controller.abort()
      expect(await failed).to.match(/^ABORTED/)
    })
  })

  describe('a connection', () => {
    it('sends the calls of one turn in one write', async () => {
      const zk = await servers.connect('a')
      servers.writes.length = 0
      await Promise.all(Array.from({ length: 100 }, () => zk.exists('/a')))
      expect(servers.writes.map(write => write.length)).to.deep.equal([100])
      await zk.close()
    })

    it('sends its watches again in requests that fit frameBytesMax', async () => {
      const zk = await servers.connect('a', { frameBytesMax: 1024 })
      for (let at = 0; at < 500; at++) zk.events$(`/€${at}`).subscribe()
      servers.hangUp()
      await servers.advance(200)
      expect(servers.dialled).to.have.length(2)
      await zk.close()
    })

    it('sends credentials, then watches, then calls, to the next server', async () => {
      const zk = await servers.connect('a,b', { auth: [{ scheme: 'digest', credentials: 'a:b' }] })
      await zk.addAuth('digest', 'c:d')
      zk.events$('/a').subscribe()
      await servers.advance(0)
      servers.hangUp()
      await servers.advance(0)
      servers.writes.length = 0
      await Promise.all([zk.exists('/a'), servers.advance(30)])
      const { auth, whoAmI, setWatches2, exists } = OpCode
      expect(servers.writes.flat()).to.deep.equal([auth, whoAmI, auth, setWatches2, exists])
      await zk.close()
    })
  })

  describe('a session', () => {
    const owner = async (list: string): Promise<Client> => {
      const zk = await servers.connect(list)
      await failure(zk.create('/lock', undefined, { ephemeral: true }))
      return zk
    }

    for (const [server, mood, heldMs] of [
      ['vivarium', 'cut off', 9900],
      ['Apache', 'cut off', 7400],
      ['Apache', 'deposed', 7400],
    ] as const) {
      it(`is not held longer by the answers of a server that is ${mood}: ${server}`, async () => {
        servers.isVivarium = server === 'vivarium'
        const zk = await owner('a')
        const states = statesOf(zk)
        await servers.advance(20_000)
        servers.moods.set('a', mood)
        for (let ms = 0; ms < heldMs; ms += 100) {
          expect(internalsOf(zk).session?.heldUntil).to.equal(20_000 + heldMs)
          zk.exists('/').catch(() => undefined)
          await servers.advance(100)
        }
        expect(states.at(-1)).to.equal('expired')
      })

      it(`leaves a server that is ${mood} in time: ${server}`, async () => {
        servers.isVivarium = server === 'vivarium'
        const zk = await owner('a,b')
        const states = statesOf(zk)
        await servers.advance(20_000)
        servers.moods.set(servers.address, mood)
        await servers.advance(20_000)
        expect(states).to.deep.equal(['connected', 'connecting', 'connected'])
        await zk.close()
      })
    }

    for (const server of ['vivarium', 'Apache']) {
      it(`is resumed in time although all other servers but one are silent: ${server}`, async () => {
        servers.isVivarium = server === 'vivarium'
        const list = [...'abcdefg']
        const zk = await owner(list.join())
        const states = statesOf(zk)
        await servers.advance(5000)
        servers.moods.set(servers.address, 'silent')
        servers.stalls.push(...list.slice(2).map(() => -1))
        await servers.advance(10_000)
        expect(states).to.deep.equal(['connected', 'connecting', 'connected'])
        await zk.close()
      })

      it(`is resumed in time at one of many distant servers: ${server}`, async () => {
        servers.isVivarium = server === 'vivarium'
        servers.delayMs = 200
        const opened = owner([...'abcdefghijklmnopqrstuvwxyz'].join())
        await servers.advance(5000)
        const states = statesOf(await opened)
        servers.moods.set(servers.address, 'cut off')
        await servers.advance(11_000)
        expect(states).to.deep.equal(['connected', 'connecting', 'connected'])
        servers.delayMs = 0
        await (await opened).close()
      })
    }

    it('is not held longer by resuming it at a deposed leader', async () => {
      servers.isVivarium = false
      const states = statesOf(await owner('a'))
      servers.moods.set('a', 'deposed')
      await servers.advance(9900)
      expect(states).to.deep.equal(['connected', 'connecting', 'expired'])
    })

    it('without ephemerals costs Apache ZooKeeper no write, and expires when no server is heard', async () => {
      servers.isVivarium = false
      const states = statesOf(await servers.connect('a'))
      await servers.advance(20_000)
      expect(servers.writes.flat()).to.not.include(OpCode.multi)
      servers.moods.set('a', 'silent')
      await servers.advance(9890)
      expect(states.at(-1)).to.equal('connecting')
      await servers.advance(10)
      expect(states.at(-1)).to.equal('expired')
    })
  })

  describe('a read-only server', () => {
    it('answers reads and streams as stale, until it has a leader again', async () => {
      const peer = { readOnlyModeEnabled: true, localSessionsEnabled: true }
      const ensemble = await openChannelEnsemble(3, { seed: 1, peer })
      const zk = await ensemble.connect(1, { readOnly: true, sessionTimeoutMs: 30_000, codec: text })
      await zk.create('/a', 'old')
      const mirror = await zk.mirror('/a')
      const seen: unknown[] = []
      zk.data$('/a').subscribe(({ value, stale }) => seen.push([value, stale]))
      ensemble.partition([[1], [2, 3]])
      await ensemble.advance(90_000)
      await (await ensemble.client(2, { codec: text })).set('/a', 'new')
      expect([(await zk.get('/a')).value, mirror.state, ...statesOf(zk)]).to.deep.equal(['old', 'stale', 'suspended'])
      expect(await failure(zk.set('/a', 'mine'))).to.match(/^NOT_READ_ONLY/)
      expect(await failure(zk.get('/a', { fresh: true }))).to.match(/^NOT_READ_ONLY/)
      ensemble.heal()
      await ensemble.advance(30_000)
      expect(seen).to.deep.equal([
        ['old', false],
        ['old', true],
        ['new', false],
      ])
      expect([mirror.get(), mirror.state]).to.deep.equal(['new', 'live'])
      await zk.close()
      await ensemble.close()
    })

    it('is the last choice, and is left when a server has a leader', async () => {
      const zk = await servers.connect('a,b', { readOnly: true })
      const states = statesOf(zk)
      servers.moods.set(servers.address === 'a' ? 'b' : 'a', 'read-only')
      servers.hangUp()
      await servers.advance(100)
      expect(states.splice(0)).to.deep.equal(['connected', 'connecting', 'connected'])
      servers.moods.set('a', 'read-only').set('b', 'read-only')
      servers.hangUp()
      await servers.advance(30_000)
      servers.moods.set('b', 'serving')
      await servers.advance(2000)
      expect(states).to.deep.equal(['connecting', 'suspended', 'connecting', 'connected'])
      await zk.close()
    })

    it('does not keep a session with ephemerals alive', async () => {
      const zk = await servers.connect('a', { readOnly: true })
      await failure(zk.create('/lock', undefined, { ephemeral: true }))
      const states = statesOf(zk)
      servers.moods.set('a', 'read-only')
      servers.hangUp()
      await servers.advance(9900)
      expect(states).to.deep.equal(['connected', 'connecting', 'expired'])
    })
  })

  describe('its arguments', () => {
    it('have a default port, IPv6 addresses in brackets, and a chroot', () => {
      expect(parseConnectString(' zk1, 10.0.0.1:2182,[::1]:2183/a/b\r\n')).to.deep.equal({
        servers: [
          { host: 'zk1', port: 2181 },
          { host: '10.0.0.1', port: 2182 },
          { host: '::1', port: 2183 },
        ],
        chroot: '/a/b',
      })
    })

    for (const wrong of [
      'host=db password=hunter2',
      '"host=db password=hunter2,,"',
      'app:hunter2/a@db/shop',
      '/run password=hunter2',
      'db/a//password=hunter2',
      'sqlserver://db;password=hunter2',
    ])
      it(`are not quoted if they may have a password: ${wrong}`, () => {
        expect(() => parseConnectString(wrong)).to.throw(/^BAD_ARGUMENTS(?!.*hunter2)/)
      })

    for (const wrong of ['', 'a,,b', 'a:0', 'a:70000', 'a:b', '::1', 'a/b/', 'a:1/x,b:1/x', 'zk://a', 'unix:', '/a', 1])
      it(`are refused: ${JSON.stringify(wrong)}`, async () => {
        expect(await failure(servers.connect(wrong as string))).to.match(/^BAD_ARGUMENTS/)
      })

    it('are refused with the spelling that was meant', async () => {
      expect(await failure(servers.connect('/run/app.sock'))).to.include('write unix:/run/app.sock')
      expect(await failure(servers.connect('zk://a:1,b:2/app'))).to.include('write a:1,b:2/app')
      expect(await failure(servers.connect('a:1,'))).to.include('"a:1," has an empty entry')
      expect(await failure(servers.connect('a:1;b:2'))).to.include('with commas between')
      expect(await failure(servers.connect('a', { tls: { ca: 'ca.pem' } }))).to.include('{ file: path }')
      expect(await failure(servers.connect('zk://alice:hush@a:1'))).to.not.include('hush')
    })

    it('are refused all at once, without showing a secret', async () => {
      const options = {
        sasl: { password: 'hush' },
        auth: ['hush'],
        tls: { ca: 'hush.pem', key: 'hush' },
        readOnly: 1,
        identities: [],
        connectTimeoutMs: 0,
        frameBytesMax: 1,
        logger: {},
        timeout: -1,
        tpyo: 1,
      }
      const message = await failure(servers.connect('a', options as never))
      for (const name of ['BAD_OPTIONS', 'tls.ca', 'tls.key', ...Object.keys(options)])
        expect(message).to.match(new RegExp(`(^|[:;] )${name}[: ]`))
      expect(message).to.not.include('hush')
      expect(await failure(servers.connect('a', null as never))).to.match(/^BAD_OPTIONS/)
      expect(await failure(servers.connect('a', { tls: { ca: Buffer.from('x') } }))).to.match(
        /^BAD_OPTIONS: tls.ca: it/,
      )
      expect(servers.dialled).to.deep.equal([])
    })
  })
})
