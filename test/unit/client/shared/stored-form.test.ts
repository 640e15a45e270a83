import { expect } from 'chai'
import * as z from 'zod'
import { cbor, json, type StandardSchema, sharedMap, sharedValue, text, withSchema } from '../../../../lib/index.js'
import { rejectionOf } from '../../../support/refusal.js'
import { onePeer } from './one-peer.js'

const hold = z.number().transform(seconds => seconds * 1000)
const Show = z.object({ free: z.number(), hold, note: z.string().optional(), hall: z.string().default('east') })
const sell = <T extends { free: number }>(show: T | undefined): T => ({ ...show!, free: show!.free - 1 })

class Secret {
  readonly #text: string
  constructor(text: string) {
    this.#text = text
  }
  reveal(): string {
    return this.#text
  }
}

describe('the stored form of a shared value', () => {
  const world = onePeer()
  /** The stored value after the update, or the code of its error. */
  async function updated<T>(schema: StandardSchema<T>, stored: unknown, change: (value: T) => unknown) {
    await world.zk.set('/v', stored, { upsert: true })
    await using value = await sharedValue(world.zk, '/v', { schema })
    const code = await value.update(change as never).then(
      () => undefined,
      error => error.code,
    )
    if (code !== undefined) expect(await world.stored('/v')).to.deep.equal(stored)
    return code ?? (await world.stored('/v'))
  }

  it('keeps untouched, unknown and missing fields, and removes a deleted one', async () => {
    const stored = { free: 9, hold: 30, note: 'x', price: 12 }
    expect(await updated(Show, stored, ({ note, ...show }) => sell(show))).to.deep.equal({
      free: 8,
      hold: 30,
      price: 12,
    })
    expect(await updated(Show, stored, show => Object.assign(show, { free: 1 }))).to.deep.equal({ ...stored, free: 1 })
    const first = await sharedValue(world.zk, '/first', { schema: Show, initial: { free: 2, hold: 5 } })
    expect(await first.update(sell)).to.deep.equal({ free: 1, hold: 5000, hall: 'east' })
  })

  it('refuses a change that the schema would convert, drop or undo', async () => {
    for (const change of [{ hold: 5000 }, { typo: 1 }, { free: 'many' }])
      expect(await updated(Show, { free: 9, hold: 30 }, show => ({ ...show, ...change }))).to.equal('INVALID_DATA')
    const Renamed = z.object({ old: z.number().optional() }).transform(({ old }) => ({ now: old }))
    expect(await updated(Renamed, { old: 1 }, () => ({ now: 2 }))).to.equal('INVALID_DATA')
    expect(await updated(Renamed, { old: 1 }, () => ({}))).to.deep.equal({})
  })

  it('takes derived fields, dates and objects of classes', async () => {
    const Rich = z
      .object({ free: z.number(), at: z.coerce.date(), key: z.string().transform(key => new Secret(key)) })
      .transform(show => ({ ...show, isFull: show.free === 0 }))
    const stored = { free: 1, at: 0, key: 'k' }
    expect(await updated(Rich, stored, sell)).to.deep.equal({ ...stored, free: 0 })
    const at = '1970-01-01T00:00:01.000Z'
    expect(await updated(Rich, stored, show => show.at.setTime(1000) && show)).to.deep.equal({ ...stored, at })
    expect(await updated(Rich, stored, show => ({ ...show, key: new Secret('other') }))).to.equal('INVALID_DATA')
  })

  it('keeps the items of a list that are moved or changed in place, and warns once of a changed copy', async () => {
    const [a, b] = [
      { free: 1, hold: 1, id: 'a' },
      { free: 2, hold: 2, id: 'b' },
    ]
    expect(await updated(z.array(Show), [a, b], all => structuredClone(all).reverse())).to.deep.equal([b, a])
    const inPlace = await updated(z.array(Show), [a, b], ([, last]) => [Object.assign(last!, { free: 7 })])
    const others = () => world.warned().filter(each => each !== 'codec')
    expect([inPlace, others()]).to.deep.equal([[{ ...b, free: 7 }], []])
    expect(await updated(z.array(Show), [a], all => all.map(sell))).to.deep.equal([{ free: 0, hold: 1, hall: 'east' }])
    expect(others()).to.have.length(1)
    world.warnings.length = 0
    const copied = await updated(z.array(z.object({ free: z.number() })), [a, b], ([first, last]) => [
      sell(first),
      last,
    ])
    expect([copied, world.warnings.length]).to.deep.equal([[{ free: 0 }, b], 1])
  })

  it('moves the unknown fields with their object, and keeps a new order of keys', async () => {
    const Person = z.object({ name: z.string() })
    const [ann, other] = [1, 2].map(card => ({ name: 'ann', card }))
    const Places = z.record(z.string(), Person)
    expect(await updated(Places, { a: ann, b: other }, ({ a, b }) => ({ a: b, b: a }))).to.deep.equal({
      a: other,
      b: ann,
    })
    expect(Object.keys(await updated(Places, { a: ann, b: ann }, ({ a, b }) => ({ b, a })))).to.deep.equal(['b', 'a'])
    const Lists = z.record(z.string(), z.array(Person))
    expect(await updated(Lists, { wait: [ann] }, ({ wait }) => ({ done: [...wait!] }))).to.deep.equal({ done: [ann] })
  })

  it('gives another variant of a union neither its default nor an unseen field', async () => {
    const Plan = z.discriminatedUnion('is', [
      z.object({ is: z.literal('free'), users: z.number().default(1) }),
      z.object({ is: z.literal('pro'), users: z.number().default(10), coupon: z.string().optional() }),
    ])
    const stored = await updated(Plan, { is: 'free', coupon: 'old', other: 1 }, () => ({ is: 'pro', users: 1 }))
    expect(stored).to.deep.equal({ is: 'pro', users: 1, other: 1 })
    const back = await updated(Plan, { is: 'pro', coupon: 'used' }, plan => ({ ...plan, is: 'free' }))
    expect(back).to.deep.equal({ is: 'free', users: 10 })
  })

  it('takes a text that the schema trims, and a value that it has migrated', async () => {
    expect(await updated(z.string().trim().toLowerCase(), 'a', () => 'Ann ')).to.equal('Ann ')
    const Migrated = z.union([
      z.object({ n: z.number() }).transform(({ n }) => ({ free: n })),
      z.object({ free: z.number() }),
    ])
    expect(await updated(Migrated, { n: 3 }, sell)).to.deep.equal({ free: 2 })
  })

  it("neither freezes nor changes a schema's default", async () => {
    const tags: string[] = []
    const Tagged = z.object({ tags: z.array(z.string()).catch(tags) })
    expect(await updated(Tagged, { tags: 1 }, all => all.tags.push('a') && all)).to.deep.equal({ tags: ['a'] })
    expect([tags, Object.isFrozen(tags)]).to.deep.equal([[], false])
  })

  it('keeps the stored form through get and set in a transaction, and warns of that outside one', async () => {
    await world.zk.create('/m/a', { free: 9, hold: 30, price: 12 }, { parents: true })
    const shows = await sharedMap(world.zk, '/m', { schema: Show })
    await world.zk.transact(async view => {
      shows.in(view).set('a', sell(await shows.in(view).get('a')))
      const show = await shows.in(view).get('a')
      shows.in(view).set('b', show!)
      shows.in(view).set('a', { ...show!, hold: 5 })
    })
    expect([await world.stored('/m/a'), await world.stored('/m/b')]).to.deep.equal(
      [5, 30].map(hold => ({ free: 8, hold, price: 12 })),
    )
    expect(world.warnings.splice(0).map(each => each.includes('Convert in a codec'))).to.deep.equal([true])
    await shows.set('a', { free: 1, hold: 5 })
    expect(world.warnings).to.deep.equal([])
    await shows.set('a', sell(shows.get('a')))
    expect(world.warnings.join()).to.include('use update')
  })

  it('removes the right item from a list that the schema sorts', async () => {
    const Sorted = z.array(z.number()).transform(all => all.toSorted())
    expect(await updated(Sorted, [3, 1, 2], all => all.slice(1))).to.deep.equal([2, 3])
  })

  it('keeps the unknown fields of each item in a list that the schema sorts', async () => {
    const Sorted = z.array(Show).transform(all => all.toSorted((a, b) => a.free - b.free))
    const shows = (...free: number[]) => free.map(free => ({ free, hold: 1, id: free % 10 }))
    const stored = await updated(Sorted, shows(2, 1), all => all.map(it => Object.assign(it, { free: it.free + 10 })))
    expect(stored).to.deep.equal(shows(11, 12))
  })

  it('recognizes sorted items by a field that the first one lacks', async () => {
    const Task = z.object({ rank: z.number().optional() })
    const Sorted = z.array(Task).transform(all => all.toSorted((a, b) => (a.rank ?? 0) - (b.rank ?? 0)))
    const tasks = [{ rank: 2, id: 2 }, { rank: 1, id: 1 }, { id: 0 }]
    const stored = await updated(Sorted, tasks, all => all.map((task, at) => Object.assign(task, { rank: 10 + at })))
    expect(stored).to.deep.equal([0, 1, 2].map(id => ({ rank: 10 + id, id })))
  })

  it('does not take a negated field for a new order', async () => {
    const Negated = z.array(z.object({ n: z.number(), on: z.boolean().transform(on => !on) }))
    const items = [true, false].map((on, n) => ({ n, on, id: n }))
    expect(await updated(Negated, items, all => all.slice(1))).to.deep.equal(items.slice(1))
  })

  describe('after a set in a transaction', () => {
    async function storedAfter(read: 'get' | 'has', schema: z.ZodType, stored: unknown, make: (got: never) => unknown) {
      await world.zk.create('/m/k', stored, { parents: true })
      const map = await sharedMap(world.zk, '/m', { schema })
      await world.zk.transact(async view => map.in(view).set('k', make((await map.in(view)[read]('k')) as never)))
      return world.stored('/m/k')
    }

    it('is the input, if only has came before', async () => {
      const input = { free: 9, hold: 1000 }
      expect(await storedAfter('has', Show, { free: 9, hold: 1, price: 12 }, () => input)).to.deep.equal(input)
    })

    it('has the former items of a list beside new input', async () => {
      expect(await storedAfter('get', z.array(hold), [1], (all: number[]) => [...all, 2])).to.deep.equal([1, 2])
    })

    it('is unchanged if the former items cannot be told apart', async () => {
      const Sorted = z.object({ all: z.array(hold).transform(all => all.toSorted()) })
      const { code } = await rejectionOf(storedAfter('get', Sorted, { all: [3, 1] }, () => ({ all: [3000, 2] })))
      expect([code, await world.stored('/m/k')]).to.deep.equal(['INVALID_DATA', { all: [3, 1] }])
    })

    it('lacks a renamed field that the input leaves out', async () => {
      const User = z.object({ n: z.string(), a: z.boolean().optional() }).transform(({ n, a }) => ({ n, admin: a }))
      expect(await storedAfter('get', User, { n: 'ann', a: true }, () => ({ n: 'bob' }))).to.deep.equal({ n: 'bob' })
    })

    it('lacks it also if it has a default', async () => {
      const User = z.object({ a: z.boolean().default(false) }).transform(({ a }) => ({ admin: a }))
      expect(await storedAfter('get', User, { a: true }, () => ({}))).to.deep.equal({})
    })

    it('has its unknown fields if the input leaves out a default', async () => {
      const stored = await storedAfter('get', Show, { free: 9, hold: 1, price: 12 }, () => ({ free: 1, hold: 2 }))
      expect(stored).to.deep.equal({ free: 1, hold: 2, price: 12 })
    })
  })

  it('stores a default that differs between readers, and no other', async () => {
    let id = 0
    const schema = z.object({
      id: z.number().default(() => ++id),
      at: z.number().default(() => 1.8e12),
      n: z.int().default(1),
    })
    await (await sharedValue(world.zk, '/v', { schema })).set({})
    expect(await world.stored('/v')).to.have.keys('id', 'at')
    await (await sharedValue(world.zk, '/w', { schema: z.object({ at: z.date().default(() => new Date()) }) })).set({})
    expect(world.warnings.join()).to.include('cannot be stored')
  })

  it('stores a new random default as the function has got it, and keeps the other fields', async () => {
    let [last, got] = [0, 0]
    const former = { free: 9, hold: 30, price: 12 }
    const stored = await updated(Show.extend({ id: z.number().default(() => ++last) }), former, show => {
      got = show.id
      return sell(show)
    })
    expect(stored).to.deep.equal({ ...former, free: 8, id: got })
  })

  it('refuses what JSON would lose, which cbor keeps', async () => {
    const plain = await sharedValue(world.zk, '/plain')
    const checked = await sharedValue(world.zk, '/checked', { schema: z.object({ part: z.unknown() }) })
    const binary = await sharedValue(world.zk, '/binary', { codec: cbor })
    for (const part of [
      new Map([[1, 2]]),
      new Map(),
      new Set([1]),
      NaN,
      1 / 0,
      1n,
      new Date(5),
      [undefined],
      Buffer.of(1),
    ]) {
      for (const call of [() => plain.set({ part }), () => checked.update(() => ({ part }))])
        expect((await rejectionOf(call())).message).to.match(/^CODEC_ERROR.*cbor/)
      await binary.set({ part })
      expect(binary.value).to.deep.equal({ part })
    }
    const dated = await sharedValue(world.zk, '/dated', { schema: z.date() })
    expect((await rejectionOf(dated.set(new Date()))).message).to.include('cbor')
    const circle = { part: {} }
    expect((await rejectionOf(checked.update(() => Object.assign(circle, { part: circle })))).code).to.equal(
      'CODEC_ERROR',
    )
    await plain.set({
      gone: undefined,
      zero: -0,
      dto: new (class {
        n = 1
      })(),
    })
    expect(plain.value).to.deep.equal({ zero: 0, dto: { n: 1 } })
  })

  it('does not round an integer of another language', async () => {
    const show = await sharedValue(world.zk, '/v', { initial: { free: 0 } })
    await world.zk.withCodec(text).create('/v', '{"free":2,"id":"\\"9007199254740993","part":0.30000000000000004}')
    expect((await show.update(sell)).free).to.equal(1)
    await world.zk.withCodec(text).set('/v', '{"free":2,"id":9007199254740993}')
    expect((await rejectionOf(show.update(sell))).code).to.equal('CODEC_ERROR')
  })
})

describe('update and transact with a schema', () => {
  const world = onePeer()
  const typed = <T>(schema: StandardSchema<T>) => world.zk.withCodec(withSchema(json, schema))

  it('keep the stored form of untouched fields that are converted', async () => {
    const zk = typed(z.array(Show.extend({ port: z.string().transform(Number) })))
    const [a, b] = [1, 2].map(hold => ({ free: 9, hold, port: '80', hall: 'west' }))
    await world.zk.create('/v', [a, b])
    await zk.update('/v', all => all!.map(sell))
    await zk.update('/v', all => all!.filter(({ hold }) => hold > 1000).map(sell))
    await zk.transact(async view => {
      for (const _ of [1, 2]) view.set('/v', (await view.get('/v'))!.map(sell))
      view.create('/copy', await view.get('/v'))
    })
    expect([await world.stored('/copy'), world.warned()]).to.deep.equal([[{ ...b, free: 5 }], ['codec']])
  })

  it('write a changed field and drop unknown ones, with one warning each', async () => {
    for (const _ of [1, 2]) {
      await world.zk.set('/v', { free: 9, hold: 30, price: 12 }, { upsert: true })
      await typed(Show).update('/v', show => ({ ...show!, hold: 5 }))
    }
    expect(await world.stored('/v')).to.deep.equal({ free: 9, hold: 5, hall: 'east' })
    expect(world.warnings.map(each => /converts|drops/.exec(each)?.[0])).to.deep.equal(['converts', 'drops'])
  })

  it('write a list that the schema sorts as it is returned', async () => {
    await world.zk.create('/v', [3, 1, 2])
    await typed(z.array(z.number()).transform(all => all.toSorted())).update('/v', all => [...all!.slice(1), 0])
    expect(await world.stored('/v')).to.deep.equal([2, 3, 0])
  })

  it('keep a converted field beside a derived one', async () => {
    await world.zk.create('/v', { free: 9, hold: 30 })
    await typed(Show.transform(show => ({ ...show, total: show.free * show.hold }))).update('/v', sell)
    expect(await world.stored('/v')).to.include({ free: 8, hold: 30 })
  })

  it('warn of a changed copy at another path, and not of new input', async () => {
    await world.zk.create('/v', { free: 9, hold: 30 })
    await typed(Show).transact(async view => view.create('/new', { ...sell(await view.get('/v')), hold: 7 }))
    expect(world.warnings).to.deep.equal([])
    await typed(Show).transact(async view => view.create('/copy', sell(await view.get('/v'))))
    expect(world.warnings.join()).to.include('converts')
  })

  it('call an encode that the application has put into a copy of the codec', async () => {
    const codec = withSchema(json, z.number())
    await world.zk.create('/v', 1)
    await world.zk.withCodec({ ...codec, encode: (n: number) => codec.encode(n + 10) }).update('/v', () => 2)
    expect(await world.stored('/v')).to.equal(12)
  })

  it('do not warn of a field that the function removes, and refuse an invalid value', async () => {
    await world.zk.create('/v', { free: 9, hold: 30, note: 'x' })
    await typed(Show).update('/v', show => ({ ...show!, note: undefined }))
    const { code } = await rejectionOf(typed(Show).update('/v', show => ({ ...show!, free: NaN })))
    expect([code, world.warned()]).to.deep.equal(['INVALID_DATA', ['codec']])
  })
})
