/**
 * The JSON form of the public results that have a bigint, which `JSON.stringify` would refuse.
 *
 * - A bigint becomes its decimal digits, as a string. A `Map` becomes an object.
 * - `toJSON` is an own property that is not enumerable. So a result is still a plain object: deep equality, spreading
 *   and `structuredClone` see only its fields. A class would be cheaper, and would change all three.
 */

/** Marks the `toJSON` of results, for encoders that have their own form for a bigint, such as codec/cbor.ts. */
const MARK = Symbol.for('vivarium.jsonForm')
const descriptor = { value: Object.assign(toJSON, { [MARK]: true }), writable: true, configurable: true }

/** Returns the same object. A field that has a bigint in its own fields needs its own call. */
export function withJsonForm<R extends object>(result: R): R {
  return Object.defineProperty(result, 'toJSON', descriptor)
}

/** `JSON.stringify` with a replacer that gets the bigints of results, and not their digits. */
export function stringifyWith(value: unknown, replace: (value: unknown) => unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, converted) {
    const original = this[key] as { toJSON?: unknown } | null | undefined
    return replace(original?.toJSON === toJSON ? original : converted)
  })
}

function toJSON(this: object): object {
  return Object.fromEntries(Object.entries(this).map(([name, field]) => [name, fieldInJson(field)]))
}

function fieldInJson(field: unknown): unknown {
  if (field instanceof Map) return Object.fromEntries(field)
  // An application that has given bigints a `toJSON` keeps its own form.
  return typeof field === 'bigint' && !('toJSON' in BigInt.prototype) ? field.toString() : field
}
