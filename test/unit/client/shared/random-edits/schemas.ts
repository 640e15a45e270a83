/** Random schemas in two versions, and values that the newer one has stored. */
import type { Library, Value } from './libraries.ts'

/** A whole number from 0, and below the bound. */
export type Draw = (bound: number) => number

interface Field {
  /** Undefined if only the newer version has the field. */
  readonly older: ((library: Library) => Value) | undefined
  readonly newer?: (library: Library) => Value
  readonly stored: (draw: Draw) => unknown
}

const milliseconds = (z: Library) => z.transform(z.number, seconds => seconds * 1000)
const FIELDS = {
  hold: { older: milliseconds, stored: draw => [1, 2, 1000][draw(3)] },
  wait: { older: z => z.withDefault(milliseconds(z), 5), stored: draw => [undefined, 7][draw(2)] },
  port: { older: z => z.transform(z.string, text => Number(text)), stored: draw => `${80 + draw(3)}` },
  tags: { older: z => z.transform(z.array(z.string), all => new Set(all)), stored: draw => ['a', 'b'].slice(draw(3)) },
  at: { older: z => z.transform(z.string, text => new Date(text)), stored: draw => new Date(draw(3)).toISOString() },
  hall: { older: z => z.withDefault(z.string, 'east'), stored: draw => [undefined, 'east', 'west'][draw(3)] },
  note: { older: z => z.optional(z.string), stored: draw => [undefined, 'x'][draw(2)] },
  state: {
    older: z => z.transform(z.string, () => 'new'),
    newer: z => z.string,
    stored: draw => (draw(3) ? `s${draw(1e6)}` : 'new'),
  },
  card: { older: undefined, newer: z => z.optional(z.number), stored: draw => draw(1e6) },
} satisfies Record<string, Field>

const CONVERTED = ['hold', 'wait', 'port', 'tags']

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

export function schemaOf(z: Library, shape: Shape, version: 'older' | 'newer'): Value {
  if ('item' in shape) {
    const list = z.array(schemaOf(z, shape.item, version))
    return shape.isSorted ? z.transform(list, (all: Value[]) => all.toSorted((a, b) => b.count - a.count)) : list
  }
  const known = shape.fields.map(name => [name, ((FIELDS[name] as Field)[version] ?? FIELDS[name].older)?.(z)])
  const fields = {
    count: z.number,
    ...Object.fromEntries(known.filter(([, schema]) => schema)),
    [shape.key]: z.number,
    ...(shape.inner && { inner: schemaOf(z, shape.inner, version) }),
  }
  const variant = (plan: string, users: number) =>
    z.object({ ...fields, plan: z.literal(plan), users: z.withDefault(z.number, users) })
  const whole = shape.isUnion ? z.union([variant('free', 1), variant('pro', 10)]) : z.object(fields)
  return shape.isDerived ? z.transform(whole, each => ({ ...each, isOdd: each.count % 2 === 1 })) : whole
}

/** The output for a valid value. */
export function parse(schema: Value, stored: unknown): Value {
  const { value, issues } = schema['~standard'].validate(structuredClone(stored))
  if (issues) throw new Error(`not valid: ${JSON.stringify(issues)}`)
  return value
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
  return shape.fields.some(name => CONVERTED.includes(name)) || converts(shape.inner)
}

/** The shape without conversions, and with an `id` in each item. */
export function checkingShape(shape: Shape): Shape {
  if ('item' in shape) return { ...shape, item: checkingShape(shape.item) as ObjectShape }
  const fields = shape.fields.filter(name => !CONVERTED.includes(name))
  return { ...shape, fields, key: 'id', ...(shape.inner && { inner: checkingShape(shape.inner) }) }
}
