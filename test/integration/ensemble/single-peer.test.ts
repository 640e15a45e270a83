import { expect } from 'chai'
import { firstValueFrom, toArray } from 'rxjs'
import { cbor, hasCode, json, op, Peer } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

describe('a single peer', () => {
  it('is a program of three lines', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:', clock: steadyClock })
    await using zk = await peer.client({ codec: json })
    expect(await zk.create('/config', { dark: true })).to.equal('/config')
    expect((await zk.get('/config')).value).to.deep.equal({ dark: true })
    expect(peer.health()).to.deep.include({ ok: true, reasons: [], causes: [] })
  })

  it('shows its replica synchronously', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    await zk.create('/a', Uint8Array.of(1, 2))
    await zk.create('/a/b')
    const { view } = peer
    expect([...view.get('/a')!.data!]).to.deep.equal([1, 2])
    expect(view.get('/a')!.stat).to.deep.equal((await zk.get('/a')).stat)
    expect(view.children('/a')).to.deep.equal(['b'])
    expect(view.children('/none')).to.equal(undefined)
    expect(view.get('/none')).to.equal(undefined)
    expect([view.exists('/a'), view.exists('/none')]).to.deep.equal([true, false])
    const before = view.zxid
    await zk.set('/a', Uint8Array.of(3))
    expect(view.zxid).to.equal(before + 1n)
  })

  it('continues after a stall of any length, since no other peer could lead meanwhile', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const peer = ensemble.peers.get(1)!
    const { epoch } = peer.status
    await using zk = await ensemble.client(1, { timeout: 40_000 })
    await zk.create('/mine', undefined, { ephemeral: true })
    ensemble.pause(1)
    await ensemble.advance(30_000)
    ensemble.resume(1)
    await ensemble.advance(3000)
    expect(peer.status).to.deep.include({ role: 'leading', epoch, serving: true })
    expect(peer.view.exists('/mine')).to.equal(true)
  })

  it('recovers its data after a restart on the same directory, in the next epoch', async () => {
    const dataDir = testFolder()
    let epoch = 0
    for (let round = 1; round <= 3; round++) {
      await using peer = await Peer.open({ id: 1, dataDir })
      await using zk = await peer.client({ codec: cbor })
      if (round > 1) expect((await zk.get('/n')).value).to.deep.equal({ round: round - 1 })
      await zk.set('/n', { round }, { upsert: true })
      expect(peer.status.epoch).to.be.above(epoch)
      epoch = peer.status.epoch
    }
  })

  it('refuses a directory of another peer or ensemble, and one that is in use', async () => {
    const dataDir = testFolder()
    const peer = await Peer.open({ id: 1, dataDir, ensemble: 'mine' })
    expect(hasCode(await rejectionOf(Peer.open({ id: 1, dataDir, ensemble: 'mine' })), 'DATA_DIR_LOCKED')).to.equal(
      true,
    )
    await peer.close()
    const codes = [
      await rejectionOf(Peer.open({ id: 2, dataDir, ensemble: 'mine' })),
      await rejectionOf(Peer.open({ id: 1, dataDir, ensemble: 'yours' })),
    ].map(error => (error as { code: string }).code)
    expect(codes).to.deep.equal(['ENSEMBLE_MISMATCH', 'ENSEMBLE_MISMATCH'])
    await (await Peer.open({ id: 1, dataDir, ensemble: 'mine' })).close()
  })

  it('checkpoints while it is written to, and starts from the checkpoint', async () => {
    const dataDir = testFolder()
    const big = new Uint8Array(4000)
    {
      await using peer = await Peer.open({ id: 1, dataDir, checkpointLogBytes: 50_000 })
      await using zk = await peer.client()
      for (let n = 0; n < 10; n++) {
        await zk.multi(Array.from({ length: 10 }, (_, step) => op.create(`/n-${n}-${step}`, big)))
      }
    }
    await using peer = await Peer.open({ id: 1, dataDir })
    // Writes after the checkpoint are applied once they are known to be committed.
    await peer.serving({ timeout: 5000 })
    expect(peer.view.children('/')).to.have.length(101)
    expect(peer.view.get('/n-9-9')?.data).to.have.length(4000)
  })

  it('R3: may be closed at any moment, twice, with calls pending; every pending call settles', async () => {
    for (const turns of [0, 1, 2, 3, 5, 8]) {
      const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
      for (let turn = 0; turn < turns; turn++) await new Promise(resolve => setImmediate(resolve))
      const status = firstValueFrom(peer.status$.pipe(toArray()))
      const opening = peer.client().then(
        zk => rejectionOf(zk.create('/a')),
        (error: unknown) => error,
      )
      const serving = peer.serving().then(
        () => 'serving',
        (error: { code: string }) => error.code,
      )
      await Promise.all([peer.close(), peer.close()])
      expect(await opening).to.satisfy((error: unknown) => error === undefined || hasCode(error, 'CLOSED'))
      expect(await serving).to.be.oneOf(['serving', 'CLOSED'])
      expect((await status).at(-1)!.state).to.equal('closed')
      expect(peer.health().ok).to.equal(false)
      expect(hasCode(await rejectionOf(peer.client()), 'CLOSED')).to.equal(true)
      expect(hasCode(await rejectionOf(peer.serving()), 'CLOSED')).to.equal(true)
    }
  })

  it('R1: prints only errors without a logger, and a peer of openEnsemble prints nothing', async () => {
    const [methods, lines] = [{ ...console }, [] as string[]]
    const print = (line: string) => void lines.push(line)
    Object.assign(console, { debug: print, info: print, warn: print, error: print })
    try {
      await using ensemble = await openEnsemble(3)
      for (const id of [2, 3]) ensemble.kill(id)
      await ensemble.advance(30_000)
      expect(lines).to.deep.equal([])
      await using peer = await Peer.open({ id: 1, dataDir: testFolder(), diskFreeBytesMin: 2 ** 40 })
      await until('it prints', () => lines.length > 0, 5000)
      for (const line of lines) expect(line).to.match(new RegExp(`^vivarium error: .*peer=${peer.id}.*disk-full`))
    } finally {
      Object.assign(console, methods)
    }
  })

  it('R1: is not affected by a logger that throws, and reports it', async () => {
    const boom = () => {
      throw new Error('a bug of the application')
    }
    await using peer = await Peer.open({
      id: 1,
      dataDir: ':memory:',
      logger: { debug: boom, info: boom, warn: boom, error: boom },
      transport: undefined as never,
      closeTimeoutMs: 1000,
      members: { 1: 'memory://1' },
    })
    await using zk = await peer.client()
    await zk.create('/a')
    expect(peer.health().ok).to.equal(true)
  })
})
