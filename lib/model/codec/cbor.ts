/**
 * Encodes an application's values as CBOR. Only this file calls cbor-x. Peer messages and the log do not use it.
 *
 * - cbor-x decodes only what the scan has accepted. Encoded values pass its strict form.
 * - Every error is CODEC_ERROR.
 * - cbor-x keeps state between calls. So calls are synchronous, and a failure replaces the encoder and decoder.
 * client/ may not import this file. It is injected by `makeCodec('cbor', encodeCborValue, decodeCborValue)`.
 */

import type { Decoder, Encoder } from 'cbor-x'
import { hasCode, messageIn, ZooKeeperError } from '../errors.ts'
import { requirePackage } from '../require-package.ts'
import { CBOR_DEPTH_MAX, readableCbor, scanCbor } from './cbor-scan.ts'

/** No records, which cbor-x would compile. No tag on byte strings, which are read as copies. */
const options = { useRecords: false, mapsAsObjects: true, tagUint8Array: false, copyBuffers: true }

let encoder: Encoder | undefined
let decoder: Decoder | undefined

/**
 * Encodes null, undefined, booleans, numbers, 64-bit bigints, strings, dates, typed arrays, arrays, maps, sets and
 * objects with string keys, at most 64 levels deep.
 *
 * - −0 is read back as 0. An integer in 64-bit form is read back as a bigint, so a small bigint stays one.
 * - An object with `toJSON` is stored as its result, as in JSON: a URL becomes its text.
 * - An object of a class is read back as a plain object with its fields.
 * - A RegExp, Promise, function, cycle or key `__proto__` throws CODEC_ERROR, because it could not be read back
 *   unchanged. So does a Date, Map or Set with fields of its own, and a Date with milliseconds over 2⁴² s from 1970.
 * - So does a string with a lone surrogate, which has no UTF-8 form.
 *
 * @example decodeCborValue(encodeCborValue({ dark: true, sizes: [1, 2.5] })) // { dark: true, sizes: [1, 2.5] }
 */
export function encodeCborValue(value: unknown): Uint8Array {
  try {
    encoder ??= new (requirePackage('cbor-x').Encoder)(options)
    // A copy of exactly its size: cbor-x returns a view of a buffer that it writes to again.
    const bytes = new Uint8Array(encoder.encode(storable(value)))
    scanCbor(Buffer.from(bytes.buffer))
    return bytes
  } catch (error) {
    encoder = undefined
    throw asCodecError(error, 'the value cannot be encoded')
  }
}

/**
 * Decodes a value. Its byte strings are copies. A map with a key that is no text becomes a `Map`. If a map has equal
 * keys, the last one counts. Throws CODEC_ERROR.
 */
export function decodeCborValue(bytes: Uint8Array): unknown {
  try {
    const buffer = readableCbor(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
    decoder ??= new (requirePackage('cbor-x').Decoder)(options)
    return decoder.decode(buffer)
  } catch (error) {
    decoder = undefined
    throw asCodecError(error, 'the bytes cannot be decoded')
  }
}

function asCodecError(error: unknown, what: string): unknown {
  if (hasCode(error, 'CODEC_ERROR')) return error
  return new ZooKeeperError('CODEC_ERROR', `CBOR: ${what}: ${messageIn(error)}`, { cause: error })
}

/** As in json-form.ts, which an import of the package does not load. */
const JSON_FORM = Symbol.for('vivarium.jsonForm')
/** The content of these is in no field, and CBOR cannot hold both. */
const WITH_CONTENT = [Date, Map, Set, RegExp, URLSearchParams]

/**
 * Prepares a value for cbor-x, and copies the parts that it replaces. Throws TypeError where information would be lost.
 * - `toJSON` is called, except for a `Date`: CBOR has its own dates.
 * - A date, map, set or typed array is made anew, since cbor-x knows no subclass and no class of another realm.
 * - A result of vivarium, such as a Stat, keeps its 64-bit integers.
 * - Other built-in objects without fields are refused: a `Promise` or a `WeakMap` would become `{}`. An object of an
 *   application's own class may be empty.
 * - An `ArrayBuffer` becomes its bytes.
 */
function storable(value: unknown, key = '', depth = 0): unknown {
  if (typeof value === 'string') checkText(value)
  if (typeof value !== 'object' || value === null) return value
  if (ArrayBuffer.isView(value)) return storableView(value)
  if (tagOf(value) === 'Date' && Object.keys(value).length === 0) return new Date(value as Date)
  if (tagOf(value) === 'ArrayBuffer') return new Uint8Array(value as ArrayBuffer)
  if (depth === CBOR_DEPTH_MAX) throw new TypeError(`nested over ${CBOR_DEPTH_MAX} deep, or circular`)
  const { toJSON } = value as { toJSON?: unknown }
  if (typeof toJSON === 'function' && tagOf(value) !== 'Date' && !(JSON_FORM in toJSON)) {
    const json: unknown = toJSON.call(value, key)
    if (json !== value) return storable(json, key, depth + 1)
  }
  return Array.isArray(value) ? storableItems(value, depth + 1) : storableFields(value, depth + 1)
}

/** In a long string, cbor-x would write U+FFFD. */
function checkText(text: string): void {
  if (!(text as string & { isWellFormed(): boolean }).isWellFormed())
    throw new TypeError('a string has half a surrogate pair, as after cutting an emoji. Use toWellFormed()')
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
  const tag = tagOf(value)
  if (fields.length === 0 && tag !== 'Object') return storableCollection(value, depth)
  if (tag !== 'Object' && WITH_CONTENT.some(type => value instanceof type || tag === type.name))
    throw new TypeError(`${nameOf(value)} has fields of its own, which would be lost`)
  let copy: Record<string, unknown> | undefined
  for (const [name, field] of fields) {
    checkText(name)
    const stored = storable(field, name, depth)
    // `scanCbor` refuses a key `__proto__` later. Here it must not become the prototype of the copy.
    if (!Object.is(stored, field) && name !== '__proto__') {
      copy ??= { ...value }
      copy[name] = stored
    }
  }
  return copy ?? value
}

function storableCollection(value: object, depth: number): object {
  const stored = (part: unknown): unknown => storable(part, '', depth)
  if (tagOf(value) === 'Set') return new Set(Array.from(value as Set<unknown>, stored))
  if (tagOf(value) === 'Map')
    return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [stored(key), stored(part)]))
  throw new TypeError(`${nameOf(value)} has no fields that could be stored`)
}

function storableView(view: ArrayBufferView): ArrayBufferView {
  if (view instanceof Uint8Array || Buffer.isBuffer(view) || tagOf(view) === 'DataView') return view
  return new globalThis[tagOf(view) as 'Uint8Array'](view as Uint8Array)
}

/** Works in every realm: test runners and `node:vm` have their own `Object`. */
function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

function nameOf(value: object): string {
  const { name } = value.constructor ?? {}
  return typeof name === 'string' && name !== '' ? `a value of class ${name}` : 'an object'
}
