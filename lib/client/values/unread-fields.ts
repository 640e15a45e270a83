/** Finds the fields of its input that a schema does not read. Its output may not show that, as with private fields. */
import type { ZooKeeperError } from '../../model/errors.js'
import { keysOf, partOf, tagOf } from './differences.js'
import { type Form, isData, type Mismatch, NONSENSE, refusal } from './form.js'
import { isPlainObject } from './frozen.js'
import { groupBy } from './merge.js'

const UNREAD = 'the schema does not read this field, but its class may keep it. Leave it out, or declare it'
const OF_OTHER_CASE =
  'only another case of the union checks this field, but a class may keep it. Leave it out, or use a discriminated union'
/** Each record is a kind of its own, and each trial reads the whole value. */
const TRIED_KINDS_MAX = 100

/** Removes the fields that the schema strips from parts that keep their input form. Returns whether it has. */
export function dropUnread(form: Form, inputs: readonly Mismatch[], value: unknown): boolean {
  const uses = fieldUses(form.holder[0], form.codecs.check)
  const kinds = new Map([...uses].map(([holder, names]) => [holder, `${names}`]))
  const asked = new Map([...uses].map(([holder, names]) => [holder, new Set(names.toReversed())]))
  /** In the order of their last reads. */
  const namesOf = ({ holder }: Mismatch) => [...asked.get(holder)!].reverse()
  const [read, unread]: [Mismatch[], Mismatch[]] = [[], []]
  const visit = (part: Mismatch): void => {
    const isRead = asked.get(part.holder)?.has(part.key)
    if (isRead === false) return void unread.push(part)
    if (isRead) read.push(part)
    const holder = tagOf(part.stored) === 'Set' ? [...(part.stored as Set<unknown>)] : (part.stored as object)
    for (const key of Array.isArray(holder) ? holder.keys() : (keysOf(holder) ?? []))
      visit({ ...part, holder, key, path: [...part.path, key], stored: partOf(holder, key) })
  }
  inputs.forEach(visit)
  const isVisible = isData(value)
  let hasDropped = false
  for (const [kind, group] of groupBy(unread, ({ holder }) => kinds.get(holder))) {
    // The schema may pass an object on as it is.
    if ((!isVisible && kind === '') || form.try(group, () => undefined, value) !== 'same') continue
    if (!isVisible && checkOf(form, group[0]!, namesOf(group[0]!)) !== 'fields') throw refusal(group[0]!, UNREAD)
    form.put(group, () => undefined)
    hasDropped = true
  }
  if (!form.codecs.copiesObjects) return hasDropped
  for (const group of [...groupBy(read, ({ holder }) => kinds.get(holder)).values()].slice(0, TRIED_KINDS_MAX)) {
    const others = ofOtherCases(form, group, namesOf(group[0]!), value)
    if (others.length === 0) continue
    if (!isVisible) throw refusal(others[0]!, OF_OTHER_CASE)
    form.put(others, () => undefined)
    hasDropped = true
  }
  return hasDropped
}

/**
 * The fields that a union has read only for cases that did not fit. It tries the fitting case last, so they come before
 * the first field that the schema checks.
 *
 * @param fields of objects that the schema reads in the same way
 */
function ofOtherCases(form: Form, fields: readonly Mismatch[], names: readonly unknown[], value: unknown): Mismatch[] {
  const objects = [...new Map(fields.map(each => [each.holder, each])).values()]
  const isChecked = (key: unknown) =>
    form.try(
      objects.map(each => ({ ...each, key })),
      () => NONSENSE,
      value,
    ) !== 'same'
  if (isChecked(names[0]) || checkOf(form, fields[0]!, names) !== 'whole') return []
  const first = names.findIndex(isChecked)
  const unchecked = new Set(first < 0 ? names : names.slice(0, first))
  return [
    ...groupBy(
      fields.filter(({ key }) => unchecked.has(key)),
      ({ key }) => `${key}`,
    ).values(),
  ]
    .filter(group => form.try(group, () => undefined, value) === 'same')
    .flat()
}

/**
 * What the schema finds fault with if the declared fields beside this part are wrong. A schema that makes a new object
 * of them names the fields. A union names the whole object.
 */
function checkOf(form: Form, part: Mismatch, names: readonly unknown[]): 'fields' | 'whole' | undefined {
  if (!form.codecs.copiesObjects) return undefined
  const declared = names.map(key => ({ ...part, key, stored: partOf(part.holder, key) }))
  form.put(declared, () => NONSENSE)
  const { error } = form.attempt() as { error?: ZooKeeperError }
  form.put(declared, ({ stored }) => stored)
  return error?.issues && (error.issues.some(({ path }) => path.length >= part.path.length) ? 'fields' : 'whole')
}

/**
 * By each plain object of `input`, each request of the schema for a name, in order, even if the object lacks it.
 * Empty if the schema refuses a proxy, as `structuredClone` does.
 */
function fieldUses(input: unknown, check: (input: unknown) => unknown): Map<unknown, unknown[]> {
  const all = new Map<unknown, unknown[]>()
  const observed = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(observed)
    if (!isPlainObject(value)) {
      if (tagOf(value) === 'Set') return new Set(Array.from(value as Set<unknown>, observed))
      if (tagOf(value) !== 'Map') return value
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, part]) => [key, observed(part)]))
    }
    const names: unknown[] = []
    all.set(value, names)
    const note = (name: string | symbol): void => {
      if (typeof name === 'string' && (!(name in value) || partOf(value, name) !== undefined)) names.push(name)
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
