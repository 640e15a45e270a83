/** `npm run typecheck` checks the types in this file. */
import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import {
  cbor,
  json,
  type SharedMap,
  type SharedValue,
  sharedMap,
  sharedValue,
  text,
  withSchema,
} from '../../../../lib/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { onePeer } from './one-peer.ts'

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
const exactly =
  <Wanted>() =>
  <T>(value: T, ..._differs: Same<T, Wanted> extends true ? [] : [never]): T =>
    value

type Show = { readonly free: number; readonly port: number; readonly hall: string }

describe('the types of shared values and maps', () => {
  const world = onePeer()

  it('come from initial, from a codec or from the caller', async () => {
    const { zk } = world
    const values = [
      exactly<SharedValue<number>>()(await sharedValue(zk, '/a', { initial: 20, codec: json })),
      exactly<SharedValue<boolean>>()(await sharedValue(zk, '/a', { initial: false, codec: cbor })),
      exactly<SharedValue<string[]>>()(await sharedValue<string[]>(zk, '/a', { initial: [] })),
      exactly<SharedValue<string | undefined>>()(await sharedValue(zk, '/a', { codec: text })),
      exactly<SharedValue<number | undefined, number>>()(await sharedValue(zk, '/a', { schema: z.number() })),
      exactly<SharedValue<'a' | 'b'>>()(await sharedValue(zk, '/a', { schema: z.enum(['a', 'b']), initial: 'a' })),
    ]
    exactly<SharedMap<Date>>()(await sharedMap<Date>(zk, '/m', { codec: cbor }))
    exactly<SharedMap<number>>()(await sharedMap(zk, '/m', { codec: withSchema(json, z.number()) }))
    expect(values.map(({ value }) => value)).to.deep.equal([20, false, [], undefined, undefined, 'a'])
    // @ts-expect-error: initial does not fit the schema
    expect(await resultOf(sharedValue(zk, '/a', { schema: z.enum(['a']), initial: 'c' }))).to.equal('INVALID_DATA')
  })

  it('come from zod, valibot and arktype, whose defaults are optional in set', async () => {
    const ofZod = z.object({ free: z.number(), port: z.string().transform(Number), hall: z.string().default('east') })
    const port = v.pipe(v.string(), v.transform(Number))
    const ofValibot = v.object({ free: v.number(), port, hall: v.optional(v.string(), 'east') })
    const ofArktype = type({ free: 'number', port: 'string.numeric.parse', hall: 'string = "east"' })
    const a = await sharedMap(world.zk, '/a', { schema: ofZod })
    const b = await sharedMap(world.zk, '/b', { schema: ofValibot })
    const c = await sharedMap(world.zk, '/c', { schema: ofArktype })
    for (const shows of [a, b, c]) {
      await shows.set('late', { free: 9, port: '80' })
      await shows.update('late', show => ({ ...show!, free: 8 }))
      expect(await world.stored(`${shows.path}/late`)).to.deep.equal({ free: 8, port: '80', hall: 'east' })
    }
    const isShow = exactly<Show | undefined>()
    for (const show of [isShow(a.get('late')), isShow(b.get('late')), isShow(c.get('late'))])
      expect(show).to.deep.equal({ free: 8, port: 80, hall: 'east' })
    const output = { free: 9, port: 80 }
    const refused = [
      // @ts-expect-error: set takes the input
      a.set('late', output),
      // @ts-expect-error: set takes the input
      b.set('late', output),
      // @ts-expect-error: set takes the input
      c.set('late', output),
    ]
    expect(await Promise.all(refused.map(resultOf))).to.deep.equal(refused.map(() => 'INVALID_DATA'))
    const one = await sharedValue(world.zk, '/one', { schema: ofArktype, initial: { free: 1, port: '1' } })
    exactly<Show>()(one.value)
    a satisfies ReadonlyMap<string, z.infer<typeof ofZod>>
  })

  it('gives expiresAt the value, and only a map a lifetime', async () => {
    const schema = z.object({ until: z.coerce.date() })
    await sharedMap(world.zk, '/a', { schema, expiresAt: token => exactly<Date>()(token.until) })
    await sharedMap<{ until?: number }>(world.zk, '/b', { expiresAt: token => token.until })
    // @ts-expect-error: a text is no time
    await sharedMap<string>(world.zk, '/c', { expiresAt: text => text })
    // @ts-expect-error: a value does not expire
    expect(await resultOf(sharedValue(world.zk, '/d', { initial: 0, ttl: 5 }))).to.equal('BAD_ARGUMENTS')
  })
})
