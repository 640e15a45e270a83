/**
 * Reduces an answer of the AdminServer to its names and the kinds of their values, which two servers must share.
 * Names that are ids, times or paths count as one name. So do the entries of a list.
 */

export function jsonShape(value: unknown, without: ReadonlySet<string> = new Set()): unknown {
  if (Array.isArray(value)) return merged(value.map((each, index) => [String(index), jsonShape(each, without)]))
  if (typeof value !== 'object' || value === null) return value === null ? 'null' : typeof value
  const fields = Object.entries(value).filter(([name]) => !without.has(name))
  return merged(fields.map(([name, each]) => [name, jsonShape(each, without)]))
}

/** Entries with the same name contribute each distinct shape once. Empty ones contribute none. */
function merged(fields: readonly (readonly [string, unknown])[]): Record<string, unknown> {
  const alike = new Set<string>()
  const shapes: Record<string, unknown> = {}
  for (const [name, shape] of fields)
    if (!/^[\d/]/.test(name)) shapes[name] = shape
    else if (JSON.stringify(shape) !== '{}') alike.add(JSON.stringify(shape))
  return alike.size === 0 ? shapes : { ...shapes, '*': [...alike].sort() }
}
