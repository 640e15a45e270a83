/** Checks that readers get what an update has made, after its merge with the stored value. It refuses anything else. */
import { isObject, isSame, keysOf, partOf, tagOf, textOf } from './differences.ts'
import { type Form, groupsOf, isData, type Mismatch, refusal, type Stored, TRIED_NAMES_MAX } from './form.ts'
import { copyOutput } from './frozen.ts'
import type { Merged } from './merge.ts'
import { settle } from './settled-form.ts'

const MISREAD =
  'readers would not get this change, because the schema converts, strips or restores it. See makeCodec, or use set ' +
  'without a get before it'

/** @param form has the result of the merge @param made what the function has returned */
export function settleMerged(form: Form, made: [unknown], touched: Merged['touched'], strips: boolean): Stored {
  let written = form.attempt()
  if (!('error' in written) && isSame(written.value, made[0]) && !lacksParts(form.holder, made)) return written
  // It shares objects with the stored value and with the function's.
  form.holder = copyOutput(form.holder) as [unknown]
  // The function has got a default that is random, or that depends on a field which it has changed.
  const value = 'error' in written ? undefined : written.value
  const unstored = form
    .mismatches(made, value ?? made[0], touched)
    .filter(
      each => each.stored === undefined && isData(each.made) && (value === undefined || !isSame(each.made, each.read)),
    )
  for (const group of groupsOf(unstored))
    if (value === undefined || !form.ignores(group)) form.put(group, ({ made }) => made)
  if (unstored.length > 0 || 'error' in written) written = form.read()
  const found = form.mismatches(made, written.value, touched)
  const differing = found.filter(({ made, read }) => !isSame(made, read))
  const misread = groupsOf(differing).find(group => !isAllowed(form, group, strips))
  if (misread !== undefined) {
    if (migrates(form, misread, made[0])) return form.read()
    // The schema may still read the field from its former name.
    const formerNames = groupsOf(hiddenBeside(misread.filter(({ isTouched }) => isTouched)))
      .slice(0, TRIED_NAMES_MAX)
      .filter(group => !isObject(group[0]!.stored) && !form.ignores(group))
    form.put(formerNames.flat(), () => undefined)
    if (formerNames.length === 0 || 'error' in form.attempt()) throw refusal(misread[0]!, MISREAD)
    return settleMerged(form, made, touched, strips)
  }
  return settle(form, written, found, false)
}

/** @param group its parts have one name, and are alike in which values they have */
function isAllowed(form: Form, group: readonly Mismatch[], strips: boolean): boolean {
  const { stored, made, read, isTouched } = group[0]!
  // A default is fine. A hidden field must not come to light, nor stand in for a removed one.
  if (made === undefined) return stored === undefined && (!isTouched || areDefaults(form, group))
  // The schema derives it, or strips it because a union has changed its kind.
  if (!isTouched) return read === undefined || form.ignores(group)
  if (Array.isArray(made) && Array.isArray(read) && read.length < made.length)
    return group.every(each => textsOf(each.made).size === (each.read as unknown[]).length) || areClamped(form, group)
  if (read === undefined && strips) return true
  return (tagOf(made) !== tagOf(read) || isData(read)) && !form.ignores(group)
}

/** Whether these lists hide nothing, and lose only items that the schema would show alone. A filter would not. */
function areClamped(form: Form, group: readonly Mismatch[]): boolean {
  if (!group.every(({ stored, made }) => isSame(stored, made))) return false
  const dropped = ({ made, read }: Mismatch) => {
    const shown = textsOf(read)
    return (made as unknown[]).filter(item => !shown.has(textOf(item)))
  }
  form.put(group, () => [])
  const empty = form.output()
  form.put(group, ({ stored }) => stored)
  return empty !== undefined && form.try(group, dropped, empty) === 'other'
}

/**
 * A schema may read a former version of an object, which has no place for a changed field. This stores the output of
 * those fields beside it that are needed, such as the version. It changes the form only if that gives `value`.
 */
function migrates(form: Form, misread: readonly Mismatch[], value: unknown): boolean {
  const others = [...new Map(misread.map(each => [each.holder, each])).values()].flatMap(each =>
    (keysOf(each.parent) ?? [])
      .map(key => ({ ...each, key, stored: partOf(each.holder, key), made: partOf(each.parent, key) }))
      .filter(({ stored, made }) => !isObject(stored) && !isSame(stored, made)),
  )
  const groups = groupsOf(others.map(each => ({ ...each, isTouched: false })))
  if (groups.length === 0 || groups.length > TRIED_NAMES_MAX) return false
  form.put(others, ({ made }) => made)
  const isRight = isSame(form.output(), value)
  for (const group of groups)
    if (!isRight || form.try(group, ({ stored }) => stored, value) === 'same') form.put(group, ({ stored }) => stored)
  return isRight
}

/** Whether removed fields are read in the same way without the hidden fields beside them. */
function areDefaults(form: Form, group: readonly Mismatch[]): boolean {
  const hidden = hiddenBeside(group)
  return hidden.length === 0 || form.try(hidden, () => undefined) === 'same'
}

/** The stored fields beside these parts that the written value lacks. */
function hiddenBeside(parts: readonly Mismatch[]): Mismatch[] {
  return [...new Map(parts.map(each => [each.holder, each])).values()].flatMap(each =>
    (keysOf(each.holder) ?? [])
      .filter(key => partOf(each.parent, key) === undefined)
      .map(key => ({ ...each, key, stored: partOf(each.holder, key), made: undefined, read: undefined })),
  )
}

/** Whether `made` may have a field that `form` lacks. */
function lacksParts(form: unknown, made: unknown): boolean {
  if (form === undefined) return made !== undefined
  if (!isObject(form) || !isObject(made) || form === made) return false
  if (Array.isArray(made)) return Array.isArray(form) && made.some((item, at) => lacksParts(form[at], item))
  return keysOf(made)?.some(key => lacksParts(partOf(form, key), partOf(made, key))) ?? false
}

function textsOf(items: unknown): Set<string> {
  return new Set((items as unknown[]).map(item => textOf(item)))
}
