/**
 * A schema's default for a whole section applies only while the input lacks that section. So the first key that a
 * source gives takes the default from all others (W25). This file finds those keys by trial validations.
 *
 * - A key is not dropped if its value follows from a given key, or if the given keys choose another variant of a union.
 * - If the output does not show which of the two holds, the key counts as dropped.
 */
import { isPlainObject, isSameValue } from '../values/frozen.ts'
import type { StandardSchema } from '../values/schema.ts'
import { DeclaredKeys, isOnlyCopied, NONSENSE, type Path, startsWith, tryInput, withValues } from './declared-keys.ts'
import { DEPTH_MAX, fieldOf, type MergedSources, valueAt } from './merged-sources.ts'

type Schema = StandardSchema<unknown>

export interface Drop {
  readonly section: Path
  /** As the output names them. */
  readonly keys: readonly Path[]
}

/** A valid input, and what the schema makes of it. */
export interface Validated {
  readonly input: unknown
  readonly output: unknown
}

/** The keys that a change of the tree would drop. `inUse` is the state before it. */
export function droppedByChange(
  schema: Schema,
  inUse: { readonly given: MergedSources; readonly value: unknown },
  given: MergedSources,
  output: unknown,
): Drop[] {
  if (schema['~standard'].vendor === 'vivarium') return []
  const sections = newSections(storedIn(inUse.given), storedIn(given))
  if (sections.length === 0) return []
  const [input, former] = [given.object(), inUse.given.object()]
  const declared = DeclaredKeys.of(schema, input, output)
  const candidates = sections.filter(section => mayHaveDefault(section, inUse.value, output, declared))
  return candidates.flatMap(section => {
    // The other keys of the change stay, so that their effects do not count.
    const without = withValues(input, [[section, valueAt(former, section)]])
    const { value } = tryInput(schema, without)
    const before = value === undefined ? { input: former, output: inUse.value } : { input: without, output: value }
    const keys = droppedKeys(schema, section, before, { input, output }, declared)
    return keys.length === 0 ? [] : { section, keys }
  })
}

/** A section that only variables give has kept its defaults, and the tree's first key in it ends that too. */
function storedIn(given: MergedSources): unknown {
  const parts = given.parts().filter(([, { origin }]) => origin.from !== 'environment' && !origin.isOfSchema)
  return withValues(
    {},
    parts.map(([path, { value }]) => [path, value]),
  )
}

/** The outermost objects of `after` that `before` lacks. */
function newSections(before: unknown, after: unknown, path: Path = []): Path[] {
  if (!isPlainObject(after)) return []
  if (before === undefined) return [path]
  if (!isPlainObject(before)) return []
  return Object.entries(after).flatMap(([name, part]) => newSections(fieldOf(before, name), part, [...path, name]))
}

/** False for a section that is optional, or a new entry of a record. One that the schema renames is in no output. */
export function mayHaveDefault(section: Path, before: unknown, after: unknown, declared: DeclaredKeys): boolean {
  return Boolean(partAt(before, section)) || (partAt(after, section) === undefined && declared.has(section))
}

/**
 * The keys of the output that lose their values with the section's default.
 * @param before differs from `after` only in this section, unless the schema refuses that
 */
export function droppedKeys(
  schema: Schema,
  section: Path,
  before: Validated,
  after: Validated,
  declared: DeclaredKeys,
): Path[] {
  const has = (output: unknown, [path, value]: readonly [Path, unknown]) => isSameValue(partAt(output, path), value)
  const outputWith = (values: Iterable<readonly [Path, unknown]>) => tryInput(schema, withValues(after.input, values))
  const changed = leavesOf(before.output, []).filter(leaf => !has(after.output, leaf) && !isGiven(after.input, leaf[0]))
  if (changed.length === 0) return []
  const former = partAt(before.output, section)
  const { given, withOldValues } = tryOldValues(schema, section, before.output, after.input)
  const withMovedValues = tryMovedValues(schema, given, before.output, after)
  // A fallback, such as zod's `catch`, gives the whole default for an incomplete section too.
  const hasFallback = isSameValue(partAt(outputWith([[section, NONSENSE]]).value, section) ?? NONSENSE, former)
  const withoutGiven = hasFallback ? undefined : outputWith(given.map(path => [path, undefined])).value
  const repeated = tryInput(schema, before.input).value
  const unexplained = changed.filter(leaf => {
    // An object of a class, or a random default, is new in each output.
    const isComparable = has(repeated, leaf) || partAt(after.output, leaf[0]) === undefined
    return isComparable && ![withOldValues, withMovedValues, withoutGiven].some(output => has(output, leaf))
  })
  const withAll = outputWith(unexplained.filter(([path]) => startsWith(path, section))).value
  const isRead = (leaf: readonly [Path, unknown]): boolean => {
    const [path] = leaf
    if (!startsWith(path, section)) return false
    const withNonsense = outputWith([[path, NONSENSE]])
    if (isOnlyCopied(schema, withNonsense.value, path, declared)) return false
    return has(withAll, leaf) || !isSameResult(outputWith([leaf]), withNonsense, path)
  }
  // If the section's output is a valid input and has the key, only the given keys exclude it: they choose a variant.
  const withDefault = former === undefined ? undefined : outputWith([[section, former]]).value
  // The output does not show these inputs, so the section's default may have had them.
  const hasHiddenInput = (declared.at(section)?.paths() ?? [])
    .map(path => [...section, ...path])
    .some(
      path => !isGiven(after.input, path) && [before, after].every(({ output }) => partAt(output, path) === undefined),
    )
  const isDropped = (leaf: readonly [Path, unknown]): boolean => {
    const [path, value] = leaf
    // The default is a variant that is no object, as in `cors: true`.
    if (startsWith(section, path) && !hasFallback && has(withDefault, leaf)) return false
    if (isRead(leaf)) return true
    if (partAt(after.output, path) === undefined) return !has(withDefault, leaf)
    // A schema makes null or false of an optional section that is absent.
    return hasHiddenInput && (former !== undefined || Boolean(value))
  }
  return unexplained.filter(isDropped).map(([path]) => path)
}

/** The given keys of a section, and the output if they had the values of `former`. */
function tryOldValues(schema: Schema, section: Path, former: unknown, input: unknown) {
  const given = leavesOf(valueAt(input, section), section).map(([path]) => path)
  const old = given.map(path => [path, partAt(former, path)] as const)
  return { given, withOldValues: tryInput(schema, withValues(input, old)).value }
}

/**
 * As `tryOldValues`, for a section that the schema renames or moves. The output has each given key elsewhere then, with
 * its name and its value, and `former` has the old value there. Undefined if the trial does not bear that out.
 */
function tryMovedValues(schema: Schema, given: readonly Path[], former: unknown, now: Validated): unknown {
  const isMoved = (key: Path) => [former, now.output].every(output => partAt(output, key) === undefined)
  if (!given.some(isMoved)) return undefined
  const leaves = leavesOf(former, [])
  const isKept = ([path, value]: readonly [Path, unknown]) => isSameValue(partAt(now.output, path), value)
  const byName = Map.groupBy(leaves, ([path]) => path.at(-1))
  const old = given.map((key): readonly [Path, unknown] => {
    if (!isMoved(key)) return [key, partAt(former, key)]
    const value = valueAt(now.input, key)
    const places = byName.get(key.at(-1))?.filter(([path]) => isSameValue(partAt(now.output, path), value)) ?? []
    const [first = places[0], ...others] = places.filter(leaf => !isKept(leaf))
    // If the old values differ, one is that of a dropped key which falls back on the given one. Either may be that.
    return [key, others.every(([, other]) => isSameValue(other, first?.[1])) ? first?.[1] : undefined]
  })
  const { value: output } = tryInput(schema, withValues(now.input, old))
  // The value of another key of that name, which only falls back on the given one, would also change the real place.
  const isDisturbed = (leaf: readonly [Path, unknown]) => isKept(leaf) && !isSameValue(partAt(output, leaf[0]), leaf[1])
  return leaves.some(isDisturbed) ? undefined : output
}

/**
 * Whether a key follows from given keys that the schema converts. Their old inputs are unknown then, and so is whether
 * the section's default had this key.
 * @param former the output with that default
 */
export function mayBeDerived(schema: Schema, section: Path, former: unknown, now: Validated): (key: Path) => boolean {
  const { given, withOldValues } = tryOldValues(schema, section, former, now.input)
  const differsFrom = (output: unknown) => (key: Path) => !isSameValue(partAt(withOldValues, key), partAt(output, key))
  return withOldValues !== undefined && given.some(differsFrom(former)) ? differsFrom(now.output) : () => false
}

function isSameResult(a: ReturnType<typeof tryInput>, b: ReturnType<typeof tryInput>, path: Path): boolean {
  return isSameValue(a.issues, b.issues) && isSameValue(partAt(a.value, path), partAt(b.value, path))
}

/** Whether the input has this key, or a value above it that is no object. */
export function isGiven(input: unknown, path: Path): boolean {
  return path.some((_, depth) => {
    const value = valueAt(input, path.slice(0, depth + 1))
    return value !== undefined && !isPlainObject(value)
  })
}

/** A schema may make a Map of a record. */
function entriesOf(value: unknown): (readonly [string, unknown])[] | undefined {
  if (value instanceof Map) return Array.from(value, ([name, part]) => [String(name), part])
  return isPlainObject(value) ? Object.entries(value) : undefined
}

export function partAt(output: unknown, path: Path): unknown {
  return path.reduce((at, name) => (at instanceof Map ? at.get(name) : valueAt(at, [name])), output)
}

export function leavesOf(value: unknown, path: Path): (readonly [Path, unknown])[] {
  const entries = path.length < DEPTH_MAX ? entriesOf(value) : undefined
  if (entries === undefined) return value === undefined ? [] : [[path, value]]
  return entries.flatMap(([name, part]) => leavesOf(part, [...path, name]))
}
