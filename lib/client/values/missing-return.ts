/**
 * Tells a function of `update` that lacks its `return` from one that returns undefined to clear the value.
 * It runs only after a result of undefined, so other updates pay nothing.
 */
import { type SchemaIssue, ZooKeeperError } from '../../model/errors.js'
import { type Codec, decodeValue } from './codec.js'
import { type StandardSchema, schemaPartsOf, validate } from './schema.js'

/**
 * Whether the result of undefined deserves a warning: it does if the function takes the value. Throws INVALID_DATA if
 * the function has changed its argument, and the codec's schema refuses undefined.
 *
 * @param given the argument of `change`, decoded from `data`
 */
export function lacksReturn<T>(
  codec: Codec<T>,
  path: string,
  data: Uint8Array | null,
  given: T,
  change: (...values: never) => unknown,
): boolean {
  const parts = schemaPartsOf(codec)
  const issues = parts && issuesOfUndefined(parts.schema)
  const encoded = (value: unknown) => tryEncode(parts?.codec ?? codec, value)
  const original = encoded(decodeValue(codec, data, path))
  // A schema's default may differ at each read, as the present time does.
  const isChanged = !isSame(original, encoded(given)) && isSame(original, encoded(decodeValue(codec, data, path)))
  if (!isChanged) return takesValue(change)
  if (issues === undefined) return true
  const message = `update ${path}: the function changed its argument, and returned nothing. Return the new value`
  throw new ZooKeeperError('INVALID_DATA', message, { path, issues })
}

/** `length` leaves out a parameter with a default, as in `(list = []) => …`. */
function takesValue(change: (...values: never) => unknown): boolean {
  return change.length > 0 || !/^[^(]*\(\s*\)/.test(Function.prototype.toString.call(change))
}

function issuesOfUndefined(schema: StandardSchema<unknown>): readonly SchemaIssue[] | undefined {
  try {
    return validate(schema, undefined).issues
  } catch (error) {
    return [{ path: [], message: String(error) }]
  }
}

/** Undefined for a value that the codec refuses. */
function tryEncode(codec: Codec<unknown>, value: unknown): Uint8Array | undefined {
  try {
    return codec.encode(value)
  } catch {
    return undefined
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.length === b.length && a.every((byte, at) => byte === b[at])
}
