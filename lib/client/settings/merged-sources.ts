/**
 * Merges and validates the sources of a settings object, and records the origin of each value.
 *
 * - A later source overrides earlier ones.
 * - Objects merge. All other values replace: numbers, strings, arrays, null.
 * - Any name is safe, even `__proto__`: names become own fields and never reach a prototype.
 */
import type { SchemaIssue } from '../../model/errors.js'
import { isPlainObject } from '../values/frozen.js'
import { type StandardSchema, validate } from '../values/schema.js'

export interface Origin {
  readonly from: 'default' | 'znode' | 'environment'
  /** The path of the znode, or the name of the variable. */
  readonly at?: string
  /** When the znode was last set: wall-clock milliseconds. */
  readonly sinceMs?: number
}

/** A value that is not a plain object, or an empty object. */
class Leaf {
  value: unknown
  readonly origin: Origin
  #alternatives: readonly unknown[]

  /** @param alternatives other readings of the source text, in the order to try: `"3"` for 3 */
  constructor(value: unknown, origin: Origin, alternatives: readonly unknown[]) {
    this.value = value
    this.origin = origin
    this.#alternatives = alternatives
  }

  /** Switches to the next reading. Returns false if none is left. */
  nextReading(): boolean {
    if (this.#alternatives.length === 0) return false
    this.value = this.#alternatives[0]
    this.#alternatives = this.#alternatives.slice(1)
    return true
  }
}

/** A deeper object is treated as one leaf. */
const DEPTH_MAX = 32

type Fields = Map<string, Fields | Leaf>

export class MergedSources {
  readonly #fields: Fields = new Map()

  /** @param alternatives see `Leaf`; ignored for objects with fields. */
  put(path: readonly string[], value: unknown, origin: Origin, alternatives: readonly unknown[] = []): void {
    if (value === undefined) return
    const names = isPlainObject(value) && path.length < DEPTH_MAX ? Object.keys(value) : []
    if (names.length > 0) {
      for (const name of names) this.put([...path, name], (value as Record<string, unknown>)[name], origin)
      return
    }
    if (path.length === 0) return
    const last = path.at(-1)!
    const parent = this.#parentOf(path)
    const isNothingNew = isPlainObject(value) && parent.get(last) instanceof Map
    if (!isNothingNew) parent.set(last, new Leaf(value, origin, alternatives))
  }

  part(path: readonly string[]): Leaf | undefined {
    let found: Fields | Leaf | undefined = this.#fields
    for (const name of path) found = found instanceof Map ? found.get(name) : undefined
    return found instanceof Map ? undefined : found
  }

  /** Each leaf with its path. */
  parts(): (readonly [readonly string[], Leaf])[] {
    const listed = (fields: Fields, path: readonly string[]): (readonly [readonly string[], Leaf])[] =>
      [...fields].flatMap(([name, field]) =>
        field instanceof Map ? listed(field, [...path, name]) : [[[...path, name], field] as const],
      )
    return listed(this.#fields, [])
  }

  object(): unknown {
    const made = (fields: Fields): unknown =>
      Object.fromEntries([...fields].map(([name, field]) => [name, field instanceof Map ? made(field) : field.value]))
    return made(this.#fields)
  }

  #parentOf(path: readonly string[]): Fields {
    let fields = this.#fields
    for (const name of path.slice(0, -1)) {
      const known = fields.get(name)
      const next: Fields = known instanceof Map ? known : new Map()
      if (next !== known) fields.set(name, next)
      fields = next
    }
    return fields
  }
}

/**
 * Validates the merged sources. A text from the environment or from a leaf znode has several readings, such as `"3"`
 * and 3. If the schema rejects one, the next is tried.
 */
export function validateMerged<T>(given: MergedSources, schema: StandardSchema<T>): ReturnType<typeof validate<T>> {
  for (;;) {
    const result = validate(schema, given.object())
    const refused = new Set(result.issues?.map(({ path }) => given.part(path.map(String))))
    let hasNextReading = false
    for (const part of refused) if (part?.nextReading() === true) hasNextReading = true
    if (!hasNextReading) return result
  }
}

/** A schema with the types of the defaults. It drops unknown fields, except inside an empty default object. */
export function schemaLike<T>(defaults: T): StandardSchema<T> {
  const check = (value: unknown): { value: T } | { issues: readonly SchemaIssue[] } => {
    const issues = differences(defaults, value, [])
    return issues.length === 0 ? { value: picked(defaults, value) as T } : { issues }
  }
  return { '~standard': { version: 1, vendor: 'vivarium', validate: check } }
}

function differences(like: unknown, value: unknown, path: readonly string[]): SchemaIssue[] {
  if (like === undefined || like === null) return []
  const [wanted, found] = [kindOf(like), kindOf(value)]
  if (wanted !== found) return [{ path, message: `must be ${wanted}, and is ${found}` }]
  if (!isPlainObject(like)) return []
  const fields = new Map(Object.entries(value as object))
  return Object.entries(like).flatMap(([name, part]) => differences(part, fields.get(name), [...path, name]))
}

/** Keeps only the fields that `like` has. */
function picked(like: unknown, value: unknown): unknown {
  if (!isPlainObject(like) || Object.keys(like).length === 0) return value
  const fields = new Map(Object.entries(value as object))
  return Object.fromEntries(Object.entries(like).map(([name, part]) => [name, picked(part, fields.get(name))]))
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return 'missing'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}
