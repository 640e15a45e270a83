/** Finds the former items from which the function of an update has made those of a list. */
import { type Description, fieldsOf, isJsonType, type Path, partOf, shapeOf } from './differences.js'
import { inputPositions } from './item-order.js'
import type { MisreadFields } from './read-back.js'

/** A part of the former value: as it is stored, and as the function has got it. */
export interface Former {
  readonly stored: unknown
  readonly before: Description
}

/** A changed item, and the former one with its `id`. */
export type Copy = readonly [made: Description, origin: Former]

export const idOf = ({ fields }: Description): string | undefined => fields?.get('id')?.text

export function itemsOf({ stored, before: { items } }: Former): Former[] {
  if (!Array.isArray(stored) || items === undefined) return []
  return inputPositions(stored, items).map((from, at) => ({ stored: stored[from], before: items[at]! }))
}

/**
 * An item is a former one if it is the same object, an equal value, or has its `id`. Its position proves nothing.
 * @param same the former part for each item that is the same object
 */
export function matchItems(
  made: readonly Description[],
  items: readonly Former[],
  same: readonly (Former | undefined)[],
  usesIds: boolean,
): { origins: (Former | undefined)[]; lost: Former[]; copies: Copy[] } {
  const lost = new Map(items.map(item => [item.before, item]))
  const take = (item: Former | undefined) => (item && lost.delete(item.before) ? item : undefined)
  same.forEach(take)
  const byText = new Map<string, Former[]>(Array.from(lost.keys(), ({ text }) => [text, []]))
  for (const item of [...lost.values()].reverse()) byText.get(item.before.text)!.push(item)
  const equal = made.map((item, at) => same[at] ?? take(byText.get(item.text)?.pop()))
  const byId = new Map<string | undefined, Former | undefined>([[undefined, undefined]])
  if (usesIds) for (const item of items) byId.set(idOf(item.before), byId.has(idOf(item.before)) ? undefined : item)
  const copies: Copy[] = []
  const origins = made.map((item, at) => {
    const origin = equal[at] ?? take(byId.get(idOf(item)))
    if (origin !== equal[at]) copies.push([item, origin!])
    return origin
  })
  return { origins, lost: [...lost.values()], copies }
}

/** The copies whose fields beside the `id` all equal those of a former item, and not those of their origin. */
export function copiesOfOthers(copies: readonly Copy[], items: readonly Former[]): Copy[] {
  const textOf = ({ fields }: Description) =>
    Array.from(fields ?? [], ([key, { text }]) => (key === 'id' ? '' : `${String(key)}=${text}`))
      .sort()
      .join()
  const values = new Set<string>()
  for (const [{ fields }] of copies) for (const { text } of fields!.values()) values.add(text)
  // Most items have a value that no copy has, which spares their text.
  const mayEqual = ({ fields }: Description): boolean => {
    for (const [key, { text }] of fields ?? []) if (key !== 'id' && !values.has(text)) return false
    return true
  }
  const texts = new Set(items.flatMap(({ before }) => (mayEqual(before) ? textOf(before) : [])))
  if (texts.size === 0) return []
  return copies.filter(([copy, { before }]) => texts.has(textOf(copy)) && textOf(copy) !== textOf(before))
}

/** For each item, the only former one with its `id` or another equal field, or else the one at its position. */
export function similarItems(made: readonly Description[], items: readonly Former[]): (Former | undefined)[] {
  const fieldsIn = ({ fields }: Description) => [...(fields ?? [])].map(([key, { text }]) => `${key}=${text}`)
  const owners = new Map<string, Former | undefined>(items.map(item => [item.before.text, item]))
  for (const item of items)
    for (const field of fieldsIn(item.before)) owners.set(field, owners.has(field) ? undefined : item)
  const signsOf = (item: Description) => [item.text, `id=${idOf(item)}`, ...fieldsIn(item)]
  return made.map((item, at) => signsOf(item).flatMap(each => owners.get(each) ?? [])[0] ?? items[at])
}

/** The former field that the schema has converted to this value. */
export type Conversions = (made: Description, path: Path) => Former | undefined

/**
 * For each item without an origin, which may be a changed copy of one of `items`. It may as well be new. So it gets a
 * stored form only for a field that cannot be written as it is, and never an unknown field.
 */
export function conversionsOf(
  made: readonly Description[],
  items: readonly Former[],
  path: Path,
  misread: MisreadFields,
): Conversions[] {
  const keyOf = ({ text }: Description, path: Path) => `${shapeOf(path)}=${text}`
  const convertedIn = (former: Former, path: Path): [string, Former][] => {
    const { stored, before } = former
    if (before.items && Array.isArray(stored)) return itemsOf(former).flatMap(item => convertedIn(item, [...path, 0]))
    if (before.fields && fieldsOf(stored))
      return [...before.fields].flatMap(([key, before]) =>
        convertedIn({ stored: partOf(stored, key), before }, [...path, key]),
      )
    return misread.has(path) || !isJsonType(before.value) ? [[keyOf(before, path), former]] : []
  }
  const ofItem = new Map(items.map(item => [item, new Map(convertedIn(item, [...path, 0]))]))
  const ofAll = new Map([...ofItem.values()].flatMap(fields => [...fields]))
  if (ofAll.size === 0) return []
  // Several stored forms may have one output, so the similar item comes first.
  return similarItems(made, items).map(
    item => (part, at) => ofItem.get(item!)?.get(keyOf(part, at)) ?? ofAll.get(keyOf(part, at)),
  )
}
