import { expect } from 'chai'
import { Client, ZooKeeperError } from '../../../../lib/index.ts'
import { Lock } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { Recorder } from '../../../integration/tracing/recorder.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { upTo } from '../../../support/peers/observations.ts'

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'OK',
    ({ code }) => code,
  )

describe('locks that one client takes at the same moment', () => {
  let ensemble: Ensemble
  let zk: Client
  let undo: (() => void) | undefined
  const acquire = (name: unknown, signal?: AbortSignal) => new Lock(zk, `/locks/${name}`).acquire({ signal })

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1)
    await zk.create('/locks')
    await (await ensemble.client(1)).create('/locks/closed', undefined, { ephemeral: true })
    await zk.create('/locks/old')
    await (await acquire('first')).release()
  })
  afterEach(() => {
    undo?.()
    undo = undefined
    return ensemble.close()
  })

  /** The first lock of a moment goes alone, so the second `multi` is the group. */
  function replaceGroup(change: (send: () => Promise<unknown>) => Promise<unknown>): void {
    let count = 0
    undo = replaceMethod(Client.prototype as Client, 'multi', multi => {
      return function (this: Client, ...args: Parameters<typeof multi>) {
        const send = () => multi.apply(this, args)
        return ++count === 2 ? change(send) : send()
      } as typeof multi
    })
  }

  it('share their writes, 32 at most, and the read of their folder', async () => {
    let reads = 0
    undo = replaceMethod(Client.prototype, 'getAcl', getAcl => {
      return function (this: Client, path, options) {
        reads++
        return getAcl.call(this, path, options)
      }
    })
    const before = await zk.sync()
    const leases = await Promise.all(upTo(40).map(n => acquire(n)))
    expect(leases.map(({ path }) => Number(path.split('/')[2]))).to.eql(upTo(40))
    await Promise.all(leases.map(lease => lease.release()))
    expect([(await zk.sync()) - before, reads, await zk.getEphemerals()]).to.eql([6n, 41, []])
  })

  it('write alone while calls are traced, so that a trace has the calls of one lock', async () => {
    using _ = new Recorder()
    const before = await zk.sync()
    const leases = await Promise.all(upTo(4).map(n => acquire(n)))
    await Promise.all(leases.map(lease => lease.release()))
    expect((await zk.sync()) - before).to.equal(8n)
  })

  it('K1: get growing fences at one path', async () => {
    const fences = await Promise.all(upTo(4).map(() => new Lock(zk, '/locks/old').run(({ fence }) => fence)))
    expect(fences).to.eql([...new Set(fences)].sort())
  })

  it('do not share a refusal', async () => {
    const codes = await Promise.all(['a', 'b', 'closed', 'c'].map(name => codeOf(acquire(name))))
    expect(codes).to.eql(['OK', 'OK', 'NO_CHILDREN_FOR_EPHEMERALS', 'OK'])
  })

  it('K6: are all released although the znode of one is gone', async () => {
    const leases = await Promise.all(upTo(4).map(n => acquire(n)))
    await Promise.all([zk.delete(leases[2]!.path), ...leases.map(lease => lease.release())])
    expect(await zk.getEphemerals()).to.eql([])
  })

  it('K4: are not overtaken by a later call while their group is refused', async () => {
    const order: string[] = []
    const run = (name: string) => new Lock(zk, '/locks/old').run(() => order.push(name))
    let later: Promise<unknown> | undefined
    replaceGroup(async send => {
      later = run('later')
      await zk.sync()
      return send()
    })
    await Promise.all([acquire('a'), run('earlier'), codeOf(acquire('closed'))])
    await later
    expect(order).to.eql(['earlier', 'later'])
  })

  it('K6: find their znodes when the answer is lost', async () => {
    replaceGroup(async send => {
      await send()
      throw new ZooKeeperError('CONNECTION_LOSS', 'the answer is lost', { outcome: 'unknown' })
    })
    const taking = ['a', 'old', 'first'].map(name => new Lock(zk, `/locks/${name}`).acquire({ timeout: 5000 }))
    const leases = await Promise.all(taking)
    expect(await zk.getEphemerals()).to.have.members(leases.map(({ path }) => path))
  })

  it('K5: give up one by one, without waiting for the answer', async () => {
    const giving = new AbortController()
    replaceGroup(async send => {
      const answer = await send()
      giving.abort()
      await aborted
      return answer
    })
    const others = [acquire('a'), acquire('b')]
    const aborted = codeOf(acquire('c', giving.signal))
    const leases = await Promise.all(others)
    await ensemble.advance(100)
    expect([await aborted, await zk.getEphemerals()]).to.eql(['ABORTED', leases.map(({ path }) => path)])
  })

  it('do not share the abort of the one that reads their folder', async () => {
    const giving = new AbortController()
    undo = replaceMethod(Client.prototype, 'getAcl', getAcl => {
      return function (this: Client, path, options) {
        if (path === '/locks/b') giving.abort()
        return getAcl.call(this, path, options)
      }
    })
    expect(await Promise.all([acquire('a', giving.signal), acquire('b')].map(codeOf))).to.eql(['ABORTED', 'OK'])
  })

  it('have a signal that a test may replace', async () => {
    const { signal } = new AbortController()
    expect(Object.assign(await acquire('a'), { signal }).signal).to.equal(signal)
  })

  it('have a signal that may be read late, or from a copy of the lease', async () => {
    const [late, copied] = await Promise.all([acquire('a'), acquire('b')])
    const { signal } = { ...copied }
    await Promise.all([late.release(), copied.release()])
    expect([late.signal.reason.code, signal.reason.code]).to.eql(['ABORTED', 'ABORTED'])
  })
})
