/** Random schemas in two versions, and values that the newer one has stored. */
import * as z from 'zod'

// biome-ignore lint/suspicious/noExplicitAny: the schemas are random
export type Value = any
/** A whole number from 0, and below the bound. */
export type Draw = (bound: number) => number

interface Field {
  /** Undefined if only the newer version has the field. */
  readonly older: z.ZodType | undefined
  readonly newer?: z.ZodType
  readonly stored: (draw: Draw) => unknown
}

const milliseconds = z.number().transform(seconds => seconds * 1000)
const FIELDS = {
  hold: { older: milliseconds, stored: draw => [1, 2, 1000][draw(3)] },
  wait: { older: milliseconds.default(5000), stored: draw => [undefined, 7][draw(2)] },
  port: { older: z.string().transform(Number), stored: draw => `${80 + draw(3)}` },
  tags: { older: z.array(z.string()).transform(all => new Set(all)), stored: draw => ['a', 'b'].slice(draw(3)) },
  at: { older: z.coerce.date(), stored: draw => new Date(draw(3)).toISOString() },
  hall: { older: z.string().default('east'), stored: draw => [undefined, 'east', 'west'][draw(3)] },
  note: { older: z.string().optional(), stored: draw => [undefined, 'x'][draw(2)] },
  state: {
    older: z.enum(['new']).catch('new'),
    newer: z.string(),
    stored: draw => (draw(3) ? `s${draw(1e6)}` : 'new'),
  },
  card: { older: undefined, newer: z.number().optional(), stored: draw => draw(1e6) },
} satisfies Record<string, Field>

/** For each converted field, its stored form. */
const INVERSES: Record<string, (read: Value) => unknown> = {
  hold: ms => ms / 1000,
  wait: ms => ms / 1000,
  port: String,
  tags: all => [...all],
}

/** Each object has a `count`. */
export interface ObjectShape {
  readonly fields: readonly (keyof typeof FIELDS)[]
  /** The field that tells the items of a list apart. */
  readonly key: 'id' | 'name' | 'count'
  readonly isUnion: boolean
  readonly isDerived: boolean
  readonly inner?: Shape
}
export type Shape = ObjectShape | { readonly item: ObjectShape; readonly isSorted: boolean }

export function randomShape(draw: Draw, depth = 0): Shape {
  const object: ObjectShape = {
    fields: (Object.keys(FIELDS) as ObjectShape['fields']).filter(
      name => draw(['hold', 'state', 'card'].includes(name) ? 3 : 6) === 0,
    ),
    key: (['id', 'id', 'name', 'count'] as const)[draw(4)]!,
    isUnion: draw(5) === 0,
    isDerived: draw(8) === 0,
    ...(depth < 2 && draw(2) === 0 && { inner: randomShape(draw, depth + 1) }),
  }
  return draw(3) === 0 ? object : { item: object, isSorted: draw(3) === 0 }
}

export function schemaOf(shape: Shape, version: 'older' | 'newer', isLoose = false): z.ZodType<Value, Value> {
  if ('item' in shape) {
    const list = z.array(schemaOf(shape.item, version, isLoose))
    return shape.isSorted ? list.transform(all => all.toSorted((a, b) => b.count - a.count)) : list
  }
  const fields = shape.fields.map(name => [name, (FIELDS[name] as Field)[version] ?? FIELDS[name].older])
  const object = (isLoose ? z.looseObject : z.object)({
    count: z.number(),
    ...Object.fromEntries(fields.filter(([, schema]) => schema)),
    [shape.key]: z.number(),
    ...(shape.inner && { inner: schemaOf(shape.inner, version, isLoose) }),
  })
  const variant = (plan: string, users: number) =>
    object.extend({ plan: z.literal(plan), users: z.number().default(users) })
  const whole: z.ZodType<Value> = shape.isUnion
    ? z.discriminatedUnion('plan', [variant('free', 1), variant('pro', 10)])
    : object
  return shape.isDerived ? whole.transform(each => ({ ...each, isOdd: each.count % 2 === 1 })) : whole
}

export function randomStored(shape: Shape, draw: Draw): Value {
  if ('item' in shape) return Array.from({ length: 1 + draw(4) }, () => randomStored(shape.item, draw))
  return {
    count: draw(4),
    ...Object.fromEntries(shape.fields.map(name => [name, FIELDS[name].stored(draw)])),
    [shape.key]: draw(1e9),
    ...(shape.isUnion && { plan: ['free', 'pro'][draw(2)], users: [undefined, 3][draw(2)] }),
    ...(shape.inner && { inner: randomStored(shape.inner, draw) }),
  }
}

/** The model of a read: it sorts lists and derives fields, and changes nothing else. */
export function asRead(shape: Shape, value: Value): Value {
  if ('item' in shape) {
    const items: Value[] = value.map((item: Value) => asRead(shape.item, item))
    return shape.isSorted ? items.sort((a, b) => b.count - a.count) : items
  }
  return {
    ...(shape.fields.includes('hall') && { hall: 'east' }),
    ...value,
    ...(shape.isDerived && { isOdd: value.count % 2 === 1 }),
    ...(shape.inner && { inner: asRead(shape.inner, value.inner) }),
  }
}

/** Whether the schema's output is no valid input for the same output. */
export function converts(shape: Shape | undefined): boolean {
  if (shape === undefined) return false
  if ('item' in shape) return converts(shape.item)
  return shape.fields.some(name => name in INVERSES) || converts(shape.inner)
}

/** The shape without conversions, and with an `id` in each item. */
export function checkingShape(shape: Shape): Shape {
  if ('item' in shape) return { ...shape, item: checkingShape(shape.item) as ObjectShape }
  const fields = shape.fields.filter(name => !(name in INVERSES))
  return { ...shape, fields, key: 'id', ...(shape.inner && { inner: checkingShape(shape.inner) }) }
}

/** The shape without its fallback, which has no inverse. */
export function twoWayShape(shape: Shape): Shape {
  if ('item' in shape) return { ...shape, item: twoWayShape(shape.item) as ObjectShape }
  const fields = shape.fields.filter(name => name !== 'state')
  return { ...shape, fields, ...(shape.inner && { inner: twoWayShape(shape.inner) }) }
}

/** It converts as the older schema does, and passes unknown fields. */
export function twoWayCodec(shape: Shape) {
  const schema = schemaOf(shape, 'older', true)
  return {
    name: 'two-way',
    encode: (value: Value) => Buffer.from(JSON.stringify(value, (name, part) => INVERSES[name]?.(part) ?? part)),
    decode: (bytes: Uint8Array) => schema.parse(JSON.parse(Buffer.from(bytes).toString())),
  }
}
