/**
 * Makes the data for the writes of a shared value or map. Each value is read back before it is sent, and refused if
 * the readers would get something else.
 */
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.js'
import { fidelityOf } from '../../model/exact-number.js'
import { onRejection } from '../../platform/async-context.js'
import type { ClientInternals } from '../session/client-internals.js'
import { badArguments } from '../values/client-options.js'
import {
  type Codec,
  decodeValue,
  encodeValue,
  invalidData,
  isThenable,
  json,
  text,
  tryDecode,
} from '../values/codec.js'
import {
  convertedAgain,
  type Description,
  type Difference,
  describe,
  differences,
  hasToJson,
  nameOfPart,
  partAt,
  tagOf,
} from '../values/differences.js'
import { deepFreeze, isPlainObject } from '../values/frozen.js'
import { withoutSchema } from '../values/schema.js'
import { type Former, hasUnknown, keepsItems, StoredForm } from './stored-form.js'

/** The data of a znode, and what its readers get. */
export interface Encoded {
  readonly bytes: Uint8Array
  readonly value: unknown
}

const CBOR_HINT = 'The option `codec: cbor` keeps a Map, a Set, a Date, bytes, a bigint and NaN'
const CONVERTED =
  'the schema would convert or drop this changed value when it is read. Write it with set, which takes the ' +
  "schema's input, or convert outside the schema"
const DROPPED =
  'an update has dropped stored data that its schema does not know. If it has replaced an item of a list with a copy, ' +
  'change the item in place'
const COPIED = 'set has got a field as a read gave it, and the schema converts it again. To change a value, use update'
const VARIES =
  'a default of the schema cannot be stored, so instances may read different values. For a date, use z.coerce.date() ' +
  'or the codec cbor'

type Part = Pick<Difference, 'path' | 'given'>

export class ValueFormat {
  readonly codec: Codec<unknown>
  readonly initial: Encoded | undefined
  readonly #plain: Codec<unknown>
  readonly #internals: Pick<ClientInternals, 'warn' | 'dataBytesMax'>
  readonly #warnings = new Set<string>()

  constructor(codec: Codec<unknown>, path: string, initial: unknown, internals: ClientInternals) {
    this.#plain = withoutSchema(codec)
    // An output may contain the schema's own default, which must be neither frozen nor changed.
    this.codec = this.#plain === codec ? codec : { ...codec, decode: bytes => copyOutput(codec.decode(bytes)) }
    this.#internals = internals
    this.initial = initial === undefined ? undefined : this.encode(path, initial)
  }

  /** A copy of the value, or else of `initial`. Throws CODEC_ERROR and INVALID_DATA. */
  decode(path: string, bytes: Uint8Array | null): unknown {
    const value = decodeValue(this.codec, bytes, path)
    return value === undefined && this.initial ? decodeValue(this.codec, this.initial.bytes, path) : value
  }

  /**
   * For the input of the schema. Throws BAD_ARGUMENTS, CODEC_ERROR, INVALID_DATA and DATA_TOO_LARGE.
   * @param made the result of an update, which already has its random defaults
   */
  encode(path: string, input: unknown, made?: unknown): Encoded {
    if (input === undefined) throw badArguments(`set ${path}: undefined is no value. Use null, or delete the key`, path)
    const encoded = withinDepth(path, () => this.#encode(path, input, made))
    const { length } = encoded.bytes
    const most = this.#internals.dataBytesMax ?? length
    if (length > most) throw new ZooKeeperError('DATA_TOO_LARGE', `${length} bytes of data; at most ${most}`, { path })
    deepFreeze(encoded.value)
    return encoded
  }

  /** Runs the function of an update on a znode's data. Throws what that throws, and as `encode` and `decode` do. */
  update(path: string, bytes: Uint8Array | null, change: (value: never) => unknown): Encoded {
    const given = this.decode(path, bytes)
    if (this.#plain === json && bytes !== null) checkNumbers(path, text.decode(bytes))
    if (this.#plain === this.codec) return this.encode(path, resultOf(path, change(given as never)))
    const { stored, before } = this.sourceOf(path, bytes, given)!
    const made = resultOf(path, change(given as never))
    return withinDepth(path, () => this.#encodeChanges(path, stored, before, made))
  }

  /** For a result of `decode`, before the application can change it. Undefined without a schema. */
  sourceOf(path: string, bytes: Uint8Array | null, given: unknown): Former | undefined {
    if (this.#plain === this.codec) return undefined
    let stored = decodeValue(this.#plain, bytes, path)
    if (stored === undefined && this.initial) stored = decodeValue(this.#plain, this.initial.bytes, path)
    return { stored, before: withinDepth(path, () => describe(given)) }
  }

  /** For a `set` after a `get`. It is an update, except that a changed field may be the schema's input. */
  encodeFrom(path: string, input: unknown, { stored, before }: Former): Encoded {
    try {
      return withinDepth(path, () => this.#encodeChanges(path, stored, before, input))
    } catch (error) {
      if (!hasCode(error, 'INVALID_DATA')) throw error
      const described = describe(input)
      const form = new StoredForm(stored, before, described, true)
      const merged = this.encode(path, form.value, input)
      // If the schema renames fields, a field that the input leaves out looks like an unknown one.
      const whole = form.removed.length > 0 ? this.encode(path, input) : merged
      const textAt = ({ value }: Encoded, at: Part['path']) => describe(partAt(value, at)).text
      if (form.removed.some(at => textAt(merged, at) !== textAt(whole, at)))
        return this.encodeBeside(path, input, before.value)
      if (!keepsItems(before, described, describe(merged.value))) throw error
      if (form.hasDropped) this.#warnOnce(DROPPED, path)
      return merged
    }
  }

  /** As `encode`, with a warning if the input seems to be a copy of the output `read`. */
  encodeBeside(path: string, input: unknown, read: unknown): Encoded {
    const encoded = this.encode(path, input)
    if (this.#plain !== this.codec && convertedAgain(input, encoded.value, read)) this.#warnOnce(COPIED, path)
    return encoded
  }

  /** Keeps as much of the stored form as the schema allows. One that sorts lists or migrates values allows less. */
  #encodeChanges(path: string, stored: unknown, before: Description, made: unknown): Encoded {
    const described = describe(made)
    const first = new StoredForm(stored, before, described, true)
    const forms = [
      () => first,
      () => new StoredForm(stored, before, described, false),
      () => ({ value: made, hasDropped: hasUnknown(stored, before.value) }),
    ]
    let failure: unknown
    for (const form of forms) {
      const { value, hasDropped } = form()
      try {
        const encoded = this.#readingAs(path, made, this.encode(path, value, made), first)
        if (hasDropped) this.#warnOnce(DROPPED, path)
        return encoded
      } catch (error) {
        if (!hasCode(error, 'INVALID_DATA')) throw failure ?? error
        failure ??= error
      }
    }
    throw failure
  }

  /** Throws INVALID_DATA unless readers get `made`, apart from defaults and from fields that the schema derives. */
  #readingAs(path: string, made: unknown, merged: Encoded, form: StoredForm): Encoded {
    const changed = differences(made, merged.value)
    const added = differences(merged.value, made).filter(({ read }) => read === undefined)
    if (changed.length === 0 && added.length === 0) return merged
    const stored = decodeValue(this.#plain, merged.bytes, path)
    const isStored = (part: Part): boolean => partAt(stored, part.path) !== undefined
    // Another variant of a union has other fields, and other defaults.
    const isLeftOver = (each: Difference) => each.read === undefined && form.hasGiven(each.path, each.given)
    const converted = changed
      .filter(each => isStored(each) && !isSameText(each) && !isLeftOver(each))
      .map(({ path }) => path)
    const refused = [...converted, ...form.removed.filter(at => partAt(merged.value, at) !== undefined)]
    const issues = refused.map(at => ({ path: at as PropertyKey[], message: CONVERTED }))
    if (issues.length > 0) throw invalidData(issues, path)
    const unseen = [...added, ...changed.filter(isLeftOver)]
      .filter(isStored)
      .map(({ path }) => ({ path, given: undefined }))
    const cleaned = unseen.length > 0 ? this.encode(path, withParts(stored, unseen)) : merged
    return (
      this.#withDefaults(
        path,
        cleaned,
        changed.filter(each => !isStored(each)),
      ) ?? cleaned
    )
  }

  #encode(path: string, input: unknown, made: unknown): Encoded {
    const { name } = this.#plain
    const bytes = encodeWithHint(this.#plain, input, path)
    const stored = decodeValue(this.#plain, bytes, path)
    const { value, invalid } = this.#plain === this.codec ? { value: stored } : tryDecode(this.codec, bytes, path)
    // A schema may make a Date or a URL from its text again.
    const isRestored = ({ path: at, given, read }: Difference): boolean =>
      hasToJson(given) &&
      read !== null &&
      (invalid
        ? !invalid.issues?.some(issue => nameOfPart(issue.path) === nameOfPart(at))
        : describe(partAt(value, at)).text !== describe(read).text)
    // What another codec converts is its author's choice.
    const lost = ['json', 'cbor'].includes(name) && differences(input, stored).find(each => !isRestored(each))
    if (lost) {
      const what = typeof lost.given === 'number' ? lost.given : tagOf(lost.given)
      const message = `${path}: the ${name} codec would not keep ${nameOfPart(lost.path)} (${what})`
      throw new ZooKeeperError('CODEC_ERROR', name === 'json' ? `${message}. ${CBOR_HINT}` : message, { path })
    }
    if (invalid?.cause) throw new ZooKeeperError('CODEC_ERROR', `${path}: ${reasonIn(invalid.cause)}`, invalid)
    if (invalid) throw invalid
    return this.#withVaryingDefaults(path, stored, { bytes, value }, made)
  }

  /** A default such as a random id or the present time is stored. Otherwise each reader would get its own. */
  #withVaryingDefaults(path: string, stored: unknown, encoded: Encoded, made: unknown): Encoded {
    const defaults = differences(encoded.value, stored).filter(({ read }) => read === undefined)
    const again = defaults.length > 0 && decodeValue(this.codec, encoded.bytes, path)
    const varying = defaults.filter(({ path, given }) => mayBeTime(given) || differences(given, partAt(again, path))[0])
    const chosen = varying.map(({ path, given }) => ({ path, given: partAt(made, path) ?? given }))
    const fixed = this.#withDefaults(path, encoded, chosen)
    if (fixed === undefined) this.#warnOnce(VARIES, path)
    return fixed ?? encoded
  }

  /** Stores those of the parts that are then read back. Undefined if the schema refuses them. */
  #withDefaults(path: string, encoded: Encoded, parts: readonly Part[]): Encoded | undefined {
    if (parts.length === 0) return encoded
    const bytes = encodeWithHint(this.#plain, withParts(decodeValue(this.#plain, encoded.bytes, path), parts), path)
    const { value, invalid } = tryDecode(this.codec, bytes, path)
    if (invalid) return undefined
    const kept = parts.filter(({ path, given }) => differences(given, partAt(value, path)).length === 0)
    return kept.length === parts.length ? { bytes, value: deepFreeze(value) } : this.#withDefaults(path, encoded, kept)
  }

  #warnOnce(message: string, path: string): void {
    if (!this.#warnings.has(message)) this.#internals.warn(message, { path })
    this.#warnings.add(message)
  }
}

/** Unlike `structuredClone`, it keeps the objects of the application's classes. */
function copyOutput(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyOutput)
  if (isPlainObject(value)) {
    const copy = { ...value }
    for (const key of Object.keys(copy)) copy[key] = copyOutput(copy[key])
    return copy
  }
  if (value.constructor === Map)
    return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [key, copyOutput(part)]))
  if (value.constructor === Set) return new Set(Array.from(value as Set<unknown>, copyOutput))
  return value.constructor === Date ? new Date(value as Date) : value
}

/** Changes `value`. A part that is undefined is deleted. */
function withParts(value: unknown, parts: readonly Part[]): unknown {
  for (const { path, given } of parts) {
    const parent = Object(partAt(value, path.slice(0, -1)))
    if (given === undefined) Reflect.deleteProperty(parent, `${path.at(-1)}`)
    else Reflect.defineProperty(parent, `${path.at(-1)}`, { value: given, enumerable: true })
  }
  return value
}

/** A schema may trim a text or change its case. Unlike a conversion, that does no harm when it is repeated. */
function isSameText({ given, read }: Difference): boolean {
  const plain = (text: string) => text.trim().toUpperCase().normalize()
  return typeof given === 'string' && typeof read === 'string' && plain(given) === plain(read)
}

/** Two reads in a row get the same time. A false alarm only stores a constant default. */
function mayBeTime(value: unknown): boolean {
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\d|\d:\d\d:\d\d/.test(value)
  return typeof value === 'number' ? value > 1e9 : tagOf(value) === 'Date'
}

function resultOf(path: string, made: unknown): unknown {
  if (made === undefined)
    throw badArguments(`update ${path}: the function returned nothing. Return the new value`, path)
  if (!isThenable(made)) return made
  // The caller gets the error below instead.
  onRejection(made, () => undefined)
  throw badArguments(
    `update ${path}: the function returned a promise. It must be synchronous; transact may await`,
    path,
  )
}

function encodeWithHint(codec: Codec<unknown>, value: unknown, path: string): Uint8Array {
  try {
    return encodeValue(codec, value, path)!
  } catch (cause) {
    if (codec !== json || isThenable(value)) throw cause
    throw new ZooKeeperError('CODEC_ERROR', `${reasonIn(cause)}. ${CBOR_HINT}`, { path, cause })
  }
}

/** Another language may have stored an integer of 64 bits, which an update of any other field would round. */
function checkNumbers(path: string, stored: string): void {
  if (!/\d{16}/.test(stored)) return
  const withoutStrings = stored.replace(/\\./g, '').replace(/"[^"]*"/g, '')
  if (!withoutStrings.match(/\d[-+.\deE]*/g)?.some(literal => fidelityOf(literal) === 'changed')) return
  const message = `update ${path}: the JSON has a number that JavaScript would round. Store that number as a string`
  throw new ZooKeeperError('CODEC_ERROR', message, { path })
}

function withinDepth<R>(path: string, work: () => R): R {
  try {
    return work()
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause
    throw new ZooKeeperError('CODEC_ERROR', `the value for ${path} is circular, or nested too deeply`, { path, cause })
  }
}
