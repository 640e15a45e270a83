/** Finds the fields of its input that a schema reads. Its output may not show that, as with private fields. */
import { partOf, tagOf } from './differences.js'
import { isPlainObject } from './frozen.js'

/**
 * By each plain object of `input`, the names that the schema asks for, even if the object lacks them.
 * Empty if the schema refuses a proxy, as `structuredClone` does.
 */
export function fieldUses(input: unknown, check: (input: unknown) => unknown): Map<unknown, Set<unknown>> {
  const all = new Map<unknown, Set<unknown>>()
  const observed = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(observed)
    if (!isPlainObject(value)) {
      if (tagOf(value) === 'Set') return new Set(Array.from(value as Set<unknown>, observed))
      if (tagOf(value) !== 'Map') return value
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [key, observed(part)]))
    }
    const names = new Set()
    all.set(value, names)
    const note = (name: string | symbol): void => {
      if (typeof name === 'string' && (!(name in value) || partOf(value, name) !== undefined)) names.add(name)
    }
    return new Proxy(Object.fromEntries(Object.entries(value).map(([name, part]) => [name, observed(part)])), {
      get(target, name) {
        note(name)
        return Reflect.get(target, name)
      },
      has(target, name) {
        note(name)
        return Reflect.has(target, name)
      },
    })
  }
  try {
    check(observed(input))
    return all
  } catch {
    return new Map()
  }
}
