import { AsyncLocalStorage } from 'node:async_hooks'
import { inspect } from 'node:util'
import { expect } from 'chai'
import * as fc from 'fast-check'
import * as z from 'zod'
import { keyOfName, nameOfKey } from '../../../../lib/client/shared/key-names.ts'
import { sharedMap, sharedValue, text } from '../../../../lib/index.ts'
import { validatePath } from '../../../../lib/model/tree/path.ts'
import { queueOf } from '../../../../lib/model/tree/ticket-paths.ts'
import { record, resultOf, upTo } from '../../../support/peers/observations.ts'
import { rejectionOf } from '../../../support/refusal.ts'
import { onePeer } from './one-peer.ts'

const refuse = (): never => {
  throw Object.assign(new Error('sold out'), { code: 'OWN' })
}

describe('a shared value', () => {
  const world = onePeer({ pendingCallsMax: 20, pendingBytesMax: 2_000_000 })
  const open = () => sharedValue(world.zk, '/n', { initial: 0 })

  it('is initial while its znode is missing, and may be null', async () => {
    const initial = { list: [1] }
    const shared = await sharedValue<typeof initial | null>(world.zk, '/n', { initial })
    const seen = record(shared.value$)
    initial.list.push(2)
    expect(Object.isFrozen(shared.value?.list)).to.equal(true)
    await shared.set(null)
    expect(await shared.update(value => value)).to.equal(null)
    await world.zk.delete('/n')
    await shared.close()
    expect([seen.values, seen.ends]).to.deep.equal([[{ list: [1] }, null, { list: [1] }], ['complete']])
  })

  it('lets no set overtake an earlier update of another znode', async () => {
    const paths = ['/a', '/b', '/c', '/d']
    const values = await Promise.all(paths.map(path => sharedValue(world.zk, path, { initial: 0 })))
    for (const value of values) await value.set(0)
    await Promise.all(values.map((value, at) => (at === 1 ? value.update(n => n + 1) : value.set(1))))
    const zxids = await Promise.all(paths.map(async path => (await world.zk.exists(path))!.mzxid))
    expect(zxids).to.deep.equal(zxids.toSorted((a, b) => Number(a - b)))
  })

  it('lets no call of a write harm another', async () => {
    const list = await sharedValue<string[]>(world.zk, '/list', { initial: [] })
    const [before, within] = [new AbortController(), new AbortController()]
    const calls = [
      list.update(all => [...all, 'a']),
      list.update(all => (all.push('thrown') ? refuse() : all)),
      list.update(all => void all.push('nothing') as never),
      list.update((async () => refuse()) as never),
      list.update(() => ['x'.repeat(1_500_000)]),
      list.set(['aborted'], { signal: before.signal }),
      list.set(['aborted'], { signal: AbortSignal.abort() }),
      list.update(all => {
        within.abort()
        return [...all, 'b']
      }),
      list.set(['aborted'], { signal: within.signal }),
    ]
    before.abort()
    const results = 'a OWN BAD_ARGUMENTS BAD_ARGUMENTS DATA_TOO_LARGE ABORTED ABORTED a,b ABORTED'
    expect((await Promise.all(calls.map(resultOf))).join(' ')).to.equal(results)
    expect([list.value, (await world.zk.exists('/list'))?.version]).to.deep.equal([['a', 'b'], 0])
  })

  it('reports an unknown outcome for a call that is aborted in flight, and applies it once', async () => {
    const [count, stop] = [await open(), new AbortController()]
    // The write is sent before the next timer, and its answer takes time.
    const add = (n: number): number => {
      world.ensemble.clock.schedule(0, () => stop.abort())
      return n + 1
    }
    const sent = rejectionOf(count.update(add, { signal: stop.signal }))
    expect(await sent).to.include({ code: 'ABORTED', outcome: 'unknown' })
    expect(await count.update(n => n + 10)).to.equal(11)
  })

  it('splits the updates of a large value among several writes', async () => {
    const long = await sharedValue(world.zk, '/n', { initial: 'x'.repeat(100_000) })
    await Promise.all(upTo(6).map(n => long.update(text => text + n)))
    expect([long.value.slice(-6), (await world.zk.exists('/n'))?.version]).to.deep.equal(['123456', 1])
  })

  it('runs each function in the context of its caller', async () => {
    const [count, context] = [await open(), new AsyncLocalStorage<number>()]
    const calls = [1, 2].map(n => context.run(n, () => count.update(() => context.getStore()!)))
    expect(await Promise.all(calls)).to.deep.equal([1, 2])
  })

  it('limits the calls and the bytes that wait', async () => {
    const shared = await sharedValue(world.zk, '/n', { initial: '' })
    for (const [calls, length] of [
      [21, 1],
      [3, 700_000],
    ] as const) {
      const results = await Promise.all(upTo(calls).map(() => resultOf(shared.set('x'.repeat(length)))))
      expect(results.indexOf('OVERLOADED')).to.equal(calls - 1)
    }
    // Settled calls have given their bytes back.
    await shared.set('x'.repeat(700_000))
  })

  it('finishes its writes when it closes, and when its peer does', async () => {
    const [first, second] = [await open(), await open()]
    void first.set(1)
    await first.close()
    expect([first.value, first.state, await resultOf(first.set(2))]).to.deep.equal([1, 'stale', 'CLOSED'])
    const last = second.update(n => n + 1)
    await world.ensemble.run(world.ensemble.peers.get(1)!.close())
    expect(await last).to.equal(2)
  })

  it('keeps its last valid value, refuses an update of invalid data, and is repaired by set', async () => {
    await world.zk.create('/n', 'many')
    const count = await sharedValue(world.zk, '/n', { schema: z.number(), initial: 3, onInvalid: 'ignore' })
    const invalid = record(count.invalid$)
    expect([count.value, await resultOf(count.update(n => n + 1))]).to.deep.equal([3, 'INVALID_DATA'])
    await count.set(5)
    await world.zk.withCodec(text).set('/n', '{')
    expect([count.value, await resultOf(count.update(n => n + 1))]).to.deep.equal([5, 'CODEC_ERROR'])
    await world.zk.create('/n/child', 'of another type')
    expect(invalid.values.map(all => [...all.keys()])).to.deep.equal([[''], [], ['']])
  })

  it('throws for data that it has never been able to read, as a map does', async () => {
    await world.zk.create('/m/n', 'many', { parents: true })
    const options = { schema: z.number() }
    const [count, map] = [await sharedValue(world.zk, '/m/n', options), await sharedMap(world.zk, '/m', options)]
    const seen = record(count.value$)
    for (const read of [() => count.value, () => map.get('n'), () => map.has('n')])
      expect(read).to.throw('INVALID_DATA')
    expect([map.has('other'), map.size]).to.deep.equal([false, 0])
    await Promise.all([count.set(5), map.set('n', 5)])
    await world.zk.set('/m/n', 'many')
    expect([count.value, map.get('n'), seen.values]).to.deep.equal([5, 5, [5]])
    expect(inspect([count, map])).to.match(/value: 5.*'n' => 5/s)
    await map.delete('n')
    expect([count.value, map.has('n')]).to.deep.equal([undefined, false])
  })

  it('writes for each set, and for no update that changes nothing', async () => {
    const count = await open()
    await count.update(n => n)
    await count.update(n => n)
    await world.zk.transact(view => count.in(view).update(n => n))
    await count.set(0)
    expect((await world.zk.exists('/n'))?.version).to.equal(1)
  })

  it('C29: repeats an update that changes nothing if its read is outdated', async () => {
    const count = await open()
    await count.set(1)
    const same = (n: number): number => {
      if (n === 1) void world.zk.set('/n', 2)
      return n
    }
    expect(await count.update(same)).to.equal(2)
  })

  it('sets without a transaction, unless tickets wait or the znode has gone', async () => {
    await world.zk.create('/app')
    const zk = world.zk.chroot('/app')
    const count = await sharedValue(zk, '/n', { initial: 0 })
    zk.transact = refuse
    await count.set(1)
    await Promise.all([count.set(2), count.set(3)])
    expect([count.value, (await zk.exists('/n'))?.version]).to.deep.equal([3, 1])
    Reflect.deleteProperty(zk, 'transact')
    await Promise.all([zk.delete('/n'), count.set(4)])
    await world.zk.create(`${queueOf('/app/n')}/`, undefined, { parents: true, sequential: true })
    const waiting = count.set(5)
    await world.ensemble.advance(45)
    expect(count.value).to.equal(4)
    await waiting
    expect(count.value).to.equal(5)
  })

  it('does not send a set that is aborted at once', async () => {
    const [count, stop] = [await open(), new AbortController()]
    const call = rejectionOf(count.set(1, { signal: stop.signal }))
    stop.abort()
    expect(await call).to.include({ code: 'ABORTED', outcome: 'not-applied' })
    await world.ensemble.advance(100)
    expect(await count.update(n => n + 10)).to.equal(10)
  })

  it('warns once if it is opened again and again without a close', async () => {
    for (const _ of upTo(3)) await (await open()).close()
    for (const n of upTo(3)) await sharedValue(world.zk, `/tenant-${n}`)
    for (const _ of upTo(1000)) await open()
    expect(world.warnings).to.deep.equal([])
    await Promise.all([open(), open()])
    expect(world.warnings).to.have.length(1)
  })

  it('refuses bad arguments', async () => {
    const { zk } = world
    const count = await open()
    const calls = [
      sharedValue({} as never, '/n'),
      sharedValue(zk, 'n'),
      sharedValue(zk, '/n', { defaults: 1 } as never),
      sharedValue(zk, '/n', { codec: 'json' as never }),
      sharedMap(zk, '/n', { initial: {} } as never),
      count.set(undefined as never),
      count.set(1, { timeout: 0 }),
      count.update(1 as never),
      zk.transact(() => count.in(zk as never)),
      zk.chroot('/other').transact(view => count.in(view)),
      zk.transact(view => count.in(view)).then(ended => ended.set(1)),
    ]
    expect(await Promise.all(calls.map(resultOf))).to.deep.equal(calls.map(() => 'BAD_ARGUMENTS'))
    expect(await resultOf(sharedValue(zk, '/n', { schema: z.int(), initial: 0.5 }))).to.equal('INVALID_DATA')
    expect(await zk.exists('/n')).to.equal(undefined)
  })
})

describe('a shared map', () => {
  const world = onePeer()
  const open = () => sharedMap(world.zk, '/m', { schema: z.number() })

  it('reads like a Map, as a mirror does', async () => {
    const shared = await open()
    await Promise.all([shared.set('b', 2), shared.set('a', 1)])
    for (const map of [shared, await world.zk.mirror('/m')] satisfies ReadonlyMap<string, unknown>[]) {
      const visited: unknown[] = []
      map.forEach((value, key) => void visited.push(key, value))
      expect([map.size, ...map.keys(), ...map.values(), ...map, ...visited].join()).to.equal(
        '2,a,b,1,2,a,1,b,2,a,1,b,2',
      )
    }
    await shared.delete('a')
    expect([JSON.stringify(shared), shared.has('a'), shared.get('b')]).to.deep.equal(['{"b":2}', false, 2])
  })

  it('keeps the entries of a running loop, and has each change in the next', async () => {
    const map = await open()
    await Promise.all([map.set('b', 1), map.set('c', 2)])
    const running = map.entries()
    running.next()
    const loops = []
    for (const write of [() => map.set('c', 3), () => map.delete('b'), () => map.set('a', 4)])
      loops.push(await write().then(() => [...map].join()))
    expect([[...running].join(), ...loops]).to.deep.equal(['c,2', 'b,1,c,3', 'c,3', 'a,4,c,3'])
  })

  it('gives a set after a delete none of the unknown fields that the transaction has read', async () => {
    await world.zk.create('/m/a', { free: 1, hall: 'west' }, { parents: true })
    const map = await sharedMap(world.zk, '/m', { schema: z.object({ free: z.number() }) })
    await world.zk.transact(async view => {
      await map.in(view).get('a')
      map.in(view).delete('a')
      map.in(view).set('a', { free: 2 })
    })
    expect(await world.stored('/m/a')).to.deep.equal({ free: 2 })
  })

  it('emits its entries and then those that change, and has them by then', async () => {
    const map = await open()
    await Promise.all([map.set('a', 1), map.set('b/c', 2)])
    const [changes, invalid, read] = [record(map.changes$), record(map.invalid$), [] as unknown[]]
    map.value$('b/c').subscribe(value => read.push(value, map.get('b/c')))
    await map.set('b/c', 3)
    await world.zk.set('/m/b%2Fc', 'invalid')
    await map.delete('a')
    await world.zk.close()
    expect(changes.values.map(Object.fromEntries)).to.deep.equal([{ a: 1, 'b/c': 2 }, { 'b/c': 3 }, { a: undefined }])
    expect([changes.ends, read, [...invalid.values[1]!.keys()]]).to.deep.equal([['complete'], [2, 2, 3, 3], ['b/c']])
  })

  it('leaves out the znodes that are no entries, and does not hide them from a mirror', async () => {
    const map = await sharedMap(world.zk, '/m')
    for (const path of ['/m', '/m/a', '/m/a/below', '/m/50%', '/m/%61']) await world.zk.create(path, path)
    await world.zk.create('/m/empty')
    expect([map.toJSON(), world.warnings.length]).to.deep.equal([{ a: '/m/a' }, 1])
    expect((await world.zk.mirror('/m')).get('a/below')).to.equal('/m/a/below')
  })

  it('writes to at most 256 keys at a time', async () => {
    const map = await open()
    let begun = 0
    const calls = upTo(300).map(n => map.update(`${n}`, () => ++begun))
    await world.ensemble.advance(0.01)
    expect(begun).to.equal(256)
    await Promise.all(calls)
    expect(map.size).to.equal(300)
  })

  it('takes any string of up to 1,024 characters as a key', async () => {
    const unit = fc.oneof(fc.nat(0xffff).map(String.fromCharCode), fc.constantFrom(...'%./u2FD8😀'))
    const property = fc.property(fc.string({ unit }), key => {
      const name = nameOfKey(key)
      return validatePath(`/m/${name}`) === undefined && !name.includes('/') && keyOfName(name) === key
    })
    await fc.assert(property, { numRuns: 2000 })
    const map = await open()
    const longest = '\uffff'.repeat(1024)
    const results = [longest, `${longest}x`, 7 as never].map(key => resultOf(map.update(key, () => 1)))
    expect([...(await Promise.all(results)), map.get(longest)]).to.deep.equal([
      '1',
      'BAD_ARGUMENTS',
      'BAD_ARGUMENTS',
      1,
    ])
  })

  it('keeps the order of the calls in a transaction, also without await and beside those of the view', async () => {
    const map = await open()
    await world.zk.transact(async view => {
      const own = map.in(view)
      own.set('a', 1)
      view.set('/m/a', 2)
      own.set('b', 1)
      own.delete('b')
      own.delete('missing')
      expect([await view.getChildren('/m'), await own.has('b')]).to.deep.equal([['a'], false])
      await own.update('a', refuse).catch(() => undefined)
      for (const factor of [3, 5]) void own.update('a', n => n! * factor)
    })
    expect(map.toJSON()).to.deep.equal({ a: 30 })
  })

  for (const [name, read] of Object.entries<(map: ReadonlyMap<string, number>) => number | undefined>({
    get: map => map.get('a'),
    'a loop': map => [...map.values()][0],
  }))
    for (const first of [undefined, 1])
      it(`C18: runs a transaction again that has read ${first} by ${name} outside its view`, async () => {
        const map = await open()
        if (first) await map.set('a', first)
        let runs = 0
        await world.zk.transact(async view => {
          const count = read(map) ?? 0
          if (runs++ === 0) await map.set('a', 10)
          map.in(view).set('a', count + 1)
        })
        expect([map.get('a'), runs]).to.deep.equal([11, 2])
      })

  it('C18: runs a transaction again whose update uses a read outside its view', async () => {
    const map = await open()
    let runs = 0
    await world.zk.transact(async view => {
      const count = map.get('a') ?? 0
      if (runs++ === 0) await map.set('a', 10)
      await map.in(view).update('a', () => count + 1)
    })
    expect([map.get('a'), runs]).to.deep.equal([11, 2])
  })

  it('runs a transaction once that has not read its key since it began', async () => {
    const [map, other] = [await open(), await sharedMap(world.zk, '/other')]
    let runs = 0
    map.get('a')
    await world.zk.transact(async view => {
      other.get('a')
      map.get('b')
      if (runs++ === 0) await map.set('a', 10)
      map.in(view).set('a', 1)
    })
    expect([map.get('a'), runs]).to.deep.equal([1, 1])
  })

  it('writes nothing of a transaction whose function has not awaited a failure', async () => {
    const map = await open()
    const call = world.zk.transact(view => {
      map.in(view).set('a', 1)
      void map.in(view).update('b', refuse)
    })
    expect([await resultOf(call), await world.zk.exists('/m')]).to.deep.equal(['OWN', undefined])
  })

  it('fails a transaction with a set whose read is refused', async () => {
    await world.zk.create('/m/a', 1, { parents: true, acl: [{ perms: 31, scheme: 'ip', id: '127.0.0.9' }] })
    const zk = await world.ensemble.client(1, { identities: [] })
    const map = await sharedMap(zk, '/m', { wait: false })
    const call = zk.transact(view => {
      map.in(view).set('a', 2)
      return view.exists('/')
    })
    expect(await resultOf(call)).to.equal('NO_AUTH')
  })
})
