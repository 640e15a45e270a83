/**
 * Finds out whether a schema converts, renames or filters a stored value, by giving it changed copies of that value.
 * Defaults, fallbacks, dates, trimming, sorting, and derived or stripped fields do not count.
 * The result only decides about a warning. No write depends on it.
 */
import { type Codec, tryDecode } from './codec.js'
import {
  type Difference,
  describe,
  differences,
  fieldsOf,
  hasToJson,
  type Part,
  type Path,
  partAt,
  shapeOf,
  tagOf,
  withoutParts,
  withParts,
} from './differences.js'
import { inOrderOf, normalized } from './item-order.js'
import { isFilteredItem, isSameText, outputOf } from './read-back.js'
import { withoutSchema } from './schema.js'

/** A default that is a random choice gives the same value in many reads. */
const REREADS_OF_DEFAULT = 32

/** The path of a part that shows the conversion, or undefined. Without a suspect part, it costs up to four reads. */
export function convertedPart(codec: Codec<unknown>, stored: unknown): Path | undefined {
  try {
    return findConverted(codec, stored)
  } catch {
    // The value is too deep, or its codec refuses a copy. The write has its own checks, and reports that.
    return undefined
  }
}

function findConverted(codec: Codec<unknown>, stored: unknown): Path | undefined {
  const plain = withoutSchema(codec)
  const copy = () => plain.decode(plain.encode(stored))
  const output = outputOf(codec, stored)
  if (output === undefined) return undefined
  const ordered = inOrderOf(stored, output)
  const unseen = unseenIn(stored, ordered)
  const holders = unseen.map(part => (isFilteredItem(part) ? part.path.slice(0, -1) : part.path))
  // Neither the whole value nor an entry of a `Map` is a field that a schema could strip or derive.
  const whole = holders.find(path => path.length === 0 || tagOf(partAt(stored, path.slice(0, -1))) === 'Map')
  if (whole !== undefined) return whole.slice(0, -1)

  // The output does not depend on a stripped field, a derived one, or one that has a fallback. A shortened list
  // becomes null, because its default might equal the filtered list.
  const lists = holders.flatMap((path, at) => (isFilteredItem(unseen[at]!) ? { path, given: null } : []))
  const without = tryDecode(codec, plain.encode(withParts(withoutParts(copy(), holders), lists)), '')
  if (without.invalid) return without.invalid.issues?.[0]?.path ?? []
  // A filter of a record lets an entry pass that has the value of a kept one. A stripped field stays out.
  const entries = withKeptValues(unseen, stored, ordered)
  const passed = entries.length > 0 ? outputOf(codec, withParts(copy(), entries)) : undefined
  // A converted default is in no stored field. It shows when the output is read as input.
  const twice = outputOf(codec, output)
  const again = twice === undefined ? [] : differences(output, inOrderOf(output, twice))
  const converted = again.filter(each => each.read !== null && !isSameText(each)).map(({ path }) => path)
  // These reads are the last, so that they have each change of a field that follows the clock.
  const varying = new Set<string>()
  let rereads = 0
  const isSteady = (path: Path): boolean => {
    const rereadsMax = partAt(stored, path) === undefined ? REREADS_OF_DEFAULT : 1
    for (; rereads < rereadsMax && !varying.has(shapeOf(path)); rereads++)
      for (const each of changesFrom(output, outputOf(codec, stored))) varying.add(shapeOf(each))
    return !varying.has(shapeOf(path))
  }
  const changed = [...changesFrom(output, without.value), ...converted].find(isSteady)
  return changed ?? changesFrom(output, passed).find(isSteady)?.slice(0, -1)
}

/** The stored parts that the output lacks. Another item may have the part, because a list may be sorted. */
function unseenIn(stored: unknown, output: unknown): Difference[] {
  const changed = differences(stored, output)
  const seen = new Set(changed.flatMap(({ path, read }) => formsOf(path, read, hasToJson(read))))
  const isDefault = (part: Difference) => part.given === null && !isFilteredItem(part)
  return changed.filter(each => !isDefault(each) && !formsOf(each.path, each.given, true).some(form => seen.has(form)))
}

/** Two values of a field have a form in common if they differ only by trimming, by case, or as a date and its text. */
function formsOf(path: Path, value: unknown, mayBeDate: boolean): string[] {
  const json: unknown = hasToJson(value) ? (value as Date).toJSON() : value
  const time = mayBeDate && ['string', 'number'].includes(typeof json) ? new Date(json as string).getTime() : Number.NaN
  const text = describe(typeof json === 'string' ? normalized(json) : json).text
  return [text, ...(Number.isNaN(time) ? [] : [`time ${time}`])].map(form => shapeOf(path) + form)
}

/** Each field that the output lacks, with the stored value of a field beside it that the output has. */
function withKeptValues(unseen: readonly Difference[], stored: unknown, output: unknown): Part[] {
  const keptIn = new Map<unknown, unknown>()
  return unseen.flatMap(({ path, read }) => {
    if (read !== undefined || typeof path.at(-1) !== 'string') return []
    const [parent, seen] = [stored, output].map(value => partAt(value, path.slice(0, -1)))
    if (!keptIn.has(parent))
      keptIn.set(parent, fieldsOf(parent)?.find(([key]) => partAt(seen, [key]) !== undefined)?.[1])
    return [{ path, given: keptIn.get(parent) }]
  })
}

/** The paths at which two outputs differ. A refused value has none. */
function changesFrom(output: unknown, other: unknown): Path[] {
  if (other === undefined) return []
  const ordered = inOrderOf(output, other)
  return [...differences(output, ordered), ...differences(ordered, output)].map(({ path }) => path)
}
