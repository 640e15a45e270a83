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
} from '../../../../lib/index.js'
import { Group, Queue, Topic } from '../../../../lib/recipes/index.js'
import { refused } from '../../../support/refusal.js'
import { onePeer } from '../shared/one-peer.js'

type Write = (zk: Client<unknown>, value: unknown) => Promise<unknown>

const REMEDIES = /a Set(?=\. Convert)|a Map(?=\. Convert)|a promise(?=\. Await)|an observable(?=.*firstValueFrom)/
const own: Codec<unknown> = makeCodec('own', json.encode, json.decode)
const loose = withSchema<unknown>(json, z.any())

describe('a value whose content JSON drops', () => {
  const world = onePeer()
  const named = () => world.warnings.flatMap(each => REMEDIES.exec(each)?.[0] ?? [])
  async function namedBy(write: (zk: Client<unknown>) => Promise<unknown>, codec: Codec<unknown> = json) {
    const zk = await world.ensemble.client(1, { codec })
    world.warnings.length = 0
    await write(zk)
    return named()
  }
  const namedFor = (value: unknown, codec?: Codec<unknown>) => namedBy(zk => zk.set('/v', value), codec)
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
    to: [new Set([1]), { at: new Map([[1, 2]]) }],
    later: [Promise.resolve()],
    all: of(1).pipe(map(String)),
  }
  const KEPT = { empty: {}, none: new Set(), no: new Map(), at: new Date(0), list: [{}, null], text: '{}' }

  for (const [call, write] of Object.entries(writes))
    it(`gets one warning for each kind from ${call}`, async () => {
      expect(await namedBy(zk => write(zk, KEPT))).to.deep.equal([])
      const twice = await namedBy(zk => write(zk, LOST).then(() => write(zk, LOST)))
      expect(twice.sort()).to.deep.equal(['a Map', 'a Set', 'a promise', 'an observable'])
    })

  it('is stored as before, with one warning for all calls of a client', async () => {
    const value = { to: new Set([1]) }
    const all = async (zk: Client<unknown>) => {
      for (const write of Object.values(writes)) await write(zk, value)
    }
    expect([await namedBy(all), await world.stored('/v')]).to.deep.equal([['a Set'], { to: {} }])
  })

  it('is refused without a warning by a shared value, and by a schema', async () => {
    const shared = await sharedValue(world.zk, '/v')
    for (const to of Object.values(LOST)) await refused(shared.set({ to }), 'CODEC_ERROR')
    const Lists = withSchema<unknown>(json, z.object({ to: z.array(z.number()) }))
    await refused(world.zk.withCodec(Lists).set('/v', { to: new Set([1]) }), 'INVALID_DATA')
    expect(world.warnings).to.deep.equal([])
  })

  it('is found as the whole value, in a class, in another realm, and deep in a large value', async () => {
    class Order {
      tags = new Set(['a'])
    }
    let deep: unknown = new Set([1])
    for (let depth = 0; depth < 1000; depth++) deep = { deep }
    const many = Array.from({ length: 20_000 }, () => ({}))
    const ofRealm = runInNewContext('({ to: new Set([1]) })')
    for (const value of [new Set([1]), new Order(), ofRealm, [many, deep, many]])
      expect(await namedFor(value)).to.deep.equal(['a Set'])
  })

  it('is found in a query that is no native promise', async () => {
    const query = Object.fromEntries([['then', () => undefined]])
    expect(await namedFor({ query })).to.deep.equal(['a promise'])
  })

  it('gets no warning if a toJSON or the codec converts it', async () => {
    class Tags extends Set<string> {
      toJSON = () => [...this]
    }
    const asLists = (value: unknown) => JSON.parse(JSON.stringify(value, (_, it) => (it instanceof Set ? [...it] : it)))
    const converting = makeCodec<unknown>('json', value => json.encode(asLists(value)), json.decode)
    const value = { empty: {}, to: new Set(['a']) }
    expect(await namedFor({ empty: {}, to: new Tags(['a']) })).to.deep.equal([])
    expect(await namedFor(Object.assign(new BehaviorSubject(1), { toJSON: () => 1 }))).to.deep.equal([])
    for (const codec of [converting, cbor]) expect(await namedFor(value, codec)).to.deep.equal([])
  })

  it('gets no warning if an update keeps the stored form of a set that the schema makes', async () => {
    const Entry = z.object({
      n: z.number(),
      tags: z
        .array(z.string())
        .transform(all => new Set(all))
        .catch(new Set()),
    })
    await world.zk.set('/v', { n: 1, tags: ['a'] })
    await world.zk.at('/v', withSchema(json, Entry)).update(entry => ({ ...entry!, n: 2 }))
    expect([named(), await world.stored('/v')]).to.deep.equal([[], { n: 2, tags: ['a'] }])
  })

  it('takes no plain data for a promise or an observable', async () => {
    const data = '{"subscribe":{},"pipe":1,"lift":2,"rule":{"if":{},"then":{}}}'
    const rule = Object.assign(new (class Rule {})(), JSON.parse(data).rule)
    for (const value of [JSON.parse(data), { rule }]) expect(await namedFor(value)).to.deep.equal([])
  })

  it('calls each getter and toJSON once', async () => {
    let calls = 0
    const value = {
      get count() {
        return { calls: ++calls }
      },
      at: { toJSON: () => ({ calls: ++calls }) },
      to: new Set([1]),
    }
    expect([await namedFor(value), calls]).to.deep.equal([['a Set'], 2])
  })

  it('is looked into only until each empty object of its text is found', async () => {
    let listings = 0
    const counted = (target: object) => new Proxy(target, { ownKeys: () => Reflect.ownKeys(++listings ? target : {}) })
    await namedFor(counted({ n: 1 }))
    await namedFor({ empty: {}, list: [counted({ n: 1 })] })
    expect(listings).to.equal(2)
    expect(await namedFor({ empty: {}, boxed: Object(1), list: [[new Set([1])]] })).to.deep.equal(['a Set'])
  })

  it('is written if a getter closes a cycle, or a proxy throws at the second look', async () => {
    const inner: { back?: unknown } = {}
    const cyclic = {
      inner,
      unexplained: '{}',
      get last() {
        inner.back = inner
        return 1
      },
    }
    let listings = 0
    const once = new Proxy({}, { ownKeys: () => (listings++ === 0 ? [] : expect.fail('revoked')) })
    for (const value of [cyclic, { once }]) expect(await namedFor(value)).to.deep.equal([])
  })

  describe('as the observable that the function of an update returns', () => {
    const Defaults = z.object({ n: z.number().default(1) })
    const formats = { json, cbor, own, raw, text } as Record<string, Codec<unknown>>
    const streams = { cold: of(1), piped: of(1).pipe(map(String)), subject: new BehaviorSubject(1) }

    for (const [name, codec] of Object.entries(formats))
      it(`is refused, or gets one warning, with ${name}`, async () => {
        const schemas = codec === raw || codec === text ? [undefined] : [undefined, z.any(), Defaults, Defaults.loose()]
        for (const schema of schemas)
          for (const [kind, stream] of Object.entries(streams))
            for (const isShared of [false, true]) {
              await world.zk.withCodec(codec).set('/v', schemas.length > 1 ? {} : undefined)
              let code: string | undefined
              const warned = await namedBy(async zk => {
                const typed = zk.at<unknown>('/v', schema ? withSchema<unknown>(codec, schema) : codec)
                await using shared = await sharedValue<unknown>(zk, '/v', { codec, schema } as object)
                const sent: Promise<unknown> = isShared ? shared.update(() => stream) : typed.update(() => stream)
                await sent.catch(error => (code = error.code))
              })
              const facts = `${kind}, shared: ${isShared}, schema ${schemas.indexOf(schema as never)}`
              if (code === undefined) expect(warned, facts).to.deep.equal(['an observable'])
              else expect(code, facts).to.be.oneOf(['CODEC_ERROR', 'INVALID_DATA'])
            }
      })
  })
})
