/**
 * Deep-freezes a decoded value, so that any number of readers can share it.
 *
 * - Objects, arrays, maps, sets and dates are frozen. Changing one throws a TypeError.
 * - Instances of other classes, which a schema may create, are not frozen.
 * - JavaScript cannot freeze bytes. Readers of a shared `Uint8Array` must not change it.
 */

/** The deeply frozen objects. `Object.isFrozen` would also be true for a shallowly frozen one. */
const frozen = new WeakSet<object>()

/** Iterative, because the nesting of stored data has no limit. */
export function deepFreeze<T>(value: T): T {
  const todo: unknown[] = [value]
  while (todo.length > 0) {
    const each = todo.pop()
    if (typeof each !== 'object' || each === null || frozen.has(each)) continue
    const parts = partsOf(each)
    if (parts === undefined) continue
    frozen.add(each)
    Object.freeze(each)
    for (const part of parts) todo.push(part)
  }
  return value
}

/** Undefined for an instance of another class. */
function partsOf(value: object): Iterable<unknown> | undefined {
  if (Array.isArray(value)) return value
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === null || prototype === Object.prototype) return Object.values(value)
  if (value instanceof Map)
    return refuseChanges(value, ['set', 'delete', 'clear']) && [...value.keys(), ...value.values()]
  if (value instanceof Set) return refuseChanges(value, ['add', 'delete', 'clear']) && [...value]
  if (value instanceof Date) return refuseChanges(value, dateSetters) && []
  return undefined
}

const dateSetters = Object.getOwnPropertyNames(Date.prototype).filter(name => name.startsWith('set'))

/** `Object.freeze` does not protect what these methods change. */
function refuseChanges(value: object, methods: readonly string[]): true {
  const refuse = (): never => {
    throw new TypeError('the value is shared and cannot be changed: copy it')
  }
  for (const name of methods) if (!Object.isFrozen(value)) Object.defineProperty(value, name, { value: refuse })
  return true
}
