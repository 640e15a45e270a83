/**
 * Encodes a value that `update` or `transact` has made from one that it has read. A schema reads its input from the
 * znode, and the function returns the schema's output. So a conversion would apply once more with each write.
 *
 * - An untouched field that would be read back differently keeps its stored form.
 * - All else is written as the function has returned it, with a warning if that changes or drops data.
 */
import { type Codec, decodeValue, tryDecode } from '../values/codec.js'
import { describe, differences, fieldsOf, nameOfPart, partOf, withFields } from '../values/differences.js'
import { withoutSchema } from '../values/schema.js'
import { encodeFor } from './requests.js'

/** Warns once for each message. */
export type WarnOnce = (message: string, fields: Readonly<Record<string, unknown>>) => void

const CONVERTS =
  'the schema converts a changed field again when it is read, so readers get another value than the function of an ' +
  'update or transaction has made. Convert outside the schema'
const DROPS =
  'an update or transaction drops stored fields that its schema does not know. To keep them, let the schema pass ' +
  'unknown fields, or use sharedValue or sharedMap'

/** @param former the data from which the function has made its value */
export function encodeRewrite<T>(
  codec: Codec<T>,
  path: string,
  made: T | undefined,
  former: Uint8Array | null | undefined,
  warn: WarnOnce,
): Uint8Array | null {
  const plain = withoutSchema(codec)
  if (plain === codec || made === undefined || !former) return encodeFor(codec, path, made)
  try {
    const stored = decodeValue(plain, former, path)
    const before = () => decodeValue(codec, former, path)
    let data = encodeFor(plain, path, made)
    let written: unknown = made
    const { value: read } = tryDecode(codec, data, path)
    if (differences(made, read).length > 0) {
      written = withStoredForms(stored, before(), made, read)
      data = encodeFor(plain, path, written)
      const [converted] = differences(made, decodeValue(codec, data, path))
      if (converted !== undefined) warn(CONVERTS, { path, part: nameOfPart(converted.path) })
    }
    const dropped = differences(stored, written).filter(({ read }) => read === undefined || Array.isArray(read))
    const unknown = dropped.length > 0 && differences(stored, before()).find(({ read }) => read === undefined)
    if (unknown) warn(DROPS, { path, part: nameOfPart(unknown.path) })
    return data
  } catch {
    // The value is invalid, or too deep to compare. The codec alone decides about it, and names the cause.
    return encodeFor(codec, path, made)
  }
}

function withStoredForms(stored: unknown, before: unknown, made: unknown, read: unknown): unknown {
  if (differences(made, read).length === 0) return made
  if (describe(before).text === describe(made).text) return stored
  const inPart = (key: unknown, part: unknown, from = key) =>
    withStoredForms(partOf(stored, from), partOf(before, from), part, partOf(read, key))
  if (Array.isArray(made) && Array.isArray(before) && Array.isArray(stored) && stored.length === before.length) {
    const positions = new Map(before.map((item, at) => [describe(item).text, at]))
    return made.map((item, at) => inPart(at, item, positions.get(describe(item).text)))
  }
  const fields = fieldsOf(stored) && fieldsOf(made)?.map(([key, part]) => [key, inPart(key, part)] as const)
  return fields === undefined ? made : withFields(stored, fields)
}
