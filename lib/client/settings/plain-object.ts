/** Helpers for plain objects: detection, structural sharing and deep copy. */

/** True for an object from JSON, a schema or a literal. False for arrays and class instances. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || prototype === Object.prototype
}

const DEPTH_MAX = 64

/** Structural sharing: returns `now`, but reuses every part of `before` that is deeply equal to its counterpart. */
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

/** Deep-copies plain objects and arrays. Class instances are shared. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf)
  return isPlainObject(value)
    ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)]))
    : value
}
