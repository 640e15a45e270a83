/** C18: a transaction has all or none of its writes, also if its function returns before its reads have ended. */
import { expect } from 'chai'
import { from, of, Subject } from 'rxjs'
import * as z from 'zod'
import { ViewReads } from '../../../../lib/client/session/view-reads.js'
import { json, sharedMap, type TransactionView, text, withSchema, ZooKeeperError } from '../../../../lib/index.js'
import { upTo } from '../../../support/peers/observations.js'
import { refused, rejectionOf } from '../../../support/refusal.js'
import { onePeer } from '../shared/one-peer.js'
import { closeWorld, failOnUnhandledRejections, world as stillWorld } from '../world.js'

type View = TransactionView<unknown>

describe('a function of transact that returns before its work has ended', () => {
  failOnUnhandledRejections()
  const world = onePeer()
  const PATHS = ['/a', '/b', '/c']
  const balances = () => Promise.all(PATHS.map(world.stored))
  const add = async (view: View, path: string, amount: number) =>
    view.set(path, ((await view.get(path)) as number) + amount)
  const microtasks = async (count: number) => {
    for (let at = 0; at < count; at++) await undefined
  }
  /** The errors that `forEach(async …)` would leave unhandled. */
  let lost: { code?: string }[]
  const begin = (work: () => Promise<unknown>): void => void work().catch(error => lost.push(error))
  const spoil = (path: string) => world.zk.withCodec(text).set(path, 'no JSON')
  /** A read waits for the earlier writes of its session. */
  const delayReads = () => void world.zk.create('/n-', 0, { sequential: true })
  beforeEach(async () => {
    lost = []
    for (const path of PATHS) await world.zk.create(path, 100)
  })

  it('C18: commits the writes that follow its reads in one txn, and warns once', async () => {
    for (const _ of [1, 2])
      await world.zk.transact(async view => {
        await add(view, '/a', -2)
        for (const path of ['/b', '/c']) begin(() => add(view, path, 1))
      })
    const zxids = await Promise.all(PATHS.map(async path => (await world.zk.exists(path))!.mzxid))
    expect([await balances(), new Set(zxids).size, lost]).to.deep.equal([[96, 102, 102], 1, []])
    expect(world.warnings.map(each => each.includes('in place of forEach'))).to.deep.equal([true])
  })

  it('follows nested reads of each kind, through any number of promises', async () => {
    await world.zk.transact(view => {
      begin(async () => {
        for (const name of await view.getChildren('/')) {
          await microtasks(50)
          if (!PATHS.includes(`/${name}`) || !(await view.exists(`/${name}`))) continue
          await microtasks(50)
          await add(view, `/${name}`, 1)
        }
        view.create('/done')
        view.delete('/c')
      })
    })
    expect([await world.zk.getChildren('/'), lost]).to.deep.equal([['a', 'b', 'done', 'zookeeper'], []])
    expect([await world.stored('/a'), await world.stored('/b')]).to.deep.equal([101, 101])
  })

  it('includes a write whose read was answered just before the function returned', async () => {
    await world.zk.transact(async view => {
      begin(async () => {
        const value = await view.get('/b')
        await microtasks(50)
        view.set('/b', (value as number) + 1)
      })
      await add(view, '/a', -1)
    })
    expect([await balances(), lost]).to.deep.equal([[99, 101, 100], []])
  })

  it('runs again if a late read is outdated', async () => {
    let runs = 0
    await world.zk.transact(view => {
      runs++
      begin(async () => {
        await add(view, '/b', 1)
        if (runs === 1) void world.zk.set('/b', 200)
      })
    })
    expect([runs, await world.stored('/b')]).to.deep.equal([2, 201])
  })

  for (const call of ['set', 'update', 'delete'] as const)
    it(`includes a late ${call} of a shared map`, async () => {
      const map = await sharedMap<number>(world.zk, '/m')
      await map.set('a', 1)
      await world.zk.transact(view => {
        begin(async () => {
          const value = (await map.in(view).get('a'))!
          await microtasks(50)
          if (call === 'set') map.in(view).set('a', value + 1)
          else if (call === 'update') await map.in(view).update('a', () => value + 1)
          else map.in(view).delete('a')
        })
      })
      expect([map.get('a'), lost, world.warnings.length]).to.deep.equal([call === 'delete' ? undefined : 2, [], 1])
    })

  it('writes nothing if one of two late reads fails', async () => {
    await spoil('/c')
    const call = world.zk.transact(async view => {
      await add(view, '/a', -2)
      for (const path of ['/b', '/c']) begin(() => add(view, path, 1))
    })
    await refused(call, 'CODEC_ERROR')
    expect([await world.stored('/a'), await world.stored('/b')]).to.deep.equal([100, 100])
  })

  it('commits as release 0.10 does if a read fails that the function has begun, caught and not needed', async () => {
    await spoil('/c')
    await world.zk.transact(view => {
      void view.get('/c').catch(() => undefined)
      view.set('/a', 1)
    })
    expect([await world.stored('/a'), world.warnings]).to.deep.equal([1, []])
  })

  it('writes nothing if one of the promises that the function has returned is rejected', async () => {
    const take = async (view: View, path: string) => {
      await add(view, path, -1)
      if (path === '/b') throw new Error('sold out')
    }
    const call = world.zk.transact(view => PATHS.map(path => take(view, path)))
    expect([(await rejectionOf(call)).message, await balances()]).to.deep.equal(['sold out', [100, 100, 100]])
  })

  it('waits for the promises that the function has returned, also if they wait for something else', async () => {
    const move = async (view: View, path: string, amount: number) => {
      await view.get(path)
      if (amount > 0) await new Promise<void>(resolve => world.ensemble.clock.schedule(50, resolve))
      await add(view, path, amount)
    }
    await world.zk.transact(view => [move(view, '/a', -10), move(view, '/b', 10)])
    expect(await balances()).to.deep.equal([90, 110, 100])
  })

  it('rejects with the error of a returned promise also before any write', async () => {
    await spoil('/c')
    await refused(
      world.zk.transact(view => ['/c'].map(path => add(view, path, 1))),
      'CODEC_ERROR',
    )
  })

  it('commits late writes only after a timer, so that an unhandled rejection can end the process first', async () => {
    const still = await stillWorld()
    still.ensemble.create('/a', '1')
    let isCommitted = false
    const call = still.zk.transact(view => void view.get('/a').then(() => view.set('/a', '2')))
    void call.then(() => (isCommitted = true), String)
    for (const _ of upTo(20)) await new Promise(setImmediate)
    expect(isCommitted).to.equal(false)
    await closeWorld(still)
  })

  it('fails its run if the only late read has lost the connection', async () => {
    const reads = new ViewReads(world.ensemble.clock)
    const error = new ZooKeeperError('CONNECTION_LOSS', 'during an election')
    begin(() => reads.track(() => Promise.reject(error)))
    await reads.finish()
    expect(reads.failure).to.deep.equal({ error })
  })

  it('writes nothing if a late read fails beside a late write, after an answer', async () => {
    await spoil('/c')
    const call = world.zk.transact(async view => {
      view.set('/a', 98)
      const known = view.get('/a')
      for (const path of ['/b', '/c']) begin(() => add(view, path, 1))
      await known
    })
    await refused(call, 'CODEC_ERROR')
    expect([await world.stored('/a'), await world.stored('/b')]).to.deep.equal([100, 100])
  })

  it('writes nothing if the schema refuses a late write', async () => {
    const call = world.zk.withCodec<unknown>(withSchema(json, z.number().min(0))).transact(async view => {
      await add(view, '/a', 101)
      begin(() => add(view, '/b', -101))
    })
    await refused(call, 'INVALID_DATA')
    expect(await balances()).to.deep.equal([100, 100, 100])
  })

  it('commits without a warning if the function has left a failing read in a race', async () => {
    await spoil('/c')
    await world.zk.transact(async view => {
      view.set('/a', 1)
      delayReads()
      view.set('/b', await Promise.any([view.get('/a'), view.get('/c')]))
    })
    await world.zk.transact(async view => {
      delayReads()
      await Promise.all([view.get('no path'), view.get('/c')]).catch(() => view.set('/a', 2))
    })
    expect([await world.stored('/a'), await world.stored('/b'), world.warnings]).to.deep.equal([2, 1, []])
  })

  it('commits if the function has caught a failed read', async () => {
    await spoil('/c')
    await world.zk.transact(async view => {
      await view.get('/c').catch(() => view.set('/c', 0))
      void view.get('/b')
    })
    expect([await balances(), world.warnings]).to.deep.equal([[100, 100, 0], []])
  })

  it('rejects with what the function throws, which rests on no late read', async () => {
    let runs = 0
    const call = world.zk.transact(view => {
      runs++
      begin(async () => {
        await add(view, '/b', 1)
        await add(view, '/c', 1)
        void world.zk.set('/b', 200)
      })
      throw new Error('sold out')
    })
    expect((await rejectionOf(call)).message).to.equal('sold out')
    expect([runs, lost, await balances()]).to.deep.equal([1, [], [100, 200, 100]])
  })

  it('rejects at once if the function throws a lost connection', async () => {
    let isAnswered = false
    const call = world.zk.transact(view => {
      delayReads()
      begin(() => view.get('/b').then(() => (isAnswered = true)))
      throw new ZooKeeperError('CONNECTION_LOSS', 'of another call')
    })
    await refused(call, 'CONNECTION_LOSS')
    expect(isAnswered).to.equal(false)
  })

  const endless: Record<string, (view: View, at: number) => Promise<unknown>> = {
    'one znode': view => view.get('/b'),
    'ever new znodes': (view, at) => view.exists(`/${at}`),
  }
  for (const [what, read] of Object.entries(endless))
    it(`L2: ends an endless loop over ${what} at the timeout, and writes nothing`, async () => {
      const decide = (view: View) => {
        view.set('/a', 0)
        begin(async () => {
          // The bound fails the test, where a loop without one would block the process.
          for (let at = 0; at < 5000; at++) await read(view, at)
        })
      }
      await refused(world.zk.transact(decide, { timeout: 200 }), 'CONNECTION_LOSS', 'not-applied')
      await world.ensemble.advance(10)
      expect([await world.stored('/a'), lost.map(({ code }) => code)]).to.deep.equal([100, ['BAD_ARGUMENTS']])
    })

  it('includes ten thousand late reads', async () => {
    await world.zk.transact(view => {
      begin(async () => {
        const all = await Promise.all(upTo(10_000).map(async () => (await view.exists('/b')) && view.get('/c')))
        view.set('/a', all.length)
      })
    })
    expect(await world.stored('/a')).to.equal(10_000)
  })

  it('refuses work that has waited for something else', async () => {
    await world.zk.transact(view => {
      begin(async () => {
        await new Promise<void>(resolve => world.ensemble.clock.schedule(100, resolve))
        await add(view, '/b', 1)
      })
    })
    await world.ensemble.advance(100)
    expect(lost.map(({ code }) => code)).to.deep.equal(['BAD_ARGUMENTS'])
  })

  it('waits for no timer if the function awaits its reads', async () => {
    // The time of this client passes only on demand.
    const still = await stillWorld()
    still.ensemble.create('/a', '1')
    await still.zk.transact(async view => {
      for (const _ of upTo(2000)) await view.get('/a')
      view.set('/a', '2')
    })
    expect(still.channel.warnings).to.deep.equal([])
    await closeWorld(still)
  })

  it('gives the caller an observable that the function returns, and warns once', async () => {
    await world.zk.transact(() => new Subject())
    expect(world.warnings).to.deep.equal([])
    const stream = of(1)
    expect(await world.zk.transact(() => stream)).to.equal(stream)
    await world.zk.transact(async view => from(view.get('/a')))
    expect(world.warnings.map(each => each.includes('lastValueFrom'))).to.deep.equal([true])
  })
})
