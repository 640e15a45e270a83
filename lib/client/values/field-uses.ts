/** Shows which fields a schema asks for, by letting it read its input through proxies. */
import { partOf, tagOf } from './differences.ts'
import { isPlainObject } from './frozen.ts'

/** What a schema does with one object of its input. */
export interface Uses {
  /** Each request for a name, in order, even if the object lacks it. */
  readonly names: unknown[]
  readonly asked: Set<unknown>
  /** So many of the requests end with the last read of a field that is read again, as by the next case of a union. */
  earlier: number
  /** It has asked for all keys, as a record does. */
  isListed: boolean
}

/** By each plain object of `input`. Empty if the schema refuses a proxy, as `structuredClone` does. */
export function fieldUses(input: unknown, check: (input: unknown) => unknown): Map<unknown, Uses> {
  const all = new Map<unknown, Uses>()
  const observed = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(observed)
    if (!isPlainObject(value)) {
      if (tagOf(value) === 'Set') return new Set(Array.from(value as Set<unknown>, observed))
      if (tagOf(value) !== 'Map') return value
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [key, observed(part)]))
    }
    const uses: Uses = { names: [], asked: new Set(), earlier: 0, isListed: false }
    all.set(value, uses)
    const readUntil = new Map<unknown, number>()
    const note = (name: string | symbol): void => {
      if (typeof name !== 'string' || (name in value && partOf(value, name) === undefined)) return
      uses.names.push(name)
      uses.asked.add(name)
    }
    return new Proxy(Object.fromEntries(Object.entries(value).map(([name, part]) => [name, observed(part)])), {
      get(target, name) {
        note(name)
        uses.earlier = Math.max(uses.earlier, readUntil.get(name) ?? 0)
        if (Object.hasOwn(target, name)) readUntil.set(name, uses.names.length)
        return Reflect.get(target, name)
      },
      ownKeys(target) {
        uses.isListed = true
        return Reflect.ownKeys(target)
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
