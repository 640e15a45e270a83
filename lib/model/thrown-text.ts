import { inspect } from 'node:util'
import { unlessThrows } from './errors.ts'

/** As `String`, but it never throws, and shows the fields of an object. Nested objects often hold credentials. */
export function textOf(thrown: unknown): string {
  const text = unlessThrows(() => String(thrown))
  if (text !== undefined && text !== '[object Object]') return text
  return unlessThrows(() => inspect(thrown, { depth: 0, breakLength: Number.POSITIVE_INFINITY })) ?? 'not printable'
}
