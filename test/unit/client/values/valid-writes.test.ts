/** A `.catch` is the application's code, which may log or count. A valid write must give it nothing to do. */
import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import * as z3 from 'zod/v3'
import { json, sharedValue, withSchema } from '../../../../lib/index.ts'
import { rejectionOf } from '../../../support/refusal.ts'
import { onePeer } from '../shared/one-peer.ts'
import type { Value } from '../shared/random-edits/libraries.ts'
import { CALLS } from '../shared/random-edits/trials.ts'

let caught = 0
const fallback =
  <T>(value: T) =>
  (): T => {
    caught++
    return value
  }
const ofZod = (lib: Value) => ({
  name: lib.string().trim().catch(fallback('')),
  retries: lib.number().default(2).catch(fallback(2)),
})
const ofValibot = {
  name: v.fallback(v.pipe(v.string(), v.trim()), fallback('')),
  retries: v.fallback(v.optional(v.number(), 2), fallback(2)),
}
const counted = type('unknown').pipe(value => (typeof value === 'number' ? value : fallback(2)()))
const derive = (value: Value) => ({ ...value, label: `${value.name}!` })

const SCHEMAS: Record<string, Value> = {
  zod: z.object(ofZod(z)),
  'a loose object': z.looseObject(ofZod(z)),
  'a strict object with a fallback as a whole': z.strictObject(ofZod(z)).catch(fallback({ name: '', retries: 0 })),
  'a derived field': z.object(ofZod(z)).transform(derive),
  'zod 3': z3.object(ofZod(z3)),
  'a loose object of zod 3': z3.object(ofZod(z3)).passthrough(),
  valibot: v.object(ofValibot),
  'a loose object of valibot': v.looseObject(ofValibot),
  arktype: type({ name: 'string.trim', retries: [counted, '=', 2] }),
}

describe('a valid write', () => {
  const world = onePeer()

  for (const [title, schema] of Object.entries(SCHEMAS))
    it(`reaches no fallback, and stores the default, under ${title}`, async () => {
      caught = 0
      await world.zk.at<Value>('/v', withSchema(json, schema)).create({ name: ' a' })
      expect(await world.stored('/v')).to.deep.equal({ name: 'a', retries: 2 })
      for (const call of Object.values(CALLS)) {
        await world.zk.set('/v', { name: 'a' })
        await call(world.zk, schema, value => ({ ...value, name: ' b' }))
        expect(await world.stored('/v')).to.deep.equal({ name: 'b', retries: 2 })
      }
      expect(caught).to.equal(0)
    })

  it('stores no field that one case of a union derives and another reads', async () => {
    const sealed = z.object({ cipher: z.string() }).transform(({ cipher }) => ({ password: cipher.slice(1) }))
    const schema = z.union([z.object({ password: z.string() }), sealed])
    await world.zk.at<Value>('/v', withSchema(json, schema)).create({ cipher: '#secret' })
    expect(await world.stored('/v')).to.deep.equal({ cipher: '#secret' })
  })

  it('stores a default behind a copy of all fields', async () => {
    const schema = z.preprocess((value: Value) => ({ ...value }), z.object({ retries: z.number().default(2) }))
    await world.zk.at<Value>('/v', withSchema(json, schema)).create({})
    expect(await world.stored('/v')).to.deep.equal({ retries: 2 })
  })

  it('adds nothing to a section that is read as its fallback', async () => {
    const tls = z.object({ port: z.number(), host: z.string() }).catch({ port: 1, host: 'a' })
    await world.zk.create('/v', { n: 1, tls: { port: 'https' } })
    await CALLS['plain update']!(world.zk, z.object({ n: z.number(), tls }), value => ({ ...value, n: 2 }))
    expect(await world.stored('/v')).to.deep.equal({ n: 2, tls: { port: 'https' } })
  })

  it('is no update whose change a fallback would replace', async () => {
    await world.zk.create('/v', { name: 'a', retries: 5 })
    const update = CALLS['plain update']!(world.zk, z.object(ofZod(z)), value => ({ ...value, retries: 'many' }))
    expect((await rejectionOf(update)).message).to.match(/readers would not get/)
  })
})

describe('an update that changes its copy and returns null', () => {
  const world = onePeer()
  const andNull = (change: (value: Value) => unknown) => (value: Value) => {
    change(value)
    return null
  }
  // biome-ignore format: a table
  const CHANGES: Record<string, [stored: unknown, change: (value: Value) => unknown, isStored: boolean]> = {
    'counts down beside a null': [{ uses: 1, note: null }, value => value.uses--, true],
    'replaces a null': [{ by: null }, value => (value.by = 'ann'), true],
    'takes an item with a null': [[{ a: null }, 1, null], list => list.shift(), true],
    'assigns a null': [{ proxy: 'a' }, value => (value.proxy = null), false],
    'assigns it to a new field of an item': [{ all: [{}] }, value => (value.all[0].proxy = null), false],
    'removes a null from a list': [[1, null], list => list.pop(), false],
    'removes a field that is null': [{ a: null }, value => delete value.a, false],
  }

  for (const [title, [stored, change, isStored]] of Object.entries(CHANGES))
    it(`is ${isStored ? 'stored' : 'refused'} if it ${title}`, async () => {
      for (const target of [world.zk.at<Value>('/v', json), await sharedValue<Value>(world.zk, '/v')]) {
        await world.zk.set('/v', stored, { upsert: true })
        const update: Promise<unknown> = target.update(andNull(change))
        if (isStored) await update
        else expect((await rejectionOf(update)).message).to.match(/BAD_ARGUMENTS.*changed its argument/)
        expect(await world.stored('/v')).to.deep.equal(isStored ? null : stored)
      }
    })
})
