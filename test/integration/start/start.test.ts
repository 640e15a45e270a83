/** `start` with ports, directories and files, in this process. Needs a build. */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { firstValueFrom, skip } from 'rxjs'
import type * as Library from '../../../lib/index.ts'
import type { StartedClient, StartOptions } from '../../../lib/index.ts'
import type * as Recipes from '../../../lib/recipes/index.ts'
import { builtEntry } from '../../support/built.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard, leavesNothing, refused } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const { Peer, settings, start } = await builtEntry<typeof Library>()
const { Lock } = await builtEntry<typeof Recipes>('recipes')

describe('start', () => {
  leavesNothing()

  describe('with ports and files', function () {
    this.timeout(60_000)
    let folder: string
    let ports: number[]
    let clients: StartedClient[]

    const file = (name: string, content: string | Uint8Array) => {
      writeFileSync(join(folder, name), content)
      return join(folder, name)
    }
    const started = async (env: StartOptions['env'], options: StartOptions = {}) => {
      const zk = await start({ env, logger: new Heard(), ...options })
      clients.push(zk)
      return zk
    }
    const member = (index: number) => ({
      VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
      VIVARIUM_PEER_PORT: `${ports[index]}`,
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_DATA_DIR: join(folder, `${index}`),
    })
    beforeEach(async () => {
      folder = testFolder()
      ports = await freePorts(3)
      clients = []
    })
    afterEach(async () => {
      await Promise.all(clients.map(zk => zk.close()))
    })

    it('boots the first member alone, serves what waits when the others come, renews and leaves', async () => {
      let sleptMs = 0
      const zk = await started(member(0), {
        peer: { clock: { ...steadyClock, now: () => steadyClock.now() + sleptMs } },
      })
      const shop = await settings(zk, '/shop', { defaults: { open: false }, timeout: 100 })
      expect(zk.peer).to.equal(undefined)
      expect(() => shop.value).to.throw('CONNECTION_LOSS')
      expect(zk.health()).to.include({ ok: false, safeToStop: true })
      expect(zk.health().reasons.join()).to.include(`no answer from tcp://127.0.0.1:${ports[1]}`)
      expect(await zk.metrics({ format: 'prometheus' })).to.include('vivarium_health_cause{cause="seed-silent"} 1')
      await refused(zk.get('/', { timeout: 1 }), 'CONNECTION_LOSS')
      await (await zk.mirror('/gone', { wait: false })).close()
      const waiting = [
        firstValueFrom(zk.exists$('/')),
        new Lock(zk, '/lock').run(() => zk.create('/shop', { open: true })),
      ]

      const [second, third] = await Promise.all([1, 2].map(index => started(member(index))))
      await Promise.all(waiting)
      await zk.sync()
      expect([zk.peer?.status.members.length, zk.health().ok, shop.value]).to.deep.equal([3, true, { open: true }])

      await Promise.all([second!.sync(), third!.sync()])
      const renewed = firstValueFrom(zk.session$.pipe(skip(1)))
      sleptMs = 2 * zk.session.timeoutMs
      await renewed
      await zk.set('/shop', { open: false })
      expect(shop.value).to.deep.equal({ open: false })

      third!.signal.addEventListener('abort', () => void third!.close())
      await third!.leave()
      expect(Object.keys((await zk.memberList({ fresh: true })).members)).to.have.length(2)
    })

    it('says in the timeout of a call why it has not joined', async () => {
      const zk = await started(member(0))
      const { message } = await refused(zk.create('/a', 1, { timeout: 500 }), 'CONNECTION_LOSS')
      expect(message).to.match(/within its timeout: .*; no (peer has answered|answer from)/)
    })

    it('rejects with the reason if it is asked to wait, and releases port and directory', async () => {
      const { message } = await refused(started(member(0), { wait: true, timeout: 1 }), 'CONNECTION_LOSS')
      expect(message).to.match(/no session within 1 ms; no (peer has answered|answer from)/)
      const stopping = new AbortController()
      const logger = Object.assign(new Heard(), {
        info: (line: string) => line === 'waiting to join' && stopping.abort(),
      })
      await refused(started(member(0), { wait: true, signal: stopping.signal, logger }), 'ABORTED')
      expect(logger.has('error')).to.equal(false)
    })

    it('ends what waits when it is closed before the member has joined', async () => {
      const zk = await started(member(0), { wait: false })
      const mirror = await zk.mirror('/a')
      expect(zk.health().causes.map(({ code }) => code)).to.not.include('not-loaded')
      await Promise.all([refused(zk.get('/'), 'CLOSED'), refused(mirror.ready, 'CLOSED'), zk.close()])
      expect(zk.health().reasons).to.deep.equal(['the client is stopping'])
    })

    it('rejects if the port is in use, or the directory is open', async () => {
      const other = createServer().listen(ports[0], '127.0.0.1')
      await once(other, 'listening')
      await refused(started(member(0)), 'PORT_IN_USE').finally(() => other.close())
      await using _peer = await Peer.open({ id: 1, dataDir: join(folder, 'data') })
      await refused(started({ VIVARIUM_DATA_DIR: join(folder, 'data') }), 'DATA_DIR_LOCKED')
    })

    it('keeps the data of a lone peer in a directory, also with a thread', async () => {
      const env = { VIVARIUM_DATA_DIR: join(folder, 'data') }
      const first = await started(env)
      await first.create('/a', 1)
      void first.close()
      const zk = await started(env, { peer: { thread: true } })
      expect(await new Lock(zk, '/lock').run(async () => (await zk.get('/a')).value)).to.equal(1)
    })

    describe('under PM2', () => {
      const instance = (number: number, more = {}) => ({
        ...member(0),
        VIVARIUM_DATA_DIR: folder,
        NODE_APP_INSTANCE: `${number}`,
        pm_id: `${number}`,
        ...more,
      })

      it('takes over from its former process, and keeps a quorum when the other instances are removed', async () => {
        const all = await Promise.all([0, 1, 2].map(number => started(instance(number), { wait: true })))
        await all[2]!.create('/a', 1)
        const logger = new Heard()
        // The other log level makes it another client of this process.
        const reloaded = instance(2, { restart_time: '1', VIVARIUM_LOG_LEVEL: 'info' })
        // The session must outlast the time without a quorum, which reaches 10 s on a busy machine.
        const next = started({ ...reloaded, VIVARIUM_SESSION_TIMEOUT: '30000' }, { logger })
        await until(
          'it waits for PM2',
          () => logger.lines.some(line => line.includes('waiting for PM2 to stop the former process')),
          30_000,
        )
        await all[2]!.close()
        const zk = await next
        expect([(await zk.get('/a')).value, zk.peer!.id]).to.deep.equal([1, all[2]!.peer!.id])

        expect(zk.session.timeoutMs).to.equal(30_000)
        for (const each of all) await each.close()
        await zk.set('/a', 2)
        await until('one member is left', () => zk.peer!.status.members.length === 1, 30_000)

        // The only voter is stopped, and the instance that starts is not listed.
        await zk.close()
        const first = await started(instance(0), { wait: true })
        await until('it leads', () => first.peer!.status.role === 'leading', 30_000)
        expect((await first.get('/a', { fresh: true })).value).to.equal(2)
      })

      it('refuses a second lone peer on one directory at once', async () => {
        await started({ VIVARIUM_DATA_DIR: folder, pm_id: '0', restart_time: '0' })
        const second = { VIVARIUM_DATA_DIR: folder, pm_id: '1', restart_time: '1', NODE_APP_INSTANCE: '1' }
        await refused(started(second), 'DATA_DIR_LOCKED')
      })
    })

    it('begins no ensemble when bootstrap is off', async () => {
      const all = await Promise.all([0, 1, 2].map(index => started(member(index), { bootstrap: false })))
      const codes = () => all.map(zk => zk.health().causes[0]?.code)
      await until('no member finds an ensemble', () => codes().every(code => code === 'no-ensemble'), 30_000)
    })

    it('connects with a password from a file as an editor saves it, and refuses a wrong one', async () => {
      const operator = { VIVARIUM_SASL_FILE: file('operator', '\uFEFFada:secret\r\n') }
      await (await started({ ...operator, VIVARIUM_CLIENT_PORT: `${ports[0]}` })).create('/app', 1)
      const remote = { VIVARIUM_CONNECT: `127.0.0.1:${ports[0]}/app`, VIVARIUM_SESSION_TIMEOUT: '7000' }
      const utf16 = file('windows', Buffer.from('\uFEFFada:secret\r\n', 'utf16le'))
      const zk = await started({ ...remote, VIVARIUM_SASL_FILE: utf16 }, { wait: true })
      expect([(await zk.get('/')).value, zk.session.timeoutMs, zk.peer]).to.deep.equal([1, 7000, undefined])
      expect(zk.health()).to.deep.equal({ ok: true, reasons: [], causes: [], safeToStop: true })
      await refused(started({ ...remote, VIVARIUM_SASL: 'ada:wrong' }, { wait: true }), 'AUTH_FAILED')
    })

    it('connects by TLS with the files that the variables name', async () => {
      const authority = makeAuthority()
      const [server, client] = [authority.issue({ names: ['ip:127.0.0.1'] }), authority.issue({ commonName: 'ada' })]
      const tls = { port: ports[1]!, key: server.key, cert: server.cert, ca: authority.cert }
      await started({}, { peer: { clientPort: { port: ports[0]!, tls } } })
      const env = {
        VIVARIUM_CONNECT: `127.0.0.1:${ports[1]}`,
        VIVARIUM_TLS_CA: file('ca', authority.cert),
        VIVARIUM_TLS_CERT: file('cert', client.cert),
        VIVARIUM_TLS_KEY: file('key', client.key),
      }
      const zk = await started(env, { wait: true })
      expect(await zk.whoAmI()).to.deep.include({ scheme: 'x509', user: 'CN=ada' })
    })

    it('boots without its remote ensemble, and says which server does not answer', async () => {
      const zk = await started({ VIVARIUM_CONNECT: `127.0.0.1:${ports[0]}` })
      expect(zk.health().reasons.join()).to.include(`no server answers: 127.0.0.1:${ports[0]}`)
      const creating = zk.create('/a')
      await started({ VIVARIUM_CLIENT_PORT: `${ports[0]}` })
      expect([await creating, zk.health().ok]).to.deep.equal(['/a', true])
      await zk.close()
    })

    it('C28: is unready with the defaults until its remote ensemble has valid settings', async () => {
      const zk = await started({ VIVARIUM_CONNECT: `127.0.0.1:${ports[0]}` })
      const shop = await settings(zk, '/shop', { defaults: { open: false }, timeout: 100 })
      const codes = () => zk.health().causes.map(({ code }) => code)
      expect(codes()).to.deep.equal(['cut-off', 'not-loaded'])
      const server = { VIVARIUM_DATA_DIR: join(folder, 'data') }
      const writer = await started(server)
      await writer.create('/shop', { open: 7 })
      await writer.close()
      await started({ ...server, VIVARIUM_CLIENT_PORT: `${ports[0]}` })
      await shop.ready
      expect([zk.health().ok, codes()[0]]).to.deep.equal([false, 'not-loaded'])
      await zk.set('/shop', { open: true })
      expect([zk.health().ok, shop.value]).to.deep.equal([true, { open: true }])
      await zk.close()
    })

    it('warns of a secret file whose placeholder was not expanded', async () => {
      const logger = new Heard()
      await started({ VIVARIUM_SASL_FILE: file('operator', 'ada:{{ hidden }}\n') }, { logger })
      expect(logger.lines.join())
        .to.include('VIVARIUM_SASL_FILE names a file with a placeholder')
        .and.not.include('hidden')
    })

    it('refuses a secret file that is missing, empty or too large', async () => {
      const files = [
        [join(folder, 'missing'), 'a file that cannot be read (ENOENT)'],
        [folder, 'a file that cannot be read (EISDIR)'],
        [file('empty', '\n'), 'an empty file'],
        [file('large', Buffer.alloc(2 ** 20 + 1)), 'a file of more than 1048576 bytes'],
      ]
      for (const [VIVARIUM_SASL_FILE, why] of files) {
        const { message } = await refused(started({ ...member(0), VIVARIUM_SASL_FILE }), 'BAD_OPTIONS')
        expect(message).to.equal(`BAD_OPTIONS: start: VIVARIUM_SASL_FILE names ${why}`)
      }
      const missing = { VIVARIUM_SECRET: '', VIVARIUM_SECRET_FILE: join(folder, 'missing') }
      expect((await refused(started({ ...member(0), ...missing }), 'BAD_OPTIONS')).message).to.include('ENOENT')
    })
  })
})
