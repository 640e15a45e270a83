/**
 * Merges the sources of a settings object, and records the origin of each value. A later source overrides earlier ones.
 *
 * - Objects merge. All other values replace: numbers, strings, arrays, null.
 * - Any name is safe, even `__proto__`: names become own fields and never reach a prototype.
 */
import { isPlainObject } from './plain-object.js'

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

  /** Builds the merged object. */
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
