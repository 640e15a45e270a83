/**
 * Decodes the data of a shared value or map that has a schema. The check of a write, the mirror and the next update
 * get the same bytes, so the last large value is parsed only once.
 */

import type { Encoded } from '../inference/candidates.js'
import { type Codec, json } from '../values/codec.js'
import { isPlainObject } from '../values/frozen.js'
import { schemaPartsOf, withoutSchema, withSchema } from '../values/schema.js'

const LARGE_BYTES = 1024

export class ValueReader {
  /** The stored value, which must not be changed. */
  readonly stored: Codec<unknown>
  /** The schema's output. It may contain the schema's own default, which must be neither frozen nor changed. */
  readonly output: Codec<unknown>
  /** A copy of the output. */
  readonly copy: Codec<unknown>
  /** A copy of the output, which may be frozen. */
  readonly mirrored: Codec<unknown>
  /** Undefined until the first use of `stored`, so an instance that only reads keeps nothing. */
  #parsed: { readonly bytes: Buffer; readonly value: unknown } | undefined
  #written: Encoded | undefined

  constructor(codec: Codec<unknown>) {
    const { codec: inner, schema } = schemaPartsOf(codec)!
    // A schema may change its input in place.
    const decode = (bytes: Uint8Array) =>
      this.#parsed && bytes.length >= LARGE_BYTES ? copyJson(this.#parse(bytes)) : json.decode(bytes)
    this.stored = inner === json ? { ...json, decode: bytes => this.#parse(bytes) } : withoutSchema(codec)
    this.output = inner === json ? withSchema({ ...json, decode }, schema) : codec
    this.copy = { ...codec, decode: bytes => copyOutput(this.output.decode(bytes), false) }
    this.mirrored = { ...codec, decode: bytes => this.#takeWritten(bytes) ?? copyOutput(this.output.decode(bytes)) }
  }

  /** The mirror will probably get these bytes next. */
  expect(written: Encoded): void {
    if (written.bytes.length >= LARGE_BYTES) this.#written = written
  }

  #takeWritten(bytes: Uint8Array): unknown {
    const written = this.#written
    this.#written = undefined
    return written && Buffer.compare(written.bytes, bytes) === 0 ? written.value : undefined
  }

  #parse(bytes: Uint8Array): unknown {
    if (bytes.length < LARGE_BYTES) return json.decode(bytes)
    if (!this.#parsed?.bytes.equals(bytes)) this.#parsed = { bytes: Buffer.from(bytes), value: json.decode(bytes) }
    return this.#parsed.value
  }
}

/** For a result of `JSON.parse`. It is faster than `copyOutput`. */
function copyJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyJson)
  const copy: Record<string, unknown> = { ...value }
  for (const key in copy) if (typeof copy[key] === 'object' && Object.hasOwn(copy, key)) copy[key] = copyJson(copy[key])
  return copy
}

/** Unlike `structuredClone`, it keeps the objects of the application's classes. */
export function copyOutput(value: unknown, willFreeze = true): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(item => copyOutput(item, willFreeze))
  if (isPlainObject(value)) {
    // On Node.js 20, a spread is faster, but it takes five times as long to freeze its result.
    const copy: Record<string, unknown> =
      !willFreeze || Object.hasOwn(value, '__proto__') ? { ...value } : Object.assign({}, value)
    for (const key in copy)
      if (typeof copy[key] === 'object' && Object.hasOwn(copy, key)) copy[key] = copyOutput(copy[key], willFreeze)
    return copy
  }
  if (value.constructor === Map)
    return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [key, copyOutput(part)]))
  if (value.constructor === Set) return new Set(Array.from(value as Set<unknown>, item => copyOutput(item)))
  return value.constructor === Date ? new Date(value as Date) : value
}
