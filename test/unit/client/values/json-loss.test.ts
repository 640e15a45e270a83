import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { BehaviorSubject, map, of } from 'rxjs'
import * as z from 'zod'
import {
  type Client,
  type Codec,
  cbor,
  json,
  makeCodec,
  op,
  raw,
  sharedMap,
  sharedValue,
  text,
  withSchema,
} from '../../../../lib/index.ts'
import { Group, Queue, Topic } from '../../../../lib/recipes/index.ts'
import { refused } from '../../../support/refusal.ts'
import { onePeer } from '../shared/one-peer.ts'

type Write = (zk: Client<unknown>, value: unknown) => Promise<unknown>

const own: Codec<unknown> = makeCodec('own', json.encode, json.decode)
const loose = withSchema<unknown>(json, z.any())

describe('a value whose content JSON drops', () => {
  const world = onePeer()
  beforeEach(() => world.zk.create('/v', {}))

  let groups = 0
  const writes: Record<string, Write> = {
    create: (zk, value) => zk.create('/n-', value, { sequential: true }),
    set: (zk, value) => zk.set('/v', value),
    'multi with create': (zk, value) => zk.multi([op.create('/n-', value, { sequential: true })]),
    'multi with set': (zk, value) => zk.chroot('/v').multi([op.set('/', value)]),
    update: (zk, value) => zk.update('/v', () => value),
    'update with a schema': (zk, value) => zk.withCodec(loose).update('/v', () => value),
    transact: (zk, value) => zk.transact(view => view.set('/v', value)),
    'transact after a read': (zk, value) => zk.transact(view => view.get('/v').then(() => view.set('/v', value))),
    'a shared value with its own codec': async (zk, value) => (await sharedValue(zk, '/v', { codec: own })).set(value),
    'a shared map with its own codec': async (zk, value) =>
      (await sharedMap(zk, '/m', { codec: own })).update('a', () => value),
    'Queue.put': (zk, value) => new Queue(zk, '/q').put(value),
    'Queue.put with a delay': (zk, value) => new Queue(zk, '/q').put(value, { delay: 1000 }),
    'Topic.publish': (zk, value) => new Topic(zk, '/t').publish(value),
    'Group.join': (zk, value) => new Group(zk, `/g${groups++}`).join({ data: value }),
  }
  const LOST = {
    'a Set': new Set([1]),
    'a Map Iterator': new Map([[1, 2]]).values(),
    'a Map': new Map([[1, 2]]),
    'an Error': new Error('declined'),
    'a promise': Promise.resolve(),
    'an observable': of(1).pipe(map(String)),
    NaN: Number.NaN,
    Infinity: Number.POSITIVE_INFINITY,
    'an invalid Date': new Date(Number.NaN),
    'a RegExp': /a/,
  }
  const set = (value: unknown, codec: Codec<unknown> = json) => world.zk.withCodec(codec).set('/v', value)

  for (const [call, write] of Object.entries(writes))
    it(`is refused by ${call}`, async () => {
      for (const [kind, part] of Object.entries(LOST)) {
        const { message } = await refused(() => write(world.zk, { to: [part] }), 'CODEC_ERROR', 'not-applied')
        expect(message).to.include(`would not keep ${kind}.`)
      }
      expect(await world.stored('/v')).to.deep.equal({})
      await write(world.zk, { empty: {}, at: new Date(0), list: [{}, null], text: '{}' })
    })

  it('is found as the whole value, in a class, in another realm, behind toJSON, and deep in a large value', async () => {
    class Order {
      tags = new Set(['a'])
    }
    let deep: unknown = new Set([1])
    for (let depth = 0; depth < 1000; depth++) deep = { deep }
    const many = Array.from({ length: 20_000 }, () => ({}))
    const ofRealm = runInNewContext('({ to: new Set([1]) })')
    for (const value of [new Set([1]), new Order(), ofRealm, { toJSON: () => new Order() }, [many, deep, many]])
      expect((await refused(set(value), 'CODEC_ERROR')).message).to.include('a Set')
  })

  it('is found in a query that is no native promise', async () => {
    await refused(set({ query: Object.fromEntries([['then', () => undefined]]) }), 'CODEC_ERROR')
  })

  it('is written if a toJSON or the codec converts it', async () => {
    class Tags extends Set<string> {
      toJSON = () => [...this]
    }
    const asLists = (value: unknown) => JSON.parse(JSON.stringify(value, (_, it) => (it instanceof Set ? [...it] : it)))
    await set({ to: new Set(['a']) }, cbor)
    await set(
      { to: new Set(['a']) },
      makeCodec('json', value => json.encode(asLists(value)), json.decode),
    )
    await set([new Tags(['a']), Object.assign(new BehaviorSubject(1), { toJSON: () => 1 }), new Date(0)])
    expect(await world.stored('/v')).to.deep.equal([['a'], 1, '1970-01-01T00:00:00.000Z'])
  })

  it('keeps its stored form in an update, if the schema has made it', async () => {
    const Entry = z.object({ n: z.number(), tags: z.array(z.string()).transform(all => new Set(all)) })
    await set({ n: 1, tags: ['a'] })
    await world.zk.at('/v', withSchema(json, Entry)).update(entry => ({ ...entry!, n: 2 }))
    expect(await world.stored('/v')).to.deep.equal({ n: 2, tags: ['a'] })
  })

  it('takes no plain data for a promise or an observable', async () => {
    const data = '{"subscribe":{},"pipe":1,"lift":2,"rule":{"if":{},"then":{}}}'
    const rule = Object.assign(new (class Rule {})(), JSON.parse(data).rule)
    for (const value of [JSON.parse(data), { rule }]) await set(value)
  })

  for (const [name, codec] of Object.entries({ json, cbor, own, raw, text } as Record<string, Codec<unknown>>))
    it(`is refused as the observable that an update returns, with ${name}`, async () => {
      const Defaults = z.object({ n: z.number().default(1) })
      const schemas = codec === raw || codec === text ? [undefined] : [undefined, z.any(), Defaults, Defaults.loose()]
      await set(schemas.length > 1 ? {} : undefined, codec)
      for (const schema of schemas)
        for (const stream of [of(1), of(1).pipe(map(String)), new BehaviorSubject(1)]) {
          const typed = world.zk.at<unknown>('/v', schema ? withSchema<unknown>(codec, schema) : codec)
          await using shared = await sharedValue<unknown>(world.zk, '/v', { codec, schema } as object)
          for (const each of [typed, shared]) await refused(() => each.update(() => stream), 'CODEC_ERROR')
        }
    })

  it('is half an emoji for text, which json keeps', async () => {
    const half = '🍐'.slice(0, 1)
    expect((await refused(set(half, text), 'CODEC_ERROR')).message).to.include('toWellFormed')
    await set(half)
    expect(await world.stored('/v')).to.equal(half)
  })
})
