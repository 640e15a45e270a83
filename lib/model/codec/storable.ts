/**
 * Prepares an application's value for CBOR, and refuses what would lose information.
 *
 * - `toJSON` is called, as by `JSON.stringify`, except for a `Date`: CBOR has its own dates, which vivarium does not
 *   read.
 * - A built-in object without fields is refused: a `Promise` or a `WeakMap` would become `{}`. An object of an
 *   application's own class may be empty.
 * - An `ArrayBuffer` becomes its bytes.
 * - The value itself is not changed. Parts are copied where `toJSON` replaces them.
 */
import { CBOR_DEPTH_MAX } from './cbor-scan.js'

/** @throws TypeError that names what cannot be stored */
export function storable(value: unknown, key = '', depth = 0): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value
  if (tagOf(value) === 'ArrayBuffer') return new Uint8Array(value as ArrayBuffer)
  if (depth === CBOR_DEPTH_MAX) throw new TypeError(`nested over ${CBOR_DEPTH_MAX} deep, or circular`)
  const { toJSON } = value as { toJSON?: unknown }
  if (typeof toJSON === 'function' && tagOf(value) !== 'Date') {
    const json: unknown = toJSON.call(value, key)
    if (json !== value) return storable(json, key, depth + 1)
  }
  return Array.isArray(value) ? storableItems(value, depth + 1) : storableFields(value, depth + 1)
}

function storableItems(items: readonly unknown[], depth: number): readonly unknown[] {
  let copy: unknown[] | undefined
  for (const [at, item] of items.entries()) {
    const stored = storable(item, String(at), depth)
    if (!Object.is(stored, item)) {
      copy ??= items.slice()
      copy[at] = stored
    }
  }
  return copy ?? items
}

function storableFields(value: object, depth: number): object {
  const fields = Object.entries(value)
  if (fields.length === 0 && tagOf(value) !== 'Object')
    throw new TypeError(`${nameOf(value)} has no fields that could be stored`)
  let copy: Record<string, unknown> | undefined
  for (const [name, field] of fields) {
    const stored = storable(field, name, depth)
    // `scanCbor` refuses a key `__proto__` later. Here it must not become the prototype of the copy.
    if (!Object.is(stored, field) && name !== '__proto__') {
      copy ??= { ...value }
      copy[name] = stored
    }
  }
  return copy ?? value
}

/** Works in every realm: test runners and `node:vm` have their own `Object`. */
function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

function nameOf(value: object): string {
  const { name } = value.constructor ?? {}
  return typeof name === 'string' && name !== '' ? `a value of class ${name}` : 'an object'
}
