/**
 * Compares a stored value with its schema's output, and never calls the schema.
 * Defaults, dates, trimming, sorting and stripped fields do not count. A fallback does, as it looks like a conversion.
 * The result only decides about a warning. No write depends on it.
 */
import {
  type Difference,
  describe,
  differences,
  fieldsOf,
  hasToJson,
  isSameJson,
  type Path,
  partAt,
  partOf,
  shapeOf,
  tagOf,
} from './differences.js'
import { inOrderOf, normalized } from './item-order.js'
import { isFilteredItem, isSameText } from './read-back.js'

/** A default often equals a stripped field by chance if it is one of these. */
const COMMON_VALUES = new Set([true, false, 0, 1, '', [], {}].map(keyOf))

/** The path of a stored part that the output has replaced, renamed or filtered out. Undefined if there is none. */
export function convertedPart(stored: unknown, output: unknown): Path | undefined {
  try {
    // Matching items without an id is costly, and most schemas keep their order.
    if (isSameJson(stored, output) || changedParts(stored, output).length === 0) return undefined
    const changed = changedParts(stored, inOrderOf(stored, output))
    // Another item may have the part, because a sorted list without ids cannot always be matched.
    const seen = new Set(changed.flatMap(({ path, read }) => formsOf(path, read, hasToJson(read))))
    const hasMoved = ({ path, given }: Difference) =>
      partOf(holderOf(stored, path), 'id') === undefined && formsOf(path, given, true).some(form => seen.has(form))
    const path = changed.find(part => !hasMoved(part))?.path
    // The key of an entry is data, which the log must not get.
    return path && tagOf(holderOf(stored, path)) === 'Map' ? path.slice(0, -1) : path
  } catch {
    // The value is too deep. The write has its own checks, and reports that.
    return undefined
  }
}

function changedParts(stored: unknown, output: unknown): Difference[] {
  const addedByHolder = new Map<unknown, Set<unknown>>()
  return differences(stored, output).filter(part => {
    const { path, given, read } = part
    if (isFilteredItem(part)) return true
    if (given === null) return false
    if (read !== undefined) return !isSameText(part) && !(hasToJson(read) && isSameJsonForm(given, read))
    const holder = holderOf(stored, path)
    if (tagOf(holder) === 'Map') return true
    // A missing field counts as renamed if a new field beside it has its value, and otherwise as stripped.
    const added = addedByHolder.get(holder) ?? addedValues(holder, holderOf(output, path))
    addedByHolder.set(holder, added)
    return added.has(keyOf(given)) && !COMMON_VALUES.has(keyOf(given))
  })
}

function addedValues(stored: unknown, output: unknown): Set<unknown> {
  const added = new Set<unknown>()
  for (const [key, value] of fieldsOf(output) ?? []) if (partOf(stored, key) === undefined) added.add(keyOf(value))
  return added
}

/** Equal for equal values. */
function keyOf(value: unknown): unknown {
  return typeof value === 'object' ? describe(value).text : value
}

const holderOf = (value: unknown, path: Path): unknown => partAt(value, path.slice(0, -1))

function isSameJsonForm(given: unknown, read: unknown): boolean {
  if (tagOf(read) === 'Date' && timeOf(given) === Number(read)) return true
  const forms = formsOf([], read, true)
  return formsOf([], given, true).some(form => forms.includes(form))
}

/** Two values of a field have a form in common if they differ only by trimming, by case, or as a date and its text. */
function formsOf(path: Path, value: unknown, mayBeDate: boolean): string[] {
  const json: unknown = hasToJson(value) ? (value as Date).toJSON() : value
  const time = mayBeDate ? timeOf(json) : Number.NaN
  const text = describe(typeof json === 'string' ? normalized(json) : json).text
  return [text, ...(Number.isNaN(time) ? [] : [`time ${time}`])].map(form => shapeOf(path) + form)
}

function timeOf(value: unknown): number {
  return typeof value === 'string' || typeof value === 'number' ? new Date(value).getTime() : Number.NaN
}
