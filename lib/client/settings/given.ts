/**
 * The parts of a settings object, each with its source. A later source replaces what an earlier one has given.
 *
 * - Objects merge. Everything else replaces: numbers, strings, lists, null.
 * - Names may be anything, `__proto__` too: they become fields, and never reach a prototype.
 */
import { isPlainObject } from './plain-object.js'

export interface Origin {
  readonly from: 'default' | 'znode' | 'environment'
  /** The path of the znode, or the name of the variable. */
  readonly at?: string
  /** When the znode was last set: wall-clock milliseconds. */
  readonly sinceMs?: number
}

/** One value that is no object, or an object without fields. */
export class Part {
  value: unknown
  readonly origin: Origin
  #otherwise: readonly unknown[]

  /** @param otherwise other ways to read the text of the source, in the order to try: `"3"` for 3 */
  constructor(value: unknown, origin: Origin, otherwise: readonly unknown[]) {
    this.value = value
    this.origin = origin
    this.#otherwise = otherwise
  }

  /** Takes the next way. False if none is left. */
  readOtherwise(): boolean {
    if (this.#otherwise.length === 0) return false
    this.value = this.#otherwise[0]
    this.#otherwise = this.#otherwise.slice(1)
    return true
  }
}

/** Deeper objects are one part. */
const DEPTH_MAX = 32

type Fields = Map<string, Fields | Part>

export class Given {
  readonly #fields: Fields = new Map()

  /** @param otherwise see `Part`; only for values that are no objects. */
  put(path: readonly string[], value: unknown, origin: Origin, otherwise: readonly unknown[] = []): void {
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
    if (!isNothingNew) parent.set(last, new Part(value, origin, otherwise))
  }

  part(path: readonly string[]): Part | undefined {
    let found: Fields | Part | undefined = this.#fields
    for (const name of path) found = found instanceof Map ? found.get(name) : undefined
    return found instanceof Map ? undefined : found
  }

  /** Each part with its path. */
  parts(): (readonly [readonly string[], Part])[] {
    const listed = (fields: Fields, path: readonly string[]): (readonly [readonly string[], Part])[] =>
      [...fields].flatMap(([name, field]) =>
        field instanceof Map ? listed(field, [...path, name]) : [[[...path, name], field] as const],
      )
    return listed(this.#fields, [])
  }

  /** A new object of all parts. */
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
