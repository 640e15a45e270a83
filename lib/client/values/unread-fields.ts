/** Finds the fields of its input that a schema does not read. Its output may not show that, as with private fields. */
import type { ZooKeeperError } from '../../model/errors.js'
import { keysOf, partOf, tagOf } from './differences.js'
import { type Form, isData, type Mismatch, NONSENSE, refusal } from './form.js'
import { isPlainObject } from './frozen.js'
import { groupBy } from './merge.js'

const UNREAD = 'the schema does not read this field, but its class may keep it. Leave it out, or declare it'

/** Removes the fields that the schema strips from parts that keep their input form. Returns whether it has. */
export function dropUnread(form: Form, inputs: readonly Mismatch[], value: unknown): boolean {
  const uses = fieldUses(form.holder[0], form.codecs.check)
  const unreadIn = (part: Mismatch): Mismatch[] => {
    if (uses.get(part.holder)?.has(part.key) === false) return [part]
    const holder = tagOf(part.stored) === 'Set' ? [...(part.stored as Set<unknown>)] : (part.stored as object)
    return (Array.isArray(holder) ? [...holder.keys()] : (keysOf(holder) ?? [])).flatMap(key =>
      unreadIn({ ...part, holder, key, path: [...part.path, key], stored: partOf(holder, key) }),
    )
  }
  const kinds = new Map([...uses].map(([holder, names]) => [holder, `${[...names]}`]))
  const isVisible = isData(value)
  let hasDropped = false
  for (const [kind, group] of groupBy(inputs.flatMap(unreadIn), ({ holder }) => kinds.get(holder))) {
    // The schema may pass an object on as it is.
    if ((!isVisible && kind === '') || form.try(group, () => undefined, value) !== 'same') continue
    if (!isVisible && !isStripped(form, group[0]!, uses.get(group[0]!.holder)!)) throw refusal(group[0]!, UNREAD)
    form.put(group, () => undefined)
    hasDropped = true
  }
  return hasDropped
}

/** Whether the schema makes a new object of the declared fields beside this part. Then it checks each of them. */
function isStripped(form: Form, part: Mismatch, names: ReadonlySet<unknown>): boolean {
  if (!form.codecs.copiesObjects) return false
  const declared = [...names].map(key => ({ ...part, key, stored: partOf(part.holder, key) }))
  form.put(declared, () => NONSENSE)
  const { error } = form.attempt() as { error?: ZooKeeperError }
  form.put(declared, ({ stored }) => stored)
  return error?.issues?.some(({ path }) => path.length >= part.path.length) ?? false
}

/**
 * By each plain object of `input`, the names that the schema asks for, even if the object lacks them.
 * Empty if the schema refuses a proxy, as `structuredClone` does.
 */
function fieldUses(input: unknown, check: (input: unknown) => unknown): Map<unknown, Set<unknown>> {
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
