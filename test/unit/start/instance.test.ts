/** The life of a started client, with a lone peer in memory. */
import { once } from 'node:events'
import { expect } from 'chai'
import { Client, Peer, start, text } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { untilShutdown } from '../../../lib/recipes/index.ts'
import { takeInstance } from '../../../lib/start/instance.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { Heard, leavesNothing, refused } from '../../support/refusal.ts'

describe('start', () => {
  leavesNothing()
  const env = {}

  it('gives a client with JSON, a session and its peer', async () => {
    await using zk = await start({ env })
    expect([zk instanceof Client, zk.peer?.id, zk.health().ok, zk.signal.aborted]).to.deep.equal([true, 1, true, false])
    await zk.create('/a', { b: 1 })
    expect((await zk.withCodec(text).get('/a')).value).to.equal('{"b":1}')
    expect(await zk.metrics({ format: 'prometheus' })).to.include('vivarium_serving 1')
  })

  it('gives the same client again, also to calls at the same time', async () => {
    const [first, second] = await Promise.all([start({ env }), start({ env: { PATH: '/bin' } })])
    await using third = await start({ env, wait: true })
    expect([first === third, second === third]).to.deep.equal([true, true])
  })

  it('gives the same session with another codec, and another client for other variables', async () => {
    await using zk = await start({ env })
    await using other = await start({ env: { VIVARIUM_ENSEMBLE: 'other' } })
    const texts = await start({ env, codec: text })
    await zk.create('/a', 1)
    expect([(await texts.get('/a')).value, texts.peer === zk.peer]).to.deep.equal(['1', true])
    expect(await other.exists('/a')).to.equal(undefined)
  })

  it('closes the signal, the session and the peer in this order, and then makes a new client', async () => {
    const zk = await start({ env })
    const ends: string[] = []
    zk.signal.addEventListener('abort', () => ends.push('signal'))
    zk.state$.subscribe(state => state === 'closed' && ends.push('session'))
    zk.peer!.status$.subscribe(({ state }) => state === 'closed' && ends.push('peer'))
    const closing = zk.close()
    expect(zk.health().reasons).to.deep.equal(['the client is stopping'])
    await using next = await start({ env })
    expect(ends).to.deep.equal(['signal', 'session', 'peer'])
    expect(next).to.not.equal(zk)
    await Promise.all([closing, zk.close({ timeout: 1000 }), zk.leave(), next.create('/a')])
    await refused(next.close({ signal: AbortSignal.abort() }), 'ABORTED')
    expect(next.signal.aborted).to.equal(true)
  })

  it('ends as a whole when a view or the peer is closed', async () => {
    for (const by of ['view', 'peer']) {
      const zk = await start({ env })
      const stopped = once(zk.signal, 'abort')
      await Promise.all([(by === 'view' ? zk.chroot('/a') : zk.peer!).close(), stopped])
      await using next = await start({ env })
      expect([zk.peer!.status.state, next.health().ok], by).to.deep.equal(['closed', true])
    }
  })

  it('lets the work of untilShutdown close it', async () => {
    const zk = await start({ env })
    const work = (signal: AbortSignal) => zk.close().then(() => signal === zk.signal)
    expect(await untilShutdown(zk, work, { timeout: 3_600_000 })).to.equal(true)
  })

  it('reports a peer that fails to the work, the probes and the log, and then makes a new client', async () => {
    const [storage, logger] = [new MemoryStorage({ peer: 1 as PeerId, ensemble: 'vivarium' }), new Heard()]
    const zk = await takeInstance<unknown>({ env, logger }, ({ dataDir: _, ...options }) =>
      Peer.open({ ...options, storage }),
    )
    const working = untilShutdown(zk, signal => once(signal, 'abort'))
    storage.append = () => Promise.reject(new Error('the disk is gone'))
    await Promise.allSettled([zk.create('/a')])
    expect(await refused(working, 'STORAGE_FAILED')).to.equal(zk.signal.reason)
    expect(zk.health().causes.map(({ code }) => code)).to.deep.equal(['disk-failed'])
    expect(logger.has('error', 'the client of start() has ended')).to.equal(true)
    await using next = await start({ env })
    expect(next.health().ok).to.equal(true)
  })

  it('listens for signals only if asked, and only until it is closed', async () => {
    const count = () => ['SIGTERM', 'SIGINT', 'SIGUSR2'].map(name => process.listenerCount(name))
    const before = count()
    const zk = await start({ env })
    expect(count()).to.deep.equal(before)
    await Promise.all([start({ env, stopOnSignal: true }), start({ env, stopOnSignal: true })])
    await untilShutdown(zk, () => undefined)
    // nodemon restarts by SIGUSR2, and a lone peer has nothing to leave.
    expect(count()).to.deep.equal([before[0]! + 1, before[1]! + 1, before[2]])
    await zk.close()
    expect(count()).to.deep.equal(before)
  })

  it('warns of a misspelt variable', async () => {
    const logger = new Heard()
    await (await start({ env: { VIVARIUM_CONECT: 'hidden' }, logger })).close()
    const [misspelt] = logger.lines.filter(line => line.startsWith('warn'))
    expect(misspelt).to.include('VIVARIUM_CONECT is unknown').and.include('VIVARIUM_CONNECT?').and.not.include('hidden')
  })

  it('stays in memory under a test runner, also in a pod', async () => {
    await using zk = await start({ env: { KUBERNETES_SERVICE_HOST: '127.0.0.1' } })
    expect([zk.health().causes, zk.peer!.status.members[0]!.address.startsWith('tcp:')]).to.deep.equal([[], false])
  })

  it('refuses wrong options, and leaves a running client as it is', async () => {
    await using zk = await start({ env })
    const options = { env, wiat: true, timeout: 0, peer: { dataDir: 'data' } }
    const { message } = await refused(start(options as never), 'BAD_OPTIONS')
    expect(message).to.include('wiat is not').and.include('timeout must').and.include('peer cannot have dataDir')
    await refused(start(null as never), 'BAD_OPTIONS')
    const misplaced = await refused(start({ thread: true } as never), 'BAD_OPTIONS')
    expect(misplaced.message).to.include('{ peer: { thread: true } }')
    await refused(start({ env, signal: AbortSignal.abort() }), 'ABORTED')
    expect(zk.health().ok).to.equal(true)
  })

  it('refuses wrong variables with one error', async () => {
    const { message } = await refused(start({ env: { VIVARIUM_LOG_LEVEL: 'loud', VIVARIUM_ZONE: 'a' } }), 'BAD_OPTIONS')
    expect(message).to.equal(
      "BAD_OPTIONS: start: VIVARIUM_LOG_LEVEL must be 'debug', 'info', 'warn' or 'error'; " +
        'VIVARIUM_STORE or VIVARIUM_JOIN is missing: only a fleet takes VIVARIUM_ZONE',
    )
  })

  it('does not show a secret that stands in place of the name of its file', async () => {
    const member = { VIVARIUM_JOIN: '127.0.0.1:1', VIVARIUM_DATA_DIR: ':memory:', VIVARIUM_SECRET_FILE: 'hunter2' }
    const { message } = await refused(start({ env: member }), 'BAD_OPTIONS')
    expect(message).to.include('VIVARIUM_SECRET_FILE names a file').and.not.include('hunter2')
  })

  it('does not remember a start that has failed', async () => {
    await refused(start({ env, peer: { tickMs: -1 } }), 'BAD_OPTIONS')
    await using zk = await start({ env, peer: { historyKept: {} } })
    await zk.create('/a', 1)
    expect(await zk.history('/a')).to.have.length(1)
  })
})
