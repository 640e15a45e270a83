/** Finds the fields of its input that a schema does not read. Its output may not show that, as with private fields. */
import type { ZooKeeperError } from '../../model/errors.ts'
import { keysOf, partOf, tagOf } from './differences.ts'
import { fieldUses, type Uses } from './field-uses.ts'
import { type Form, isData, type Mismatch, NONSENSE, refusal } from './form.ts'
import { groupBy } from './merge.ts'

const UNREAD = 'the schema does not read this field, but its class may keep it. Leave it out, or declare it'
const OF_OTHER_CASE =
  'the fitting case of the union does not check this field, but a class may keep it. ' +
  'Leave it out, or use a discriminated union'
/** Each trial reads the whole value. */
const TRIED_KINDS_MAX = 100

/** Removes the fields that the schema strips from parts that keep their input form. Returns whether it has. */
export function dropUnread(form: Form, inputs: readonly Mismatch[], value: unknown): boolean {
  const uses = fieldUses(form.holder[0], form.codecs.check)
  const kinds = new Map([...uses].map(([holder, { names }]) => [holder, `${names}`]))
  const [read, unread]: [Mismatch[], Mismatch[]] = [[], []]
  const visit = (part: Mismatch): void => {
    const isRead = uses.get(part.holder)?.asked.has(part.key)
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
    if (!isVisible && !checkOf(form, group[0]!, uses.get(group[0]!.holder)!.asked).namesField) {
      if (form.codecs.isFinal) continue
      throw refusal(group[0]!, UNREAD)
    }
    form.put(group, () => undefined)
    hasDropped = true
  }
  if (!form.codecs.copiesObjects) return hasDropped
  // Cases that share no field leave no sign. Their fields can only be dropped where the output shows no loss.
  const mayBeUnion = ({ earlier, isListed }: Uses) => earlier > 0 || (isVisible && !isListed)
  const candidates = read.filter(({ holder }) => mayBeUnion(uses.get(holder)!))
  for (const group of [...groupBy(candidates, ({ holder }) => kinds.get(holder)).values()].slice(0, TRIED_KINDS_MAX)) {
    const others = ofOtherCases(form, group, uses.get(group[0]!.holder)!, value, isVisible)
    if (others.length === 0 || (!isVisible && form.codecs.isFinal)) continue
    if (!isVisible) throw refusal(others[0]!, OF_OTHER_CASE)
    form.put(others, () => undefined)
    hasDropped = true
  }
  return hasDropped
}

/**
 * The fields that a union has read only for cases that did not fit. It tries the fitting case last, so they come before
 * the first field that this case checks.
 *
 * @param fields of objects that the schema reads in the same way
 */
function ofOtherCases(form: Form, fields: Mismatch[], uses: Uses, value: unknown, isVisible: boolean): Mismatch[] {
  const objects = [...new Map(fields.map(each => [each.holder, each])).values()]
  const isChecked = (key: unknown) =>
    form.try(
      objects.map(each => ({ ...each, key })),
      () => NONSENSE,
      value,
    ) !== 'same'
  const lastReads = new Map(uses.names.map((name, at) => [name, at]))
  const lastIn = (from: number, to: number) =>
    uses.names.filter((name, at) => at >= from && at < to && lastReads.get(name) === at)
  const [earlier, later] = [lastIn(0, uses.earlier), lastIn(uses.earlier, uses.names.length)]
  if (earlier.length === 0 && isChecked(later[0])) return []
  const { namesField, namesObject } = checkOf(form, fields[0]!, uses.asked)
  // A union whose last case takes any object finds no fault.
  if (!namesObject && (namesField || !isVisible || uses.earlier === 0)) return []
  const first = later.findIndex(isChecked)
  const unchecked = new Set([
    ...earlier.filter(name => !isChecked(name)),
    ...later.slice(0, first < 0 ? undefined : first),
  ])
  const byName = groupBy(
    fields.filter(({ key }) => unchecked.has(key)),
    ({ key }) => `${key}`,
  )
  return [...byName.values()].filter(group => form.try(group, () => undefined, value) === 'same').flat()
}

/**
 * What the schema finds fault with if the declared fields beside this part are wrong. A schema that makes a new object
 * of them names the fields. A union names the whole object.
 */
function checkOf(form: Form, part: Mismatch, names: Set<unknown>): { namesField: boolean; namesObject: boolean } {
  if (!form.codecs.copiesObjects) return { namesField: false, namesObject: false }
  const declared = [...names].map(key => ({ ...part, key, stored: partOf(part.holder, key) }))
  form.put(declared, () => NONSENSE)
  const issues = (form.attempt() as { error?: ZooKeeperError }).error?.issues ?? []
  form.put(declared, ({ stored }) => stored)
  return {
    namesField: issues.some(({ path }) => path.length >= part.path.length),
    namesObject: issues.some(({ path }) => path.length < part.path.length),
  }
}
