/**
 * Compares a value with what a codec reads back. Unlike `isSameValue`, it ignores what no codec keeps: the order of
 * fields, fields that are undefined, the class of an object with fields, and the sign of zero.
 */

/** A part of a value that is read back as something else. */
export interface Difference {
  readonly path: readonly unknown[]
  readonly given: unknown
  readonly read: unknown
}

/** The parts of `given` that `read` lacks or has changed. `read` may have further fields, such as defaults. */
export function differences(given: unknown, read: unknown): Difference[] {
  const found: Difference[] = []
  const path: unknown[] = []
  const compare = (given: unknown, read: unknown): void => {
    const parts = Array.isArray(given) ? given.entries() : fieldsOf(given)
    const isAlike = tagOf(given) === tagOf(read) && (!Array.isArray(given) || given.length === (read as []).length)
    if (!isAlike || (parts === undefined && !isOpaque(given) && describe(given).text !== describe(read).text))
      return void found.push({ path: [...path], given, read })
    for (const [key, part] of parts ?? []) {
      const other = partOf(read, key)
      if (part === other) continue
      path.push(key)
      compare(part, other)
      path.pop()
    }
  }
  if (given !== read) compare(given, read)
  return found
}

/** A value at one moment. Later changes of the value do not change it. */
export interface Description {
  readonly value: unknown
  /** Equal for equal values with the same order of fields. An object with private state equals only itself. */
  readonly text: string
  readonly fields?: ReadonlyMap<unknown, Description>
  readonly items?: readonly Description[]
}

export function describe(value: unknown): Description {
  if (Array.isArray(value)) {
    const items = Array.from(value, describe)
    return { value, items, text: `[${items.map(({ text }) => text)}]` }
  }
  const entries = fieldsOf(value)
  if (entries === undefined) return { value, text: textOf(value) }
  const fields = new Map(entries.map(([key, part]) => [key, describe(part)]))
  const texts = Array.from(fields, ([key, { text }]) => `${textOf(key)}:${text}`)
  return { value, fields, text: `${tagOf(value)}{${texts}}` }
}

const opaqueIds = new WeakMap<object, number>()
let lastOpaqueId = 0

function textOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (isOpaque(value)) {
    if (!opaqueIds.has(value)) opaqueIds.set(value, ++lastOpaqueId)
    return `#${opaqueIds.get(value)}`
  }
  const tag = tagOf(value)
  if (ArrayBuffer.isView(value)) return `${tag}(${new Uint8Array(value.buffer, value.byteOffset, value.byteLength)})`
  if (tag === 'Set' || tag === 'Map') return tag + describe([...(value as Iterable<unknown>)]).text
  return tag + JSON.stringify(hasToJson(value) ? value : String(value))
}

/** The defined fields of an object, or the entries of a `Map` with simple keys. Undefined for any other value. */
export function fieldsOf(value: unknown): [unknown, unknown][] | undefined {
  if (tagOf(value) === 'Map') {
    const entries = [...(value as Map<unknown, unknown>)]
    return entries.some(([key]) => typeof key === 'object') ? undefined : entries
  }
  if (tagOf(value) !== 'Object' || hasToJson(value) || isOpaque(value)) return undefined
  return Object.entries(value as object).filter(([, part]) => part !== undefined)
}

/** A `Map` if `like` is one, and otherwise an object. */
export function withFields(like: unknown, fields: Iterable<readonly [unknown, unknown]>): unknown {
  return tagOf(like) === 'Map' ? new Map(fields) : Object.fromEntries(fields)
}

/** A field, an item or an entry. */
export function partOf(value: unknown, key: unknown): unknown {
  if (typeof value !== 'object' || value === null) return undefined
  if (tagOf(value) === 'Map') return (value as Map<unknown, unknown>).get(key)
  return Object.hasOwn(value, key as string) ? (value as Record<string, unknown>)[key as string] : undefined
}

export function partAt(value: unknown, path: readonly unknown[]): unknown {
  return path.reduce(partOf, value)
}

/** For messages. */
export function nameOfPart(path: readonly unknown[]): string {
  return path.length === 0 ? 'the value' : `the field ${path.map(String).join('.')}`
}

export function hasToJson(value: unknown): boolean {
  return typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === 'function'
}

/** `Map`, `Number` and so on. It works in every realm: test runners have their own classes. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** An object of a class that shows nothing of its state. */
function isOpaque(value: unknown): value is object {
  if (tagOf(value) !== 'Object' || hasToJson(value)) return false
  const isOfClass = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) !== null
  return isOfClass && Object.keys(value as object).length === 0
}
