/** `withSchema` with the three libraries that its documentation names, each with the same schema. */

import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import { type Codec, json, raw, text } from '../../../../lib/client/values/codec.ts'
import { type StandardSchema, withSchema } from '../../../../lib/client/values/schema.ts'
import type { ZnodeHandle } from '../../../../lib/client/znode-handle.ts'
import { contents } from '../../../support/fake-channel.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { failOnUnhandledRejections, type World, world } from '../world.ts'

interface Limits {
  requests: number
  hosts: string[]
}
const schemas: Readonly<Record<string, StandardSchema<Limits>>> = {
  zod: z.object({ requests: z.number(), hosts: z.array(z.string()) }),
  valibot: v.object({ requests: v.number(), hosts: v.array(v.string()) }),
  arktype: type({ requests: 'number', hosts: 'string[]' }),
}
const good: Limits = { requests: 3, hosts: ['a'] }
const bad = { requests: 'many', hosts: ['a', 7] } as unknown as Limits

describe('C17: withSchema', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
  })
  afterEach(async () => {
    await w.zk.close()
    await settled()
    expect(w.clock.pending, 'timers left').to.equal(0)
  })

  for (const [vendor, schema] of Object.entries(schemas)) {
    describe(`and ${vendor}`, () => {
      let limits: ZnodeHandle<Limits>
      beforeEach(() => {
        limits = w.zk.at('/limits', withSchema(json, schema))
      })

      it('writes and reads what fits', async () => {
        await limits.set(good, { upsert: true })
        expect((await limits.get()).value).to.deep.equal(good)
        const raised = await limits.update(value => ({ hosts: [], requests: value!.requests + 1 }))
        expect(raised.value).to.deep.equal({ requests: 4, hosts: [] })
      })

      it('refuses what does not, names every path, and sends nothing', async () => {
        await limits.create(good)
        const sent = w.channel.kinds.length
        for (const call of [limits.create(bad), limits.set(bad)]) {
          const error = await refused(call, 'INVALID_DATA', 'not-applied')
          expect(error.path).to.equal('/limits')
          expect(error.issues?.map(({ path }) => path)).to.deep.equal([['requests'], ['hosts', 1]])
          for (const { message } of error.issues!) expect(error.message).to.include(message)
          expect(error.message).to.match(/^INVALID_DATA: the value of \/limits .*: requests: .*; hosts\.1: /)
        }
        expect(w.channel.kinds.length).to.equal(sent)
        await refused(
          limits.update(() => bad),
          'INVALID_DATA',
        )
        expect(contents(w.ensemble, '/limits').get('/limits')).to.equal(JSON.stringify(good))
      })

      it('reports what others wrote: a read rejects, a stream continues', async () => {
        w.ensemble.create('/limits', JSON.stringify(bad))
        await refused(limits.get(), 'INVALID_DATA')
        const states = record(limits.data$)
        await settled()
        for (const data of ['{', JSON.stringify(good)]) {
          w.ensemble.set('/limits', data)
          await settled()
        }
        expect(states.values.map(({ value, invalid }) => [value, invalid?.code])).to.deep.equal([
          [undefined, 'INVALID_DATA'],
          [undefined, 'CODEC_ERROR'],
          [good, undefined],
        ])
        expect(states.values[0]!.invalid!.issues!.length).to.equal(2)
        expect(states.values[2]).to.not.have.property('invalid')
        expect(states.ends).to.deep.equal([])
        states.stop()
      })
    })
  }

  it('reports one invalid znode of a subtree beside the valid ones', async () => {
    const other = await world({ codec: withSchema(text, z.string().startsWith('on ')) })
    other.ensemble.create('/n')
    other.ensemble.create('/n/a', 'on time')
    other.ensemble.create('/n/b', 'late')
    const states = record(other.zk.subtree$('/n'))
    await settled()
    const znodes = [...states.values.at(-1)!.znodes].sort()
    expect(znodes.map(([path, { value, invalid }]) => [path, value, invalid?.code, invalid?.path])).to.deep.equal([
      ['/n', undefined, undefined, undefined],
      ['/n/a', 'on time', undefined, undefined],
      ['/n/b', undefined, 'INVALID_DATA', '/n/b'],
    ])
    await other.zk.close()
  })

  it('reads what the schema makes of the data, and stores the value as given', async () => {
    const since = w.zk.at('/since', withSchema(json, z.object({ at: z.coerce.date(), by: z.string().default('me') })))
    const at = new Date(0)
    await since.create({ at, by: 'ann' })
    expect(contents(w.ensemble, '/since').get('/since')).to.equal('{"at":"1970-01-01T00:00:00.000Z","by":"ann"}')
    w.ensemble.set('/since', '{"at":0}')
    expect((await since.get()).value).to.deep.equal({ at, by: 'me' })
  })

  it('refuses a value that could not be read back', async () => {
    const date = w.zk.at('/date', withSchema(json, z.date()))
    await refused(date.create(new Date(0)), 'INVALID_DATA') // JSON makes a string of it.
    const length = w.zk.at(
      '/length',
      withSchema(
        json,
        z.string().transform(value => value.length),
      ),
    )
    w.ensemble.create('/length', '"abc"')
    const { value } = await length.get()
    expect(value).to.equal(3)
    await refused(length.set(value), 'INVALID_DATA')
  })

  it('takes a znode without data for one without a value', async () => {
    const numbers = w.zk.at('/n', withSchema(json, z.number()))
    await numbers.create()
    expect((await numbers.get()).value).to.equal(undefined)
    w.ensemble.set('/n', '')
    expect((await numbers.get()).value).to.equal(undefined)
  })

  it('refuses schemas with asynchronous checks, and those that throw', async () => {
    w.ensemble.create('/n', '1')
    let asked = 0
    const validate = () => {
      asked += 1
      return Promise.reject(new Error('of the check'))
    }
    const slow: StandardSchema<number>[] = [
      { '~standard': { version: 1, vendor: 'own', validate } },
      z.number().refine(async () => true),
      v.pipeAsync(
        v.number(),
        v.checkAsync(async () => true),
      ),
    ]
    for (const schema of slow) {
      const node = w.zk.at('/n', withSchema(json, schema))
      expect((await refused(node.set(2), 'CODEC_ERROR', 'not-applied')).message).to.include('a check is asynchronous')
      expect(`${(await refused(node.get(), 'CODEC_ERROR')).cause}`).to.include('a check is asynchronous')
    }
    expect(asked).to.equal(2)
    const broken = z.number().refine(() => {
      throw new Error('of the check')
    })
    await refused(w.zk.at('/n', withSchema(json, broken)).set(2), 'CODEC_ERROR')
    expect(contents(w.ensemble, '/n').get('/n')).to.equal('1')
  })

  it('lists five issues in the message, and all in the error', async () => {
    const numbers = withSchema(json, z.array(z.number()))
    const error = await refused(w.zk.at('/n', numbers).create(Array(8).fill('x') as never), 'INVALID_DATA')
    expect(error.issues?.length).to.equal(8)
    expect(error.message).to.match(/ 4: [^;]*; and 3 more$/)
  })

  it('says so without a path where there is none: for bytes of `peer.view`', () => {
    const numbers = withSchema(json, z.number())
    expect(numbers.decode(json.encode(1))).to.equal(1)
    expect(() => numbers.decode(json.encode('x'))).to.throw(/^INVALID_DATA: the value does not fit its schema: /)
  })

  it('refuses an invalid codec or schema', () => {
    const wrong: unknown[][] = [[], [json], [json, {}], [{}, z.number()], [json, { '~standard': { version: 2 } }]]
    for (const given of wrong)
      expect(() => (withSchema as (...given: unknown[]) => unknown)(...given)).to.throw(/^BAD_OPTIONS/)
  })

  it('has the type of the output, and takes codecs of any type', () => {
    const date: Codec<Date> = withSchema(json, z.coerce.date())
    const letters: Codec<'a' | 'b'> = withSchema(text, type("'a' | 'b'"))
    const bytes: Codec<Uint8Array> = withSchema(raw, v.instance(Uint8Array))
    // @ts-expect-error: a number is no string
    const wrong: Codec<string> = withSchema(json, z.number())
    expect([date, letters, bytes, wrong].map(({ name }) => name)).to.deep.equal(['json', 'text', 'raw', 'json'])
  })
})
