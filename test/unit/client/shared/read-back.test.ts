import { expect } from 'chai'
import * as z from 'zod'
import { json, sharedValue, text, withSchema } from '../../../../lib/index.js'
import { rejectionOf } from '../../../support/refusal.js'
import { onePeer } from './one-peer.js'
import type { Value } from './random-edits/schemas.js'

const hold = z.number().transform(seconds => seconds * 1000)
const Show = z.object({ id: z.number().optional(), free: z.number(), hold })
const sell = (show: Value) => ({ ...show, free: show.free - 1 })
const sorted = (item: z.ZodType<Value>) => z.array(item).transform(all => all.toSorted((a, b) => a.free - b.free))

describe('the check of a write with a schema', () => {
  const world = onePeer()
  const open = (schema: z.ZodType) => sharedValue(world.zk, '/v', { schema })
  const calls = {
    'shared update': async (schema, change) => (await open(schema)).update(change),
    'shared transact': async (schema, change) => {
      const shared = await open(schema)
      await world.zk.transact(async view => shared.in(view).set(change(await shared.in(view).get())))
    },
    'plain update': (schema, change) => world.zk.withCodec(withSchema(json, schema)).update('/v', change),
    'plain transact': (schema, change) =>
      world.zk.withCodec(withSchema(json, schema)).transact(async view => view.set('/v', change(await view.get('/v')))),
  } satisfies Record<string, (schema: z.ZodType, change: (value: Value) => unknown) => Promise<unknown>>
  type Call = keyof typeof calls
  async function storedBy(
    call: Call,
    schema: z.ZodType,
    stored: unknown,
    change: (value: Value) => unknown,
  ): Promise<Value> {
    await world.zk.set('/v', stored, { upsert: true })
    await calls[call](schema, change)
    return world.stored('/v')
  }

  for (const call of Object.keys(calls) as Call[]) {
    it(`lets a ${call} keep converted fields when items change places`, async () => {
      const stored = [2, 1].map(free => ({ free, hold: free }))
      const written = await storedBy(call, sorted(Show), stored, ([a, b]) => [
        { ...a, free: 2 },
        { ...b, free: 1 },
      ])
      expect([written, world.warned()]).to.deep.equal([[1, 2].map(hold => ({ free: 3 - hold, hold })), ['codec']])
    })

    it(`lets a ${call} keep a newer value behind a fallback, in an item that it changes in place`, async () => {
      const Item = z.object({ free: z.number(), port: z.string().transform(Number), is: z.literal('new').catch('new') })
      const stored = ['paid', 'sent'].map(is => ({ free: 2, port: '80', is }))
      const written = await storedBy(call, z.array(Item), stored, ([, last]) => [Object.assign(last, { free: 1 })])
      expect(written).to.deep.equal([sell(stored[1])])
    })

    it(`lets a converted default follow the field that a ${call} changes`, async () => {
      const schema = z
        .object({ free: z.number(), hold: z.number().optional() })
        .transform(({ free, hold = free }) => ({ free, hold: hold * 1000 }))
      expect([await storedBy(call, schema, { free: 3 }, sell), world.warned()]).to.deep.equal([{ free: 2 }, []])
    })

    it(`does not take a converted tuple for a sorted list in a ${call}`, async () => {
      const Item = z.object({ id: z.number(), free: z.number(), pair: z.tuple([hold, z.number()]) })
      const [first, other] = [1, 2].map(id => ({ id, free: id, pair: [id, 7] }))
      const change = { free: 3, pair: [1, 1000] }
      const written = storedBy(call, sorted(Item), [first, other], ([a, b]) => [{ ...a, ...change }, b])
      if (call === 'shared update') expect((await rejectionOf(written)).code).to.equal('INVALID_DATA')
      else {
        expect(await written).to.deep.equal([{ ...first, ...change }, other])
        expect(world.warnings.join()).to.include('converts')
      }
    })

    it(`lets a ${call} add to a list that the schema lowercases and sorts`, async () => {
      const tags = z.array(z.string().toLowerCase()).transform(all => all.toSorted())
      const unknown = call.startsWith('shared') ? { card: 7 } : {}
      const add = ([item]: Value) => [Object.assign(item, { tags: [...item.tags, 'A'] })]
      const [item] = await storedBy(call, z.array(z.object({ tags })), [{ tags: ['C', 'b'], ...unknown }], add)
      expect([tags.parse(item.tags), item.card, world.warnings]).to.deep.equal([['a', 'b', 'c'], unknown.card, []])
    })

    it(`lets a ${call} keep each of two stored forms with one output`, async () => {
      const Item = z.object({ name: z.string(), free: z.number(), size: z.string().transform(BigInt) })
      const stored = ['16', '0x10'].map(size => ({ name: size, free: 1, size }))
      expect(await storedBy(call, z.array(Item), stored, all => all.map(sell))).to.deep.equal(stored.map(sell))
    })

    it(`lets a ${call} keep converted fields in a list that the schema filters, with a warning`, async () => {
      const stored = [0, 5].map(free => ({ id: free, free, hold: free }))
      const Open = z.array(Show).transform(all => all.filter(({ free }) => free > 0))
      expect(await storedBy(call, Open, stored, all => all.map(sell))).to.deep.equal([sell(stored[1])])
      expect(world.warned()).to.deep.equal(['codec'])
    })

    it(`lets a ${call} keep the stored form of an item that moves to another list`, async () => {
      const Board = z.object({ open: z.array(Show), full: z.array(Show) })
      const show = { id: 1, free: 0, hold: 30 }
      const move = ({ open }: Value) => ({ open: [], full: open })
      expect(await storedBy(call, Board, { open: [show], full: [] }, move)).to.deep.equal({ open: [], full: [show] })
    })

    it(`lets a ${call} change a section of defaults that has a converted field`, async () => {
      const schema = z.object({ show: z.object({ free: z.number().default(3), hold: hold.prefault(5) }).prefault({}) })
      const written = await storedBy(call, schema, {}, ({ show }) => ({ show: sell(show) }))
      expect(schema.parse(written)).to.deep.equal({ show: { free: 2, hold: 5000 } })
    })

    it(`lets a ${call} keep the default of another variant beside a converted field`, async () => {
      const variant = (is: number) =>
        z.object({ is: z.literal(is), users: z.number().default(is), port: z.string().transform(Number) })
      const written = await storedBy(call, z.union([variant(1), variant(2)]), { is: 1, port: '80' }, plan => ({
        ...plan,
        is: 2,
      }))
      expect(written).to.deep.equal({ is: 2, port: '80', users: 1 })
    })
  }

  for (const call of ['shared update', 'shared transact'] as const)
    it(`lets a ${call} add an item whose id and time come from defaults`, async () => {
      let lastId = 0
      const Item = z.object({ id: z.number().default(() => ++lastId), at: z.number().default(2e12), free: z.number() })
      const [item] = await storedBy(call, z.array(Item), [], all => [...all, { free: 1 }])
      expect([Object.keys(item).sort(), world.warnings]).to.deep.equal([['at', 'free', 'id'], []])
    })

  it('removes a field that is also stored under a former name', async () => {
    const names = z.object({ id: z.number(), url: z.string().optional(), hook: z.string().optional() })
    const schema = z.array(names.transform(({ id, url, hook }) => ({ id, url: url ?? hook })))
    const stored = [{ id: 1, url: 'new', hook: 'old' }]
    const written = await storedBy('shared update', schema, stored, ([{ id }]) => [{ id }])
    expect(written).to.deep.equal([{ id: 1 }])
  })

  it('refuses to leave out a converted field whose own default is not that of its section', async () => {
    const schema = z.object({ show: Show.extend({ hold: hold.default(1000) }).default({ free: 3, hold: 6000 }) })
    const written = storedBy('shared update', schema, {}, ({ show }) => ({ show: sell(show) }))
    expect((await rejectionOf(written)).code).to.equal('INVALID_DATA')
  })

  it('resets a field to its default beside a renamed one that is required', async () => {
    const schema = z
      .object({ free: z.number().default(3), room: z.string() })
      .transform(({ free, room }) => ({ free, hall: room }))
    const written = await storedBy('shared update', schema, { free: 5, room: 'west' }, ({ hall }) => ({ hall }))
    expect(written).to.deep.equal({ room: 'west' })
  })

  it('keeps the stored form of a field that a plain update replaces with an equal object', async () => {
    const schema = z.object({ draft: z.object({ hold: z.number() }).optional(), live: z.object({ hold }) })
    const stored = { draft: { hold: 5000 }, live: { hold: 5 } }
    expect(await storedBy('plain update', schema, stored, ({ draft }) => ({ live: draft }))).to.deep.equal({
      live: { hold: 5 },
    })
  })

  it('stores only the day of a section whose fields have their own defaults', async () => {
    const api = z.object({ version: z.string().default('2023-06-01'), timeoutMs: z.number().default(1000) })
    await (await open(z.object({ api: api.prefault({}) }))).set({})
    expect(await world.stored('/v')).to.deep.equal({ api: { version: '2023-06-01' } })
  })

  for (const since of [1_600_000_000_000, '2020-01-03T12:00:00.000Z', '2023-11-14'])
    it(`stores the whole section of the time ${since}, because another default may be a random choice`, async () => {
      const trial = z.object({ since: z.any().default(since), group: z.string().default('a') })
      await (await open(z.object({ trial: trial.prefault({}) }))).set({})
      expect(await world.stored('/v')).to.deep.equal({ trial: { since, group: 'a' } })
    })

  it('names an asynchronous schema as the cause', async () => {
    await world.zk.create('/v', 1)
    const read = world.zk
      .withCodec(
        withSchema(
          json,
          z.number().refine(async () => true),
        ),
      )
      .get('/v')
    expect((await rejectionOf(read)).message).to.include('asynchronous')
  })

  it('warns of renumbered copies only if they get unknown fields', async () => {
    const Notes = z.array(z.object({ id: z.number(), text: z.string(), done: z.boolean().default(false) }))
    const notes = ['a', 'b', 'c'].map((text, id) => ({ id, text }))
    const owned = notes.map(note => ({ ...note, owner: note.text }))
    const renumber = (all: Value[]) => all.slice(1).map(({ text, done }, id) => ({ done, text, id }))
    await storedBy('shared update', Notes, notes, renumber)
    await storedBy('shared update', Notes, owned, all =>
      all.slice(1).map(({ id, text, done }: Value) => ({ done, text, id })),
    )
    await storedBy('shared update', Notes, owned, all => all.map((note: Value) => ({ ...note, text: 'd' })))
    await storedBy('shared update', Notes, owned, all =>
      all.slice(1).map((note: Value, id: number) => Object.assign(note, { id })),
    )
    expect(world.warnings).to.deep.equal([])
    for (const call of ['shared update', 'shared transact'] as const) await storedBy(call, Notes, owned, renumber)
    expect(world.warnings.map(each => each.includes('renumbers'))).to.deep.equal([true, true])
  })

  it('does not take a copy for renumbered if the item that it equals is still there', async () => {
    const Switches = z.array(z.object({ id: z.string(), on: z.boolean() }))
    const stored = [true, false].map((on, at) => ({ id: `switch ${at}`, on, owner: at }))
    const allOff = stored.map(each => ({ ...each, on: false }))
    const changes = [
      (all: Value[]) => all.map(each => (each.on ? { ...each, on: false } : each)),
      (all: Value[]) => all.map(each => ({ ...each, on: false })),
    ]
    for (const call of ['shared update', 'shared transact'] as const)
      for (const change of changes) expect(await storedBy(call, Switches, stored, change)).to.deep.equal(allOff)
    expect(world.warnings).to.deep.equal([])
  })

  it('gives no item without an id the fields of one that the schema filters out', async () => {
    const Item = z.object({ name: z.string(), free: z.number(), tags: z.string().transform(all => all.split(',')) })
    const Open = z.array(Item).transform(all => all.filter(({ free }) => free > 0))
    const stored = [0, 5].map(free => ({ name: `show ${free}`, free, tags: `tag ${free}` }))
    expect(await storedBy('plain update', Open, stored, all => all.map(sell))).to.deep.equal([sell(stored[1])])
  })

  it('does not take a renamed field of a copy for a derived one', async () => {
    const Item = z.object({ free: z.number(), room: z.string().default('east') })
    const Renamed = z.array(Item.transform(({ free, room }) => ({ free, hall: room })))
    const Derived = z.array(Item.transform(item => ({ ...item, isFull: item.free === 0 })))
    const sellAll = (call: Call, schema: z.ZodType) =>
      storedBy(call, schema, [{ free: 1, room: 'west', unknown: 1 }], all => all.map(sell))
    expect((await rejectionOf(sellAll('shared update', Renamed))).code).to.equal('INVALID_DATA')
    expect(await sellAll('shared update', Derived)).to.deep.equal([{ free: 0, room: 'west' }])
    world.warnings.length = 0
    await sellAll('plain update', Renamed)
    expect(world.warned()[0]).to.equal('codec')
  })

  it('drops no unknown field of items with an id to swap their converted fields', async () => {
    const stored = [1, 2].map(id => ({ id, free: 1, hold: id, unknown: id }))
    const swap = (all: Value[]) => all.map((show, at) => ({ ...show, hold: all[1 - at].hold }))
    expect((await rejectionOf(storedBy('shared update', z.array(Show), stored, swap))).code).to.equal('INVALID_DATA')
  })

  it('does not take a reversed list for a sorted one', async () => {
    const Reversed = z.array(z.number()).transform(all => all.toReversed())
    expect((await rejectionOf(storedBy('shared update', Reversed, [1, 2], all => [3, ...all]))).code).to.equal(
      'INVALID_DATA',
    )
  })

  it('does not take two conversions for a swap', async () => {
    const Pair = z.tuple([hold, z.number().transform(ms => ms / 1000)])
    expect((await rejectionOf(storedBy('shared update', Pair, [5, 5], () => [1, 1000]))).code).to.equal('INVALID_DATA')
  })

  it('warns if a plain update cannot keep a converted field of a default object', async () => {
    const schema = z.object({ show: Show.extend({ hold: hold.prefault(2) }).default({ free: 3, hold: 6000 }) })
    await storedBy('plain update', schema, {}, ({ show }) => ({ show: sell(show) }))
    expect(world.warnings.join()).to.include('converts')
  })

  it('takes a derived field that differs at each read, or that is stored', async () => {
    let reads = 0
    const Aged = Show.transform(show => ({ ...show, age: reads++ }))
    expect(await storedBy('shared update', Aged, { free: 2, hold: 1 }, sell)).to.deep.equal({ free: 1, hold: 1 })
    const Full = Show.transform(show => ({ ...show, isFull: show.free === 0 }))
    expect(await storedBy('shared update', Full, { free: 1, hold: 1, isFull: false }, sell)).to.deep.equal({
      free: 0,
      hold: 1,
    })
  })

  it('writes the copy of a migrated item whole, and keeps the other items', async () => {
    const Old = z.object({ id: z.number(), n: z.number() }).transform(({ id, n }) => ({ id, free: n }))
    const schema = z.array(z.union([Old, Show.partial()]))
    const other = { id: 2, hold: 1, card: 7 }
    const written = await storedBy('shared update', schema, [{ id: 1, n: 3 }, other], all =>
      structuredClone([sell(all[0]), all[1]]),
    )
    expect(written).to.deep.equal([{ id: 1, free: 2 }, other])
  })

  it('keeps a renamed object in a copy without an id in a plain update', async () => {
    const time = z.object({ s: z.number() }).transform(({ s }) => ({ ms: 1000 * s }))
    const stored = [{ free: 2, time: { s: 1 } }]
    const schema = z.array(z.object({ free: z.number(), time }))
    expect(await storedBy('plain update', schema, stored, all => all.map(sell))).to.deep.equal(stored.map(sell))
  })

  it('takes an item with a new id as input of set, although it equals a former output', async () => {
    const input = [{ id: 2, free: 1, hold: 1000 }]
    expect(await storedBy('shared transact', z.array(Show), [{ id: 1, free: 1, hold: 1 }], () => input)).to.deep.equal(
      input,
    )
  })

  it('knows no copy by an id that two items have', async () => {
    const stored = [10, 20].map(free => ({ id: 1, free, hold: free, card: free }))
    const written = await storedBy('shared update', z.array(Show), stored, all =>
      all.map((each: Value) => ({ ...sell(each), hold: 0 })),
    )
    expect(written).to.deep.equal([9, 19].map(free => ({ id: 1, free, hold: 0 })))
  })

  it('warns of a copy under another key, and not of a moved object', async () => {
    const [Places, stored] = [z.record(z.string(), z.object({ free: z.number() })), { a: { free: 1, card: 7 } }]
    await storedBy('shared update', Places, stored, ({ a }) => ({ b: a, c: { free: 5 } }))
    expect(world.warnings).to.deep.equal([])
    await storedBy('shared update', Places, stored, ({ a }) => ({ b: sell(a) }))
    expect(world.warnings.join()).to.include('does not know')
  })

  it('warns of no loss if an item with another id replaces one, or a copy has only converted fields', async () => {
    await storedBy('shared update', z.array(Show), [{ id: 1, free: 1, hold: 1, card: 7 }], () => [
      { id: 2, free: 1, hold: 0 },
    ])
    const tags = z.array(z.string()).transform(all => new Set(all))
    await storedBy('shared update', z.array(Show.extend({ tags })), [{ free: 1, hold: 1, tags: [] }], all =>
      all.map(sell),
    )
    expect(world.warned()).to.deep.equal(['codec', 'codec'])
  })

  it('shows another variant no stored field that the function has not made', async () => {
    const Plan = z.union([z.object({ is: z.literal(1) }), z.object({ is: z.literal(2), code: z.string().optional() })])
    expect(await storedBy('shared update', Plan, { is: 1, code: 'old' }, () => ({ is: 2 }))).to.deep.equal({ is: 2 })
  })

  it("writes the function's value with a warning if each merge has the field of another item", async () => {
    const schema = z.object({ hold, all: z.array(hold).transform(all => all.toSorted()) })
    const { all } = await storedBy('plain update', schema, { hold: 1, all: [3, 1] }, each => ({ ...each, all: [1000] }))
    expect([all, world.warnings[0]!.includes('converts')]).to.deep.equal([[1000], true])
  })

  it('drops no unknown field to make a value small enough', async () => {
    const large = 'x'.repeat(600_000)
    const written = storedBy('shared update', z.object({ a: z.string() }), { a: '', large }, () => ({ a: large }))
    expect((await rejectionOf(written)).code).to.equal('DATA_TOO_LARGE')
  })

  it('keeps the bytes of an unchanged value, whose fields the schema reorders', async () => {
    await storedBy('shared update', z.object({ a: z.number(), b: z.number() }), { b: 1, a: 2 }, all => all)
    expect((await world.zk.withCodec(text).get('/v')).value).to.equal('{"b":1,"a":2}')
  })

  it('stores a time in a default object with its own item, and no size', async () => {
    const trial = z.object({ began: z.number() }).default({ began: 1.8e12 })
    const shared = await open(sorted(z.object({ free: z.number(), trial, bytes: z.number().default(2 ** 30) })))
    const first = { free: 2, trial: { began: 5 } }
    await shared.set([first, { free: 1 }])
    expect(await world.stored('/v')).to.deep.equal([first, { free: 1, trial: { began: 1.8e12 } }])
  })

  it('stores a default object only if one of its numbers can be a time of this century', async () => {
    const isStored = async (n: number) => {
      await (await open(z.object({ plan: z.object({ n: z.number() }).default({ n }) }))).set({})
      return 'plan' in ((await world.stored('/v')) as object)
    }
    for (const size of [2e9, 5e9, 5_100_000_000, 1e11, 2e12]) expect(await isStored(size), `${size}`).to.equal(false)
    for (const time of [1_798_920_127, 1_798_920_127_001]) expect(await isStored(time), `${time}`).to.equal(true)
  })

  it('reorders a list whose ids the schema derives from the positions', async () => {
    const schema = z.array(z.object({ free: z.number() })).transform(all => all.map((show, id) => ({ ...show, id })))
    const stored = [1, 2, 3].map(free => ({ free, card: free }))
    expect(await storedBy('shared update', schema, stored, all => all.reverse())).to.deep.equal(stored.toReversed())
  })

  it('lets a plain update keep the stored form of a converted object in a copied item', async () => {
    const schema = z.array(z.object({ free: z.number(), terms: z.object({ hold }) }))
    const stored = [1, 2].map(card => ({ free: 3, terms: { hold: 1, card } }))
    const written = await storedBy('plain update', schema, stored, all => all.reverse().map(sell))
    expect([written, world.warned()]).to.deep.equal([stored.toReversed().map(sell), ['codec']])
  })

  it('stores a time beside a default object that cannot be stored', async () => {
    const since = z.object({ at: z.date() }).default({ at: new Date(0) })
    await (await open(z.object({ since, at: z.number().default(1.8e12) }))).set({})
    expect(await world.stored('/v')).to.deep.equal({ at: 1.8e12 })
  })

  it('warns once that set stores a stripped field, and not of a renamed one', async () => {
    const shared = await open(z.object({ n: z.string().optional() }).transform(({ n }) => (n ? { name: n } : {})))
    await shared.set({ n: 'ann' })
    expect(world.warnings).to.deep.equal([])
    for (const field of ['tier', 'password']) await shared.set({ n: 'ann', [field]: 'x' })
    expect(world.warnings.map(each => each.includes('strips'))).to.deep.equal([true])
    expect(await world.stored('/v')).to.deep.equal({ n: 'ann', password: 'x' })
  })

  it('keeps the unknown fields of a large value, although the schema deletes them from its input', async () => {
    const strip = (input: Value) => delete input.card && input
    const stored = { free: 9, card: 'x'.repeat(2000) }
    await world.zk.create('/v', stored)
    const shared = await open(z.preprocess(strip, z.object({ free: z.number() })))
    for (const _ of [1, 2, 3]) await shared.update(sell)
    expect(await world.stored('/v')).to.deep.equal({ ...stored, free: 6 })
  })

  it('reads the large value of another client after a write that was never sent', async () => {
    const large = (free: number) => ({ free, note: 'x'.repeat(2000) })
    await world.zk.create('/v', large(9))
    const shared = await open(z.object({ free: z.number(), note: z.string() }))
    const givesUp = world.zk.transact(async view => {
      await shared.in(view).update(sell)
      throw new Error('no sale')
    })
    await givesUp.catch(() => world.zk.set('/v', large(5)))
    expect([shared.value, await shared.update(sell)]).to.deep.equal([large(5), large(4)])
  })

  it('advises cbor only for a new path', async () => {
    expect((await rejectionOf((await open(z.unknown())).set(NaN))).message).to.match(/new path.*cbor/)
  })
})
