import { expect } from 'chai'
import * as z from 'zod'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { ttlPath } from '../../../../lib/client/shared/recorded-ttl.ts'
import { type Client, json, op, Peer, type SharedMapOptions, sharedMap, sharedValue } from '../../../../lib/index.ts'
import { Permission } from '../../../../lib/model/tree/acl.ts'
import type { Clock } from '../../../../lib/platform/clock.ts'
import { record, resultOf, upTo } from '../../../support/peers/observations.ts'
import { rejectionOf } from '../../../support/refusal.ts'
import { onePeer } from './one-peer.ts'

const [MINUTE, HOUR] = [60_000, 3_600_000]
const READ_ONLY = [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }]

describe('a shared map whose entries expire', () => {
  const world = onePeer()
  const open = (options: SharedMapOptions<number>, zk: Client<unknown> = world.zk) =>
    sharedMap(zk, '/m', { schema: z.number(), ...options })
  const advance = (ms: number) => world.ensemble.advance(ms)
  const now = () => (internalsOf(world.zk).clock as Clock).wall()
  const stored = () => world.zk.getChildren('/m')
  const withoutLogin = () => world.ensemble.client(1, { codec: json, identities: [] })

  async function clientAheadBy(ms: () => number): Promise<Client<unknown>> {
    const zk = await withoutLogin()
    Object.assign(internalsOf(zk), { clock: { ...internalsOf(zk).clock, wall: () => now() + ms() } })
    return zk
  }

  async function writesWithin(ms: number): Promise<number> {
    const before = await world.zk.sync()
    await advance(ms)
    return Number((await world.zk.sync()) - before)
  }

  it('C31: lacks an entry at once for all calls', async () => {
    const [map, end] = [await open({ expiresAt: time => time }), now() + 1000]
    await Promise.all(['a', 'b', 'c'].map(key => map.set(key, end)))
    await advance(end - now() - 1)
    expect(map.has('a')).to.equal(true)
    await advance(1)
    expect([map.get('a'), map.has('a'), await map.delete('a')]).to.deep.equal([undefined, false, false])
    expect(await map.update('b', (time = end + HOUR) => time)).to.equal(end + HOUR)
    expect(await world.zk.transact(view => map.in(view).has('c'))).to.equal(false)
    expect(await stored()).to.deep.equal(['b', 'c'])
  })

  it('gives a transaction one answer for a key', async () => {
    const map = await open({ ttl: 1000 })
    await map.set('a', 1)
    const both = world.zk.transact(async view => {
      const first = await map.in(view).get('a')
      await new Promise<void>(resolve => world.ensemble.clock.schedule(2000, resolve))
      return [first, await map.in(view).get('a')]
    })
    expect(await both).to.deep.equal([1, 1])
  })

  it('is renewed by a write, and not by an update that changes nothing', async () => {
    const map = await open({ ttl: 5000 })
    await Promise.all(['set', 'changed', 'same'].map(key => map.set(key, 1)))
    await advance(3000)
    await Promise.all([map.set('set', 1), map.update('changed', () => 2), map.update('same', () => 1)])
    await advance(3000)
    expect(map.toJSON()).to.deep.equal({ changed: 2, set: 1 })
    await map.update('same', () => 1)
    expect(map.get('same')).to.equal(1)
  })

  it('takes the earlier of two times, also after it has closed', async () => {
    const map = await open({ ttl: 5000, expiresAt: time => (time === 0 ? undefined : new Date(time)) })
    await Promise.all([map.set('early', now() + 1000), map.set('late', now() + HOUR), map.set('never', 0)])
    await advance(2000)
    expect([...map.keys()]).to.deep.equal(['late', 'never'])
    await map.close()
    expect([await writesWithin(MINUTE), map.size, world.warnings]).to.deep.equal([0, 0, []])
  })

  it('deletes invalid data by ttl, and no znode that is no entry or has children', async () => {
    for (const name of ['invalid', 'parent', 'parent/child', 'valid'])
      await world.zk.create(`/m/${name}`, name === 'invalid' ? 'x' : 1, { parents: true })
    await world.zk.create('/m/empty')
    const map = await open({ ttl: 1000, onInvalid: 'throw' })
    expect(() => map.has('invalid')).to.throw('INVALID_DATA')
    await advance(1000)
    expect(map.has('invalid')).to.equal(false)
    await advance(MINUTE)
    expect([await stored(), await writesWithin(MINUTE)]).to.deep.equal([['empty', 'parent'], 0])
  })

  it('neither revives a value for invalid data, nor deletes them by its time', async () => {
    const map = await open({ ttl: HOUR, expiresAt: time => time, onInvalid: 'ignore' })
    await map.set('a', now() + 1000)
    await world.zk.set('/m/a', 'of a newer schema')
    expect(map.has('a')).to.equal(true)
    await advance(MINUTE)
    expect([map.has('a'), await stored()]).to.deep.equal([false, ['a']])
    const brief = await open({ ttl: 1000, onInvalid: 'ignore' })
    await brief.set('b', 1)
    await advance(1000)
    await world.zk.set('/m/b', 'invalid')
    expect(brief.has('b')).to.equal(false)
  })

  it('C31: deletes nothing by a fast clock, and has its entries again when that is set', async () => {
    let aheadMs = 0
    const map = await open({ ttl: HOUR }, await clientAheadBy(() => aheadMs))
    await map.set('a', 1)
    const [values, events] = [record(map.value$('a')), record(world.zk.events$('/m', { recursive: true }))]
    aheadMs = 24 * HOUR
    await advance(2 * MINUTE)
    aheadMs = 0
    await advance(1000)
    expect([values.values, map.size, events.values]).to.deep.equal([[1, undefined, 1], 1, []])
    expect(world.warnings).to.have.length(1)
  })

  for (const aheadMs of [-6000, -4000, 4000, 6000])
    it(`warns only of over five seconds, with a clock that is off by ${aheadMs} ms`, async () => {
      await (await open({ ttl: HOUR }, await clientAheadBy(() => aheadMs))).set('a', 1)
      await advance(MINUTE)
      expect(/clock/.test(world.warnings.join())).to.equal(Math.abs(aheadMs) > 5000)
    })

  it('C31: keeps an entry that is renewed while its delete is in flight, and deletes the others', async () => {
    const zk = await withoutLogin()
    // The sweeper takes its client from there.
    Object.assign(internalsOf(zk), { withoutStoreWait: () => zk })
    const map = await open({ expiresAt: time => time }, zk)
    await Promise.all(['a', 'b', 'c'].map(key => map.set(key, now())))
    const transact = zk.transact.bind(zk)
    zk.transact = (...given) => {
      void world.zk.set('/m/b', now() + HOUR)
      return transact(...given)
    }
    await world.ensemble.until(() => map.has('b'))
    await advance(1000)
    expect(await stored()).to.deep.equal(['b'])
  })

  it('stays quiet if it may only read', async () => {
    await world.zk.create('/m/a', 1, { parents: true })
    await world.zk.setAcl('/m', READ_ONLY)
    const map = await open({ ttl: 1000 }, await withoutLogin())
    expect([await writesWithin(5 * MINUTE), map.size, world.warnings]).to.deep.equal([2, 0, []])
  })

  it('deletes entries if it may not write below /zookeeper', async () => {
    await world.zk.setAcl('/zookeeper', READ_ONLY)
    const map = await open({ ttl: 1000 }, await withoutLogin())
    for (const key of 'ab') await map.set(key, 1)
    await advance(MINUTE)
    expect([await stored(), world.warnings.length]).to.deep.equal([[], 1])
    expect(world.warnings[0]).to.include('cannot record its ttl')
  })

  it('expires many entries in slices, and deletes them soon in few writes', async () => {
    await world.zk.multi([op.create('/m'), ...upTo(1100).map(n => op.create(`/m/${n}`, n))])
    const maps = await Promise.all(upTo(3).map(() => open({ ttl: 21_000 })))
    const changes = record(maps[0]!.changes$)
    await advance(20_000)
    expect(await writesWithin(6000)).to.be.within(6, 12)
    expect([changes.values.map(({ size }) => size), await stored()]).to.deep.equal([[1100, 1000, 100], []])
  })

  it('waits for a majority of clocks before its first sweep, and then sweeps without one', async () => {
    await world.zk.multi([op.create('/m'), ...upTo(600).map(n => op.create(`/m/${n}`, n))])
    await advance(2000)
    await open({ ttl: 1000 })
    await advance(7000)
    expect(await stored()).to.have.length(600)
    await advance(4000)
    expect(await stored()).to.have.length(0)
  })

  it('deletes entries before a job closes the map or its client', async () => {
    await (await open({ ttl: 1000 })).close()
    for (const close of ['map', 'client']) {
      await world.zk.create('/m/a', 1, { parents: true })
      await advance(10_000)
      const zk = await withoutLogin()
      const map = await open({ ttl: 1000 }, zk)
      await (close === 'map' ? map : zk).close()
      expect(await stored()).to.deep.equal([])
    }
  })

  it('C32: on a new member, deletes at once only what had expired at a write from before its time', async () => {
    await world.zk.create('/m/first', 1, { parents: true })
    await advance(2000)
    await world.zk.create('/m/second', 1)
    await advance(10_000)
    await world.zk.create('/m/recent', 1)
    await advance(2000)
    await (await open({ ttl: 1000 })).close()
    expect(await stored()).to.deep.equal(['recent', 'second'])
  })

  describe('records its ttl', () => {
    const records = async () => {
      const names = (await world.zk.getChildren('/zookeeper')).filter(name => name.startsWith('vivarium-ttl-'))
      return Promise.all(names.map(name => world.zk.get(`/zookeeper/${name}`)))
    }
    const recorded = async () => {
      const path = ttlPath('/m', (await world.zk.exists('/m'))!.czxid)
      return (await world.zk.exists(path)) && world.stored(path)
    }

    it('at each kind of write, before its client closes, and again after a delete', async () => {
      for (const inTransaction of [false, true]) {
        const zk = await withoutLogin()
        const map = await open({ ttl: HOUR }, zk)
        const write = () => (inTransaction ? zk.transact(view => map.in(view).set('a', 1)) : map.set('a', 1))
        await write()
        await advance(1000)
        await world.zk.delete('/m', { recursive: true })
        await write()
        await zk.close()
        expect(await recorded()).to.equal(HOUR)
        await world.zk.delete('/m', { recursive: true })
      }
    })

    it('once, as the last writer has it', async () => {
      const maps = [await open({ ttl: HOUR }), await open({ ttl: MINUTE }), await open({})]
      for (const [at, expected] of [HOUR, MINUTE, undefined].entries()) {
        for (const key of 'ab') await maps[at]!.set(key, 1)
        await advance(1000)
        const found = (await records()).map(({ value, stat }) => [value, stat.version])
        expect(found).to.deep.equal(expected === undefined ? [] : [[expected, 0]])
      }
    })

    it('anew after a day, since the record has a TTL', async () => {
      await (await open({ ttl: HOUR })).set('a', 1)
      for (const [aheadMs, version] of [
        [HOUR, 0],
        [25 * HOUR, 1],
      ] as const) {
        await advance(1000)
        const map = await open({ ttl: HOUR }, await clientAheadBy(() => aheadMs))
        await map.set('b', aheadMs)
        await map.close()
        expect((await records()).map(({ stat }) => stat.version)).to.deep.equal([version])
      }
    })
  })

  it('deletes entries whose keys do not fit into one request', async () => {
    const map = await open({ ttl: 1000 })
    await Promise.all(upTo(70).map(n => map.set(`${n}`.padEnd(1024, '\uffff'), n)))
    await advance(MINUTE)
    expect(await stored()).to.have.length(0)
  })

  it('refuses an entry without a valid time, and throws for that of another writer', async () => {
    const [seconds, fail] = [() => now() / 1000, () => JSON.parse('{')]
    const mistakes = [seconds, () => new Date(seconds()), () => Number.NaN, () => '2020', fail, async () => fail()]
    await world.zk.create('/m/old', 1, { parents: true })
    for (const expiresAt of mistakes) {
      await using map = await open({ expiresAt } as never)
      const calls = [map.set('a', 1), map.update('a', () => 1), world.zk.transact(view => map.in(view).set('a', 1))]
      expect(await Promise.all(calls.map(resultOf))).to.deep.equal(calls.map(() => 'BAD_ARGUMENTS'))
      expect(() => map.has('old')).to.throw(/INVALID_DATA.*multiply seconds/)
      await advance(MINUTE)
    }
    expect(await stored()).to.deep.equal(['old'])
  })

  it('takes 0 for never', async () => {
    const map = await open({ expiresAt: time => time })
    await map.set('a', 0)
    await advance(MINUTE)
    expect(map.has('a')).to.equal(true)
  })

  it('ends an entry with the date that deletes a cookie, and not with the number 0', async () => {
    const map = await open({ expiresAt: time => (time < 0 ? 0 : new Date(time)) })
    await Promise.all([map.set('a', 0), map.set('b', 1), map.set('c', -1)])
    await advance(MINUTE)
    expect([[...map.keys()], await stored()]).to.deep.equal([['c'], ['c']])
  })

  it('says that the entry is missing if an update then returns nothing', async () => {
    const { message } = await rejectionOf((await open({ ttl: HOUR })).update('a', n => (n && n + 1) as number))
    expect(message).to.match(/BAD_ARGUMENTS.*returned nothing.*is missing.*throw/)
  })

  it('refuses a write if expiresAt counts from Date.now()', async () => {
    const map = await sharedMap<{ until?: number }>(world.zk, '/m', {
      expiresAt: ({ until }) => until ?? Date.now() + 1000,
    })
    await map.set('a', { until: now() + HOUR })
    for (const write of [() => map.set('b', {}), () => map.update('b', () => ({}))])
      expect((await rejectionOf(write())).message).to.match(/^BAD_ARGUMENTS.*counts from the present.*use ttl/)
    expect([...map.keys()]).to.deep.equal(['a'])
  })

  it('ends an entry for which expiresAt returns the present', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const map = await sharedMap<{ isRevoked?: true }>(await peer.client({ codec: json }), '/m', {
      expiresAt: ({ isRevoked }) => (isRevoked ? Date.now() - 1 : undefined),
    })
    await map.set('a', {})
    await map.set('a', { isRevoked: true })
    expect(map.has('a')).to.equal(false)
  })

  it('lacks such an entry for all calls, although the clock moves between its readings', async () => {
    let ticks = 0
    const zk = await clientAheadBy(() => ticks++)
    const map = await open({ expiresAt: n => (n === 0 ? (internalsOf(zk).clock as Clock).wall() : undefined) }, zk)
    await Promise.all(['read', 'updated'].map(key => map.set(key, 0)))
    await map.set('ended', 1)
    expect([...map.keys()]).to.deep.equal(['ended'])
    expect(await map.update('updated', (n = 10) => n + 1)).to.equal(11)
    const reads = await zk.transact(async view => {
      const entries = map.in(view)
      const before = [await entries.get('read'), await entries.get('read'), await entries.get('ended')]
      entries.set('ended', 0)
      return [...before, await entries.get('ended')]
    })
    expect(reads).to.deep.equal([undefined, undefined, 1, undefined])
  })

  it('keeps an entry for a transaction that has updated it, while its time passes', async () => {
    const end = now() + 1000
    const map = await open({ expiresAt: () => end })
    await map.set('a', 1)
    const read = world.zk.transact(async view => {
      await map.in(view).update('a', (n = 0) => n + 1)
      await new Promise<void>(resolve => world.ensemble.clock.schedule(2000, resolve))
      return map.in(view).get('a')
    })
    expect(await read).to.equal(2)
  })

  it('takes a lifetime from a setting that changes', async () => {
    let lifetime = MINUTE
    const map = await open({ expiresAt: time => time + lifetime })
    await map.set('a', now())
    lifetime = HOUR
    await map.set('b', now())
    expect([...map.keys()]).to.deep.equal(['a', 'b'])
  })

  it('warns once of an expiresAt that counts from another clock', async () => {
    await (await open({ expiresAt: ms => now() + ms })).set('a', 500)
    await advance(3000)
    expect(world.warnings.map(text => text.includes('use ttl'))).to.deep.equal([true])
  })

  it('refuses bad options, and names the place of ttl', async () => {
    const bad = [...[0, -1, Number.NaN, '5', null].map(ttl => ({ ttl })), { expiresAt: 5 }, { onInvalid: true }]
    for (const options of bad) expect(await resultOf(open(options as never))).to.equal('BAD_ARGUMENTS')
    const [map, ttl] = [await open({}), { ttl: 5 } as never]
    const transact = () => world.zk.transact(view => Reflect.apply(map.in(view).set, undefined, ['a', 1, ttl]))
    for (const call of [() => map.set('a', 1, ttl), transact, () => sharedValue(world.zk, '/n', ttl)])
      expect((await rejectionOf(call())).message).to.match(/BAD_ARGUMENTS.*sharedMap\(zk, path, { ttl }\)/)
  })
})
