/**
 * Encodes a value that `update` or `transact` has made from one that it has read. A schema reads its input from the
 * znode, and the function returns the schema's output. So a conversion would apply once more with each write.
 *
 * - An untouched field that would be read back differently keeps its stored form.
 * - All else is written as the function has returned it, with a warning if that changes or drops data.
 */
import { type Codec, decodeValue, encodeValue, tryDecode } from './codec.js'
import {
  convertedAgain,
  type Description,
  describe,
  differences,
  nameOfPart,
  partAt,
  partOf,
  withFields,
} from './differences.js'
import { withoutSchema } from './schema.js'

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
  if (plain === codec || made === undefined || !former) return encodeValue(codec, made, path)
  try {
    const stored = decodeValue(plain, former, path)
    const before = () => decodeValue(codec, former, path)
    let data = encodeValue(plain, made, path)
    let written: unknown = made
    const { value: read } = tryDecode(codec, data, path)
    if (differences(made, read).length > 0) {
      const kept = withStoredForms(stored, before(), made, read)
      const keptData = encodeValue(plain, kept.value, path)
      const { value: keptRead } = tryDecode(codec, keptData, path)
      // If the schema sorts a list, a stored item is not the one that the function has got at its position.
      const isKept = kept.paths.every(at => differences(partAt(made, at), partAt(keptRead, at)).length === 0)
      if (isKept) [written, data] = [kept.value, keptData]
      const [converted] = differences(made, decodeValue(codec, data, path))
      if (converted !== undefined) warn(CONVERTS, { path, part: nameOfPart(converted.path) })
    }
    const dropped = differences(stored, written).filter(({ read }) => read === undefined || Array.isArray(read))
    const unknown = dropped.length > 0 && differences(stored, before()).find(({ read }) => read === undefined)
    if (unknown) warn(DROPS, { path, part: nameOfPart(unknown.path) })
    return data
  } catch {
    // The value is invalid, or too deep to compare. The codec alone decides about it, and names the cause.
    return encodeValue(codec, made, path)
  }
}

/** For a value that a transaction may have copied from another znode, and that may as well be new input. */
export function warnOfCopy<T>(
  codec: Codec<T>,
  path: string,
  made: T,
  data: Uint8Array | null,
  other: unknown,
  warn: WarnOnce,
): void {
  if (other === undefined || withoutSchema(codec) === codec) return
  const converted = convertedAgain(made, decodeValue(codec, data, path), other)
  if (converted !== undefined) warn(CONVERTS, { path, part: nameOfPart(converted.path) })
}

/** `made`, with the stored form of each untouched part that differs in `read`, and the paths of those parts. */
function withStoredForms(stored: unknown, before: unknown, made: unknown, read: unknown) {
  const paths: unknown[][] = []
  const visit = (stored: unknown, before: Description | undefined, made: Description, path: unknown[]): unknown => {
    if (before === undefined || differences(made.value, partAt(read, path)).length === 0) return made.value
    if (before.text === made.text) {
      // A field that the schema derives from others changes with them.
      if (stored !== undefined) paths.push(path)
      return stored
    }
    if (made.items && before.items && Array.isArray(stored))
      return originsOf(made.items, before.items).map((from, at) =>
        visit(stored[from], before.items![from], made.items![at]!, [...path, at]),
      )
    if (!made.fields || !before.fields) return made.value
    const fields = [...made.fields].map(
      ([key, part]) => [key, visit(partOf(stored, key), before.fields!.get(key), part, [...path, key])] as const,
    )
    return withFields(stored ?? made.value, fields)
  }
  return { value: visit(stored, describe(before), describe(made), []), paths }
}

/** The former position of each item: that of an equal item, or of the only one with an equal field, or its own. */
function originsOf(items: readonly Description[], before: readonly Description[]): number[] {
  const fieldsIn = ({ fields }: Description) => [...(fields ?? [])].map(([key, { text }]) => `${key}=${text}`)
  const positions = new Map<string, number | undefined>(before.map(({ text }, at) => [text, at]))
  for (const [at, item] of before.entries())
    for (const field of fieldsIn(item)) positions.set(field, positions.has(field) ? undefined : at)
  return items.map((item, at) => [item.text, ...fieldsIn(item)].flatMap(each => positions.get(each) ?? [])[0] ?? at)
}
