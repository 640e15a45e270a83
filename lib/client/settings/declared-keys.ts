/**
 * Which keys a schema reads. A Standard Schema does not list its fields, so trial validations show them.
 *
 * - A key is *declared* if the schema looks it up although the input lacks it.
 * - A record reads keys that it does not declare. Its result then depends on their values.
 */
import type { SchemaIssue } from '../../model/errors.ts'
import { copyOf, isPlainObject, isSameValue } from '../values/frozen.ts'
import { type StandardSchema, validate } from '../values/schema.ts'
import { recording } from './environment.ts'
import { DEPTH_MAX, fieldOf, valueAt } from './merged-sources.ts'

export type Path = readonly string[]

/** No setting has this value, so only a schema that ignores a key, or takes anything, accepts it. */
export const NONSENSE = Symbol('nonsense')

/** The declared names of one object of the input, and those of the objects in it. */
export class DeclaredKeys {
  readonly names = new Set<string>()
  readonly #inner = new Map<string, DeclaredKeys>()
  /** Its last trial has found no name. Until then it gets no undeclared section, which would hide a lookup. */
  #isComplete = false

  /** @param output shows the sections and values that the schema has defaults for */
  static of(schema: StandardSchema<unknown>, input: unknown, output: unknown): DeclaredKeys {
    const root = new DeclaredKeys()
    // A name that is found may be a section, or choose the variant of a union. So each trial can find more.
    for (const withUndeclared of [false, true])
      for (let hasGrown = true; hasGrown;) {
        hasGrown = false
        const trial = root.#trial(input, output, 0, withUndeclared, () => (hasGrown = true))
        try {
          validate(schema, trial)
        } catch {
          // The application's code may not expect an incomplete input.
        }
      }
    return root
  }

  /** Those of the object at `path`. */
  at(path: Path): DeclaredKeys | undefined {
    return path.length === 0 ? this : this.#inner.get(path[0]!)?.at(path.slice(1))
  }

  has(path: Path): boolean {
    return this.at(path.slice(0, -1))?.names.has(path.at(-1)!) === true
  }

  /** Whether a name of `path` is undeclared in an object that declares others, and so is no key of a record. */
  isBeside(path: Path): boolean {
    return path.some((name, depth) => {
      const { names } = this.at(path.slice(0, depth)) ?? {}
      return names !== undefined && names.size > 0 && !names.has(name)
    })
  }

  /** The innermost keys that only declared names lead to. So none has a name from the data. */
  paths(): Path[] {
    return [...this.names].flatMap(name => {
      const inner = this.#inner.get(name)?.paths() ?? []
      return inner.length === 0 ? [[name]] : inner.map(path => [name, ...path])
    })
  }

  #trial(input: unknown, output: unknown, depth: number, withUndeclared: boolean, onFound: () => void): object {
    const inInput = withUndeclared && isPlainObject(input) ? Object.keys(input) : []
    const sections = inInput.filter(name => !this.names.has(name) && isPlainObject(fieldOf(input, name)))
    const names = new Set([...this.names, ...(this.#isComplete ? sections : [])])
    if (!this.#isComplete && sections.length > 0) onFound()
    this.#isComplete = true
    const fields = [...names].flatMap(name => {
      const [given, made] = [valueAt(input, [name]), valueAt(output, [name])]
      const value = given === undefined ? made : given
      if (!isPlainObject(value) || depth === DEPTH_MAX) return value === undefined ? [] : [[name, value] as const]
      const inner = this.#inner.getOrInsertComputed(name, () => new DeclaredKeys())
      return [[name, inner.#trial(given, made, depth + 1, withUndeclared, onFound)] as const]
    })
    return recording(Object.fromEntries(fields), name => {
      // Libraries look for `then` and `constructor` in any object.
      if (names.has(name) || this.names.has(name) || name === 'then' || name in Object.prototype) return
      this.names.add(name)
      this.#isComplete = false
      onFound()
    })
  }
}

/** The output is undefined if the schema refuses the input or throws. */
export function tryInput(
  schema: StandardSchema<unknown>,
  input: unknown,
): { readonly value?: unknown; readonly issues?: readonly SchemaIssue[] | undefined } {
  try {
    return validate(schema, input)
  } catch {
    // The application's code may not expect this input.
    return { issues: [{ path: [], message: 'throws' }] }
  }
}

/** A copy with other values, and with the objects on the way to them. Undefined removes a key. */
export function withValues(input: unknown, values: Iterable<readonly [Path, unknown]>): unknown {
  const copy = copyOf(input)
  for (const [path, value] of values) {
    const parent = path
      .slice(0, -1)
      .reduce((at, name) => (isPlainObject(fieldOf(at, name)) ? fieldOf(at, name) : define(at, name, {})), copy)
    if (value === undefined) delete (parent as Record<string, unknown>)[path.at(-1)!]
    else define(parent, path.at(-1)!, copyOf(value))
  }
  return copy
}

/** Unlike an assignment, it is safe for `__proto__`. */
function define(parent: unknown, name: string, value: unknown): unknown {
  Object.defineProperty(parent, name, { value, enumerable: true, configurable: true, writable: true })
  return value
}

export function startsWith(path: readonly PropertyKey[], prefix: readonly PropertyKey[]): boolean {
  return prefix.length <= path.length && prefix.every((name, depth) => String(name) === String(path[depth]))
}

/**
 * Those of `paths` that the schema does not read, whatever its output has under their names. In doubt, a key is read.
 * @param input has all of `paths`, and `output` is what the schema makes of it
 */
export function unreadKeys(
  schema: StandardSchema<unknown>,
  input: unknown,
  output: unknown,
  paths: readonly Path[],
  declared = DeclaredKeys.of(schema, input, output),
): Path[] {
  const undeclared = paths.filter(path => !declared.has(path))
  const nonsense = accepting(schema, input, undeclared, NONSENSE)
  const copied = nonsense.paths.filter(path => isOnlyCopied(schema, nonsense.output, path, declared))
  // A fallback or a coercion may give the same value by chance, but not without the key too.
  const hasNoEffect = (other: unknown) => {
    // Thousands of keys may share one part of the output.
    const known = new Map<object, boolean>()
    return (path: Path): boolean => {
      const effect = effectOf(path, output)
      const isSame = () => isSameValue(effect, effectOf(path, other))
      return typeof effect === 'object' && effect !== null ? known.getOrInsertComputed(effect, isSame) : isSame()
    }
  }
  const removed = accepting(schema, input, nonsense.paths.filter(hasNoEffect(nonsense.output)), undefined)
  return [...copied, ...removed.paths.filter(hasNoEffect(removed.output))]
}

/**
 * Arktype copies a key that it does not declare into its output, whose type lacks that key.
 * @param output of an input with `NONSENSE` at `path`
 */
export function isOnlyCopied(
  schema: StandardSchema<unknown>,
  output: unknown,
  path: Path,
  declared: DeclaredKeys,
): boolean {
  return schema['~standard'].vendor === 'arktype' && valueAt(output, path) === NONSENSE && declared.isBeside(path)
}

/** The part of an output that would show the key: its own value, or else the innermost value on the way to it. */
function effectOf(path: Path, output: unknown): unknown {
  let found = output
  for (const name of path) {
    if (!isPlainObject(found) || !Object.hasOwn(found, name)) break
    found = found[name]
  }
  return found
}

/** The paths at which the schema accepts `value`, and its output with that value at all of them. */
function accepting(
  schema: StandardSchema<unknown>,
  input: unknown,
  paths: readonly Path[],
  value: unknown,
): { readonly paths: readonly Path[]; readonly output?: unknown } {
  if (paths.length === 0) return { paths }
  const result = tryInput(
    schema,
    withValues(
      input,
      paths.map(path => [path, value]),
    ),
  )
  if (result.issues === undefined) return { paths, output: result.value }
  const refused = new Set(result.issues.map(({ path }) => JSON.stringify(path.map(String))))
  const isRefused = (path: Path) => [...path, ''].some((_, depth) => refused.has(JSON.stringify(path.slice(0, depth))))
  const others = paths.filter(path => !isRefused(path))
  return accepting(schema, input, others.length < paths.length ? others : [], value)
}
