/**
 * Makes the data for the writes of a shared value or map. Each value is read back before it is sent, and refused if
 * the readers would get something else.
 */
import { reasonIn, ZooKeeperError } from '../../model/errors.js'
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
  type Description,
  type Difference,
  describe,
  differences,
  hasToJson,
  nameOfPart,
  partAt,
  tagOf,
} from '../values/differences.js'
import { deepFreeze } from '../values/frozen.js'
import { withoutSchema } from '../values/schema.js'
import { StoredForm } from './stored-form.js'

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
  'an update has replaced items of a list, and with them stored data that its schema does not know. To keep those, ' +
  'change an item in place'

export class ValueFormat {
  readonly codec: Codec<unknown>
  readonly initial: Encoded | undefined
  readonly #plain: Codec<unknown>
  readonly #internals: Pick<ClientInternals, 'warn' | 'dataBytesMax'>
  #hasWarned = false

  constructor(codec: Codec<unknown>, path: string, initial: unknown, internals: ClientInternals) {
    this.codec = codec
    this.#plain = withoutSchema(codec)
    this.#internals = internals
    this.initial = initial === undefined ? undefined : this.encode(path, initial)
  }

  /** A copy of the value, or else of `initial`. Throws CODEC_ERROR and INVALID_DATA. */
  decode(path: string, bytes: Uint8Array | null): unknown {
    const value = decodeValue(this.codec, bytes, path)
    return value === undefined && this.initial ? decodeValue(this.codec, this.initial.bytes, path) : value
  }

  /** For the input of the schema. Throws BAD_ARGUMENTS, CODEC_ERROR, INVALID_DATA and DATA_TOO_LARGE. */
  encode(path: string, input: unknown): Encoded {
    if (input === undefined) throw badArguments(`set ${path}: undefined is no value. Use null, or delete the key`, path)
    const encoded = withinDepth(path, () => this.#encode(path, input))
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
    let stored = decodeValue(this.#plain, bytes, path)
    if (stored === undefined && this.initial) stored = decodeValue(this.#plain, this.initial.bytes, path)
    const before = withinDepth(path, () => describe(given))
    const made = resultOf(path, change(given as never))
    return withinDepth(path, () => this.#encodeChanges(path, stored, before, made, true))
  }

  #encodeChanges(path: string, stored: unknown, before: Description, made: unknown, matchesItems: boolean): Encoded {
    const form = new StoredForm(stored, before, made, matchesItems)
    const encoded = this.encode(path, form.value)
    const converted = form.expected.flatMap(({ path: at, value }) =>
      differences(value, partAt(encoded.value, at)).map(({ path }) => [...at, ...path] as PropertyKey[]),
    )
    if (converted.length > 0 && matchesItems) return this.#encodeChanges(path, stored, before, made, false)
    const issues = converted.map(at => ({ path: at, message: CONVERTED }))
    if (issues.length > 0) throw invalidData(issues, path)
    if (form.droppedIn !== undefined && !this.#hasWarned) {
      this.#hasWarned = true
      this.#internals.warn(DROPPED, { path, part: nameOfPart(form.droppedIn) })
    }
    return encoded
  }

  #encode(path: string, input: unknown): Encoded {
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
    if (invalid) throw invalid
    return this.#withVaryingDefaults(path, stored, { bytes, value })
  }

  /** A default such as a random id or the present time is stored. Otherwise each reader would get its own. */
  #withVaryingDefaults(path: string, stored: unknown, encoded: Encoded): Encoded {
    const defaults = differences(encoded.value, stored).filter(({ read }) => read === undefined)
    const again = defaults.length > 0 && decodeValue(this.codec, encoded.bytes, path)
    const varying = defaults.filter(({ path, given }) => mayBeTime(given) || differences(given, partAt(again, path))[0])
    if (varying.length === 0) return encoded
    for (const { path, given } of varying)
      Object.assign(partAt(stored, path.slice(0, -1))!, { [`${path.at(-1)}`]: given })
    const bytes = encodeWithHint(this.#plain, stored, path)
    const { value } = tryDecode(this.codec, bytes, path)
    return differences(encoded.value, value).length === 0 ? { bytes, value } : encoded
  }
}

/** Two reads in a row get the same time. A false alarm only stores a constant default. */
function mayBeTime(value: unknown): boolean {
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\d/.test(value)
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
