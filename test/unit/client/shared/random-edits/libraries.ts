/** The parts of the random schemas, in each library. */
import { type } from 'arktype'
import * as v from 'valibot'
import * as z from 'zod'
import * as z3 from 'zod/v3'

// biome-ignore lint/suspicious/noExplicitAny: the schemas are random
export type Value = any

export interface Library {
  readonly number: Value
  readonly string: Value
  literal(value: string): Value
  array(item: Value): Value
  object(fields: Record<string, Value>): Value
  union(variants: Value[]): Value
  /** These two make a field of `object`. */
  optional(schema: Value): Value
  withDefault(schema: Value, input: unknown): Value
  transform(schema: Value, convert: (value: Value) => unknown): Value
}

const zod = (z: Value, withDefault: string): Library => ({
  number: z.number(),
  string: z.string(),
  literal: z.literal,
  array: z.array,
  object: z.object,
  union: variants => z.discriminatedUnion('plan', variants),
  optional: schema => schema.optional(),
  withDefault: (schema, input) => schema[withDefault](input),
  transform: (schema, convert) => schema.transform(convert),
})

export const LIBRARIES: Record<'zod' | 'zod 3' | 'valibot' | 'arktype', Library> = {
  zod: zod(z, 'prefault'),
  'zod 3': zod(z3, 'default'),
  valibot: {
    number: v.number(),
    string: v.string(),
    literal: v.literal,
    array: v.array,
    object: v.object,
    union: variants => v.variant('plan', variants),
    optional: v.optional,
    withDefault: v.optional,
    transform: (schema, convert) => v.pipe(schema, v.transform(convert)),
  },
  arktype: {
    number: type('number'),
    string: type('string'),
    literal: value => type.unit(value),
    array: item => item.array(),
    object: fields => type.raw({ ...fields, '+': 'delete' }),
    union: ([first, second]) => first.or(second),
    optional: schema => [schema, '?'],
    withDefault: (schema, input) => [schema, '=', input],
    transform: (schema, convert) => schema.pipe(convert),
  },
}
