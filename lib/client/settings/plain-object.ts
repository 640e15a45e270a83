/** What counts as an object with fields, and how two versions of a value share what is equal. */

/** True for what JSON, a schema or a literal makes. False for lists and instances of classes. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || prototype === Object.prototype
}

const DEPTH_MAX = 64

/** `now`, with every part that equals its counterpart in `before` replaced by that. So an unchanged part stays itself. */
export function withSameParts(before: unknown, now: unknown, depth = 0): unknown {
  if (Object.is(before, now)) return before
  const areLists = Array.isArray(before) && Array.isArray(now)
  if (depth > DEPTH_MAX || !(areLists || (isPlainObject(before) && isPlainObject(now)))) return now
  const old = new Map(Object.entries(before as object))
  const parts = Object.entries(now as object).map(
    ([name, part]) => [name, withSameParts(old.get(name), part, depth + 1)] as const,
  )
  const isSame =
    parts.length === old.size && parts.every(([name, part]) => old.has(name) && Object.is(old.get(name), part))
  if (isSame) return before
  return areLists ? parts.map(([, part]) => part) : Object.fromEntries(parts)
}

/** A copy of all objects and lists. Instances of classes stay the same. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf)
  return isPlainObject(value)
    ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)]))
    : value
}
