import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import { z } from 'zod'
import { MergedSources, schemaLike } from '../../../../lib/client/settings/merged-sources.ts'
import { readingsOf, typeNameOf } from '../../../../lib/client/settings/readings.ts'
import { typesOf } from '../../../../lib/client/settings/text-types.ts'
import { validateMerged } from '../../../../lib/client/settings/validation.ts'
import type { StandardSchema } from '../../../../lib/client/values/schema.ts'

type Fields = Record<string, unknown>

/** The answer to `settings set` with these keys, and the settings once the command has stored them. */
function set(declared: StandardSchema<unknown> | Fields, tree: Fields, typed: Record<string, string>) {
  const isSchema = '~standard' in declared
  const schema = (isSchema ? declared : schemaLike(declared)) as StandardSchema<Fields>
  const merge = (znode?: Fields) => {
    const given = new MergedSources()
    if (!isSchema) given.put([], declared, { from: 'default' })
    given.put([], znode, { from: 'znode', at: '/config' })
    return given
  }
  const settingsOf = (given: MergedSources) => {
    const result = validateMerged(given, schema)
    return result.issues === undefined ? result.value : 'refused'
  }
  const texts = Object.entries(typed).map(([key, text]) => ({ key, text, field: key.split('.') }))
  const context = { schema, settings: settingsOf(merge(tree)), merge: () => merge(tree) }
  const types = typesOf(texts, { ...context, defaults: isSchema ? undefined : merge() })
  const after = merge(tree)
  for (const [at, { field, text }] of texts.entries()) {
    const [stored = text] = readingsOf(text).filter(each => typeNameOf(each) === types[at]?.type)
    after.put(field, stored, { from: 'znode', at: '/config' })
  }
  return { types, settings: settingsOf(after) }
}

const zod = (a: z.ZodType) => z.object({ a })
const valibot = (a: v.GenericSchema) => v.object({ a })
const truthy = v.pipe(v.unknown(), v.transform(Boolean))
const seconds = (count: number) => count * 1000

/** The schema, the value in the tree, the text, the setting afterwards, and the type that a warning names. */
type Row = [StandardSchema<unknown> | Fields, unknown, string, unknown, string?]

// biome-ignore format: a table
const rows: Record<string, Row> = {
  'a coerced boolean':                   [zod(z.coerce.boolean().default(false)), undefined, 'false', false],
  'a coerced boolean without a value':   [zod(z.coerce.boolean().optional()), undefined, 'off', false],
  'a coerced boolean that was text':     [zod(z.coerce.boolean()), 'false', '0', false],
  'a coerced boolean, mistyped':         [zod(z.coerce.boolean()), false, 'flase', true, 'boolean'],
  'a coerced boolean or null':           [zod(z.coerce.boolean().nullable()), true, 'null', null],
  'a coerced boolean of valibot':        [valibot(v.optional(truthy, true)), undefined, 'no', false],
  'a coerced boolean of arktype':        [type({ 'a?': type('unknown').pipe(Boolean) }), undefined, 'false', false],
  'a coerced number':                    [zod(z.coerce.number()), 5, '0', 0],
  'a coerced number, with a list':       [zod(z.coerce.number()), 5, '[]', 0, 'number'],
  'a coerced number, with no text':      [zod(z.coerce.number()), 5, '', 0, 'number'],
  'a coerced number or null':            [zod(z.coerce.number().nullable()), 5, 'null', null],
  'a boolean that becomes a number':     [zod(z.boolean().transform(Number)), true, 'off', 0],
  'a null that stands for a number':     [zod(z.number().nullable().transform(each => each ?? 9)), 5, 'null', 9],
  'a coerced text':                      [zod(z.coerce.string()), 5, '1.10', '1.10'],
  'a coerced text that is converted':    [zod(z.coerce.string().transform(each => `v${each}`)), '1', '1.10', 'v1.10'],
  'a coerced date':                      [zod(z.coerce.date()), '2020', '2030', new Date('2030')],
  'a boolean with a fallback':           [zod(z.boolean().catch(true)), undefined, 'false', false],
  'a boolean with a fallback, mistyped': [zod(z.boolean().catch(true)), undefined, 'flase', true, 'boolean'],
  'a number with a fallback':            [valibot(v.fallback(v.number(), 5)), undefined, '20', 20],
  'a number above its maximum':          [zod(z.number().max(9).catch(5)), undefined, '20', 5, 'number'],
  'a converted number with a fallback':  [zod(z.number().transform(seconds).catch(5)), undefined, '2', 2000],
  'a number that falls back to null':    [zod(z.number().nullable().catch(null)), undefined, '2', 2],
  'a list with a fallback':              [zod(z.array(z.string()).catch([])), undefined, '["x"]', ['x']],
  'a text with a fallback':              [zod(z.string().catch('x')), undefined, 'true', 'true'],
  'a word for a boolean':                [zod(z.stringbool().default(false)), undefined, 'true', true],
  'a word for a boolean, or a fallback': [zod(z.stringbool().catch(false)), undefined, 'true', true],
  'a text that becomes a number':        [type({ a: 'string.numeric.parse' }), '1', '2', 2],
  'a duration':                          [zod(z.string().transform(each => parseFloat(each))), '1s', '2s', 2],
  'a text':                              [zod(z.string().optional()), undefined, 'true', 'true'],
  'a text or null':                      [valibot(v.nullable(v.string())), 'x', 'null', 'null'],
  'a number or null':                    [type({ a: 'number | null' }), null, '7', 7],
  'a union that is a number':            [type({ a: 'number | string = 1' }), undefined, '7', 7],
  'a union that is a text':              [type({ a: 'number | string' }), 'x', '007', '007'],
  'a union that becomes a text':         [zod(z.union([z.number(), z.string()])), 1, 'unlimited', 'unlimited', 'number'],
  'a union with a boolean':              [valibot(v.union([v.string(), v.boolean()])), 'auto', 'false', false, 'string'],
  'a default that is a text':            [{ a: '' }, undefined, 'false', 'false'],
  'a default of null':                   [{ a: null }, undefined, 'false', false],
  'a default of null, mistyped':         [{ a: null }, true, 'flase', 'flase', 'boolean'],
  'a default of null, corrected':        [{ a: null }, 'flase', 'false', false, 'string'],
  'a default of null, with a word':      [{ a: null }, 'x', 'no', 'no'],
}

describe('the type of a text that an operator has typed', () => {
  for (const [name, [schema, before, text, after, usual]] of Object.entries(rows))
    it(`fits ${name}`, () => {
      const { types, settings } = set(schema, { a: before }, { a: text })
      expect([settings, types[0]!.usual]).to.deep.equal([{ a: after }, usual])
    })

  it('fits each key of an object with a fallback', () => {
    const schema = z.object({ a: z.boolean(), b: z.number(), c: z.string() }).catch({ a: true, b: 1, c: '' })
    expect(set(schema, {}, { a: 'off', b: '2', c: '3' }).settings).to.deep.equal({ a: false, b: 2, c: '3' })
  })

  it('fits a key that the schema renames', () => {
    const schema = zod(z.coerce.boolean().default(true)).transform(({ a }) => ({ b: a }))
    expect(set(schema, {}, { a: 'off' }).settings).to.deep.equal({ b: false })
  })

  it('is the one that the schema takes, before it converts the value', () => {
    expect(set(zod(z.number().transform(seconds)), { a: 1 }, { a: '2' }).types[0]!.type).to.equal('number')
  })

  it('is left out for a key that the schema does not use', () => {
    const { types } = set(zod(z.number()), { a: 1 }, { a: '2', other: '3' })
    expect(types.map(({ key }) => key)).to.deep.equal(['a'])
  })

  it('is no word that a coercion would turn into 0 or 1', () => {
    const coerced = [
      z.coerce.number().default(5),
      z.coerce.number().transform(seconds),
      z.coerce.bigint(),
      z.coerce.date(),
    ]
    for (const schema of [...coerced.map(zod), valibot(v.pipe(v.any(), v.transform(Number), v.number()))])
      for (const a of ['off', 'false', 'null']) expect(set(schema, { a: 5 }, { a }).settings, a).to.equal('refused')
  })

  it('does not evade a refusal by a coercion', () => {
    expect(set(zod(z.coerce.boolean().refine(Boolean)), { a: true }, { a: 'false' }).settings).to.equal('refused')
  })

  it('is found although the schema throws for another type', () => {
    const schema = zod(z.preprocess(each => (each as string).trim(), z.string()))
    expect(set(schema, { a: 'x' }, { a: 'true' }).settings).to.deep.equal({ a: 'true' })
  })

  it('is marked only if the schema would make another value of the text', () => {
    const schema = z.object({ a: z.number().catch(9), b: z.coerce.boolean(), c: z.unknown() })
    const { types } = set(schema, { a: 1, b: true, c: true }, { a: '2', b: 'false', c: 'false' })
    expect(types.map(each => each.misreadsText)).to.deep.equal([true, undefined, undefined])
  })

  it('costs no validation for each key that has its usual type', () => {
    let count = 0
    const keys = Array.from({ length: 100 }, (_, n) => `key${n}`)
    const schema = z.preprocess(all => (count++ < 0 ? {} : all), z.record(z.string(), z.number()))
    const each = <T>(value: T) => Object.fromEntries(keys.map(key => [key, value]))
    expect(set(schema, each(1), each('2')).settings).to.deep.equal(each(2))
    expect(count).to.be.below(20)
  })
})
