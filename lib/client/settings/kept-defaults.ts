/**
 * A variable for one key of a section would end the schema's default for that section (section-defaults.ts).
 * So the other values of that default join the input, where the schema reads them back unchanged (W25).
 */
import type { SchemaIssue } from '../../model/errors.ts'
import { isSameValue } from '../values/frozen.ts'
import type { StandardSchema } from '../values/schema.ts'
import { DeclaredKeys, type Path, startsWith, tryInput, withValues } from './declared-keys.ts'
import { type MergedSources, valueAt } from './merged-sources.ts'
import {
  droppedKeys,
  isGiven,
  leavesOf,
  mayBeDerived,
  mayHaveDefault,
  partAt,
  type Validated,
} from './section-defaults.ts'
import { validateMerged } from './validation.ts'

interface Placed {
  readonly name: string
  readonly path: Path
}

interface Context {
  readonly schema: StandardSchema<unknown>
  /** Merges all sources anew. A validation changes them, because it tries the readings of each text. */
  readonly merge: () => MergedSources
  /** The input without the variables. */
  readonly stored: unknown
}

/** Puts the defaults into `given`. Returns an issue for each one that cannot be kept. */
export function keepDefaults(given: MergedSources, variables: readonly Placed[], context: Context): SchemaIssue[] {
  const sections = withPossibleDefault(sectionsOf(variables, context.stored), given, context)
  if (sections.length === 0) return []
  const input = new CompletedInput(context)
  const defaults: { section: Path; output: unknown }[] = []
  // The schema must accept the input before its output can show what is missing.
  for (const section of sections) {
    if (defaults.some(outer => startsWith(section, outer.section) && partAt(outer.output, section))) continue
    const output = withoutSection(input.now.input, section, sections, context)?.output
    if (output === undefined) continue
    defaults.push({ section, output })
    const isRefused = (key: Path) =>
      input.now.issues.some(({ path }) => startsWith(key, path) && startsWith(path, section))
    while (input.add(section, output, isRefused));
  }
  const issues = defaults.flatMap(({ section, output }) => {
    const dropped = () => droppedOf(section, input.now, sections, context)
    const first = dropped()
    const isInDoubt = mayBeDerived(context.schema, section, output, input.now)
    const needed = new Set(first.filter(key => !isInDoubt(key)).map(idOf))
    const hasAdded = needed.size > 0 && input.add(section, output, key => needed.has(idOf(key)))
    const isLost = (key: Path) => !isSameValue(partAt(input.now.output, key), partAt(output, key))
    const lost = [...input.misread(section), ...first.filter(isLost), ...(hasAdded ? dropped() : [])]
    const { name } = variables.find(({ path }) => startsWith(path, section))!
    const message =
      `would lose the schema's default, because ${name} gives a part of its section. ` +
      "Put that section's input into the option defaults, or give it whole in one variable"
    return Array.from(new Map(lost.map(path => [idOf(path), path])).values(), path => ({ path, message }))
  })
  input.putInto(given)
  return issues
}

/** The sources with the defaults that are kept so far. */
class CompletedInput {
  now: Validated & { readonly issues: readonly SchemaIssue[] }
  readonly #context: Context
  readonly #kept: (readonly [Path, unknown])[] = []

  constructor(context: Context) {
    this.#context = context
    this.now = this.#validated()
  }

  /** Adds the chosen values that `output` has in a section, and the input lacks. Returns whether there were any. */
  add(section: Path, output: unknown, isChosen: (key: Path) => boolean): boolean {
    // A value for the section itself would replace the variables.
    const values = leavesOf(partAt(output, section), section).filter(([key]) => key.length > section.length)
    const chosen = values.filter(([key]) => !isGiven(this.now.input, key) && isChosen(key))
    if (chosen.length === 0) return false
    for (const each of chosen) this.#kept.push(each)
    this.now = this.#validated()
    return true
  }

  /** The kept keys of a section that the schema refuses, or converts once more. */
  misread(section: Path): Path[] {
    const { input, output, issues } = this.now
    const kept = this.#kept.filter(([key]) => startsWith(key, section))
    if (output === undefined)
      return kept.map(([key]) => key).filter(key => issues.some(({ path }) => startsWith(path, key)))
    const changed = kept.filter(([key, value]) => !isSameValue(partAt(output, key), value)).map(([key]) => key)
    if (changed.length === 0) return []
    // A value that the schema derives from a variable may change.
    const declared = DeclaredKeys.of(this.#context.schema, input, output)
    return changed.filter(key => declared.has(key) || declared.at(key.slice(0, -1))?.names.size === 0)
  }

  putInto(given: MergedSources): void {
    for (const [key, value] of this.#kept) given.put(key, value, { from: 'default', isOfSchema: true })
  }

  #validated(): CompletedInput['now'] {
    const given = this.#context.merge()
    this.putInto(given)
    const result = validateMerged(given, this.#context.schema)
    return { input: given.object(), output: result.issues ? undefined : result.value, issues: result.issues ?? [] }
  }
}

/** The objects that only variables for single keys give, outermost first. */
function sectionsOf(variables: readonly Placed[], stored: unknown): Path[] {
  const parents = variables.flatMap(({ path }) => path.slice(1).map((_, depth) => path.slice(0, depth + 1)))
  // A variable with a whole object replaces the schema's default.
  const whole = new Set(variables.map(({ path }) => idOf(path)))
  const isWhole = (section: Path) => section.some((_, depth) => whole.has(idOf(section.slice(0, depth + 1))))
  return [...new Map(parents.map(path => [idOf(path), path])).values()]
    .filter(section => valueAt(stored, section) === undefined && !isWhole(section))
    .sort((a, b) => a.length - b.length)
}

/** Leaves out the entries of a record. There may be thousands, and each section costs several validations. */
function withPossibleDefault(sections: readonly Path[], given: MergedSources, { schema, stored }: Context): Path[] {
  if (sections.length === 0) return []
  const { value } = tryInput(schema, stored)
  const declared = DeclaredKeys.of(schema, given.object(), value)
  return sections.filter(section => declared.has(section) || partAt(value, section) !== undefined)
}

function droppedOf(section: Path, now: Validated, sections: readonly Path[], context: Context): Path[] {
  const before = now.output === undefined ? undefined : withoutSection(now.input, section, sections, context)
  if (before === undefined) return []
  const declared = DeclaredKeys.of(context.schema, now.input, now.output)
  if (!mayHaveDefault(section, before.output, now.output, declared)) return []
  return droppedKeys(context.schema, section, before, now, declared)
}

/** Undefined if the schema needs the section. Other `sections` are left out too while they lack keys. */
function withoutSection(
  input: unknown,
  section: Path,
  sections: readonly Path[],
  { schema, stored }: Context,
): Validated | undefined {
  for (let without = input, next: Path | undefined = section; next !== undefined;) {
    without = withValues(without, [[next, undefined]])
    const { value, issues } = tryInput(schema, without)
    if (issues === undefined) return { input: without, output: value }
    const others = sections.filter(other => !startsWith(section, other) && valueAt(without, other) !== undefined)
    next = others.findLast(other => issues.some(({ path }) => startsWith(path, other)))
  }
  // A rule across sections may need this one only because of another variable.
  const { value } = tryInput(schema, stored)
  return partAt(value, section) === undefined ? undefined : { input: stored, output: value }
}

function idOf(path: Path): string {
  return JSON.stringify(path)
}
