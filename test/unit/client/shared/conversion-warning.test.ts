import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import { cbor, json, type StandardSchema, sharedMap, sharedValue, withSchema } from '../../../../lib/index.js'
import { onePeer } from './one-peer.js'
import type { Value } from './random-edits/schemas.js'

type Example = readonly [schema: StandardSchema<Value>, stored: unknown]

const ms = z.number().transform(seconds => seconds * 1000)
const DAY = '2027-01-03'
const Show = z.object({ free: z.number() })
const isOpen = ({ free }: Value) => free > 0
const shows = [{ free: 0 }, { free: 2 }]
const Room = z.object({ room: z.string().default('east') }).transform(({ room }) => ({ hall: room }))
let reads = 0

const CONVERTING: Record<string, Example> = {
  units: [ms, 30],
  'a number in a text': [z.string().transform(Number), '80'],
  'a coerced number': [z.coerce.number(), '80'],
  'a clamped number': [z.number().transform(n => Math.min(n, 5)), 9],
  'seconds as a date': [z.number().transform(seconds => new Date(seconds * 1000)), 30],
  'a set': [z.array(z.string()).transform(all => new Set(all)), ['a']],
  'a negation': [
    z.array(z.object({ id: z.number(), on: z.boolean().transform(on => !on) })),
    [true, false].map((on, id) => ({ id, on })),
  ],
  'a renamed field': [Room, { room: 'west' }],
  'a former name': [
    z
      .object({ url: z.string().optional(), hook: z.string().optional() })
      .transform(({ url, hook }) => ({ url: url ?? hook })),
    { hook: 'a' },
  ],
  'a filter': [z.array(Show).transform(all => all.filter(isOpen)), shows],
  'a filter that leaves the default': [
    z
      .array(Show)
      .transform(all => all.filter(isOpen))
      .default([]),
    [{ free: 0 }],
  ],
  'a filter that leaves a longer default': [
    z
      .array(z.number())
      .transform(all => all.filter(Boolean))
      .default([1]),
    [1, 0],
  ],
  'a filter of nulls': [z.array(z.number().nullable()).transform(all => all.filter(Boolean)), [1, null]],
  'a filter of duplicates': [z.array(z.number()).transform(all => [...new Set(all)]), [1, 1]],
  'a conversion in a sorted list': [z.array(ms).transform(all => all.toSorted()), [2, 1]],
}

/** Their output cannot be told from that of a conversion. */
const REPLACING: Record<string, Example> = {
  'a fallback of an item': [z.array(z.number().catch(0)), ['x']],
  'an emptied derived list': [Show.transform(show => ({ ...show, open: [] })), { free: 0, open: [1] }],
  'a fallback': [z.object({ is: z.literal('new').catch('new') }), { is: 'paid' }],
  'an outdated derived field': [Show.transform(show => ({ ...show, isOpen: isOpen(show) })), { free: 0, isOpen: true }],
  'an outdated derived list': [
    z.object({ all: z.array(Show) }).transform(({ all }) => ({ all, open: all.filter(isOpen) })),
    { all: shows, open: shows },
  ],
}

/** Their output cannot be told from a default, or from stripped fields. */
const UNNOTICED: Record<string, Example> = {
  'a converted default': [z.object({ hold: ms.prefault(5) }), {}],
  'a filter of a record': [
    z
      .record(z.string(), Show)
      .transform(all => Object.fromEntries(Object.entries(all).filter(([, show]) => isOpen(show)))),
    { ...shows },
  ],
}

const CHECKING: Record<string, Example> = {
  'a check': [z.number().positive(), 30],
  defaults: [
    z.object({ hall: z.string().default('east'), terms: z.object({ n: z.number().default(1) }).prefault({}) }),
    {},
  ],
  'a random default beside a stripped field': [z.object({ id: z.number().default(() => reads++) }), { card: 7 }],
  'a default that lacks inner ones': [
    z.object({ all: z.object({ n: z.number().default(1) }).default({} as never) }),
    {},
  ],
  'defaults that are read in another form': [
    z.object({ most: z.number().nullable().default(Infinity), level: z.string().toLowerCase().default('INFO') }),
    {},
  ],
  'a default for null': [
    z.object({
      n: z
        .number()
        .nullable()
        .transform(n => n ?? 5),
    }),
    { n: null },
  ],
  dates: [z.array(z.coerce.date()), [DAY, `${DAY}T01:00:00+01:00`, 1.8e12]],
  'sorted dates': [z.array(z.coerce.date()).transform(all => all.toSorted((a, b) => +a - +b)), [DAY, 5]],
  trimming: [z.array(z.string().trim().toLowerCase()), [' A ']],
  sorting: [z.array(Show).transform(all => all.toSorted((a, b) => b.free - a.free)), shows],
  'sorting by an inner field': [
    z.array(z.object({ show: Show })).transform(all => all.toSorted((a, b) => b.show.free - a.show.free)),
    shows.map(show => ({ show: { ...show, card: 7 } })),
  ],
  'a derived field': [Show.transform(show => ({ ...show, isOpen: isOpen(show) })), { free: 1, card: 7 }],
  'a derived field of a strict object': [
    Show.strict().transform(show => ({ ...show, isOpen: isOpen(show) })),
    { free: 1 },
  ],
  'a field that differs at each read': [Show.transform(show => ({ ...show, age: reads++ })), { free: 1 }],
  'common defaults beside stripped fields with those values': [
    z.object({ muted: z.boolean().default(false), tags: z.array(z.string()).default([]), n: z.number().default(0) }),
    { beta: false, roles: [], logins: 0 },
  ],
  'a default that another item has in a stripped field': [
    z.array(z.object({ users: z.number().default(3) })),
    [{}, { users: 5, card: 3 }],
  ],
  'stripped fields': [z.array(Show), [{ free: 1, card: 7, constructor: [1] }]],
}

describe('the warning of a schema that converts', () => {
  const world = onePeer()
  const count = () => world.warned().filter(each => each === 'codec').length
  const step = (value: Value) => ({ ...value, runs: value.runs + 1 })
  /** Each returns a function that makes one call. */
  const calls = {
    'shared update': async schema => {
      const shared = await sharedValue(world.zk, '/v', { schema })
      return () => shared.update(step)
    },
    'shared transact': async schema => {
      const shared = await sharedValue(world.zk, '/v', { schema })
      return () => world.zk.transact(async view => shared.in(view).set(step(await shared.in(view).get())))
    },
    'plain update': async schema => () => world.zk.withCodec(withSchema(json, schema)).update('/v', step),
    'plain transact': async schema => () =>
      world.zk.withCodec(withSchema(json, schema)).transact(async view => view.set('/v', step(await view.get('/v')))),
  } satisfies Record<string, (schema: StandardSchema<Value>) => Promise<() => Promise<unknown>>>
  async function warningsOf(call: keyof typeof calls, [schema, stored]: Example): Promise<number> {
    world.zk = await world.ensemble.client(1, { codec: json })
    world.warnings.length = 0
    const send = await calls[call](schema)
    await world.zk.set('/v', stored, { upsert: true })
    for (const _ of [1, 2, 3]) await send()
    return count()
  }
  const nested = ([schema, stored]: Example): Example => [
    z.object({ runs: z.number(), all: z.array(z.object({ part: schema as z.ZodType })) }),
    { runs: 0, all: [{ part: stored }] },
  ]

  for (const call of Object.keys(calls) as (keyof typeof calls)[]) {
    it(`is given once by a ${call}, at any depth`, async () => {
      for (const [name, example] of Object.entries({ ...CONVERTING, ...REPLACING }))
        expect(await warningsOf(call, nested(example)), name).to.equal(1)
    })

    it(`is not given by a ${call} whose schema checks and fills in`, async () => {
      // The reads of a strict object refuse the derived field that a plain call would store.
      // A field that differs at each read is outdated once a plain call has stored it.
      for (const [name, example] of Object.entries({ ...CHECKING, ...UNNOTICED }))
        if (!(/strict|each read/.test(name) && call.startsWith('plain')))
          expect(await warningsOf(call, nested(example)), name).to.equal(0)
    })
  }

  it('does not depend on the library of the schema', async () => {
    const stored = { runs: 0, hold: 3 }
    const valibot = v.object({
      runs: v.number(),
      hold: v.pipe(
        v.number(),
        v.transform(n => n * 1000),
      ),
    })
    const arktype = type({ runs: 'number', hold: type('number').pipe(n => n * 1000) })
    for (const schema of [valibot, arktype]) expect(await warningsOf('shared update', [schema, stored])).to.equal(1)
  })

  it('is given for a filtered list in a Map', async () => {
    const codec = withSchema(
      cbor,
      z.map(
        z.string(),
        z.array(Show).transform(all => all.filter(isOpen)),
      ),
    )
    await world.zk.withCodec(cbor).create('/v', new Map([['east', shows]]))
    await world.zk.withCodec(codec).update('/v', all => all)
    expect(world.warned()).to.deep.equal(['codec'])
  })

  it('is given for a filtered entry of a Map', async () => {
    const Open = z.map(z.string(), Show).transform(all => new Map([...all].filter(([, show]) => isOpen(show))))
    await world.zk.withCodec(cbor).create('/v', new Map(Object.entries(shows)))
    await (await sharedValue(world.zk, '/v', { codec: cbor, schema: Open })).update(all => all!)
    expect(world.warned()).to.deep.equal(['codec'])
  })

  it('is not given for a default that is a random choice', async () => {
    const Trial = z.object({ runs: z.number(), group: z.string().default(() => (reads++ % 9 ? 'a' : 'b')) })
    for (let first = 0; first < 9; first++) {
      reads = first
      expect(await warningsOf('shared update', [Trial, { runs: 0, card: 7 }]), `from read ${first}`).to.equal(0)
    }
  })

  it('is given for each schema of a client, and once for a schema that each call makes anew', async () => {
    await world.zk.create('/v', { runs: 0, hold: 3, wait: 4 })
    for (const name of ['hold', 'hold', 'wait'])
      await (await calls['plain update'](z.looseObject({ runs: z.number(), [name]: ms })))()
    expect(count()).to.equal(2)
  })

  it('is not given by a transaction that only reads', async () => {
    await world.zk.create('/v', 3)
    const shared = await sharedValue(world.zk, '/v', { schema: ms })
    await world.zk.transact(view => shared.in(view).get())
    await world.zk.withCodec(withSchema(json, ms)).transact(view => view.get('/v'))
    expect(world.warnings).to.deep.equal([])
  })

  it('is given for the first converted item, and not for a stripped field that the function adds', async () => {
    await world.zk.create('/v', [])
    const typed = world.zk.withCodec<Value>(withSchema(json, z.array(z.object({ hold: ms.optional() }))))
    await typed.update('/v', () => [{ card: 7 }])
    expect([count(), world.warnings.length]).to.deep.equal([0, 1])
    await typed.update('/v', () => [{ hold: 7 }])
    expect(count()).to.equal(1)
  })

  it('is given by the first update whose stored value shows the conversion', async () => {
    const hall = z.string().transform(hall => (hall === 'W' ? 'west' : hall.trim()))
    const map = await sharedMap(world.zk, '/m', { schema: z.object({ runs: z.number(), hall }) })
    const update = async (stored: object) => {
      await world.zk.set('/m/a', { runs: 0, ...stored }, { upsert: true, parents: true })
      await map.update('a', step)
      return count()
    }
    for (let at = 0; at < 20; at++) expect(await update({ hall: ' west', [`key${at}`]: 1 })).to.equal(0)
    expect(await update({ hall: 'W' })).to.equal(1)
  })

  it('is given beside that of dropped fields if a shared update deletes a filtered item', async () => {
    const schema = z.array(Show).transform(all => all.filter(isOpen))
    await world.zk.create('/v', [{ free: 1, card: 'a' }])
    const shared = await sharedValue(world.zk, '/v', { schema })
    await shared.update(() => [{ free: 2 }])
    expect([world.warnings.length, count()]).to.deep.equal([1, 0])
    await world.zk.set('/v', shows)
    await shared.update(all => [...all!, { free: 3 }])
    expect([world.warnings.length, count()]).to.deep.equal([2, 1])
  })

  for (const call of ['shared update', 'shared transact'] as const)
    it(`gives the schema of a ${call} only values that are stored`, async () => {
      const inputs = new Set<unknown>()
      const secret = z.unknown().transform(input => (inputs.add(input) ? `plain ${input}` : ''))
      const schema = z.object({ runs: z.number(), key: secret, hook: secret })
      expect(await warningsOf(call, [schema, { runs: 0, key: 'a', hook: 'b', card: 7 }])).to.equal(1)
      expect([...inputs]).to.have.members(['a', 'b'])
    })

  for (const call of Object.keys(calls) as (keyof typeof calls)[])
    it(`makes no fallback report a valid value in a ${call}`, async () => {
      let fallbacks = 0
      const schema = z.object({ runs: z.number(), at: z.coerce.date(), most: z.number().catch(() => ++fallbacks) })
      expect(await warningsOf(call, [schema, { runs: 0, at: DAY, most: 3, card: 7 }])).to.equal(0)
      expect(fallbacks).to.equal(0)
    })
})
