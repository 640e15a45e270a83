/** Finds the former items from which the function of an update has made those of a list. */
import { type Description, fieldsOf, isJsonType, type Path, partOf, shapeOf } from './differences.js'
import { inputPositions } from './item-order.js'
import type { MisreadFields } from './read-back.js'

/** A part of the former value: as it is stored, and as the function has got it. */
export interface Former {
  readonly stored: unknown
  readonly before: Description
}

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
): { origins: (Former | undefined)[]; lost: Former[] } {
  const lost = new Map(items.map(item => [item.before, item]))
  const take = (item: Former | undefined) => (item && lost.delete(item.before) ? item : undefined)
  same.forEach(take)
  const byText = new Map<string, Former[]>(Array.from(lost.keys(), ({ text }) => [text, []]))
  for (const item of [...lost.values()].reverse()) byText.get(item.before.text)!.push(item)
  const equal = made.map((item, at) => same[at] ?? take(byText.get(item.text)?.pop()))
  const byId = new Map<string | undefined, Former | undefined>([[undefined, undefined]])
  if (usesIds) for (const item of items) byId.set(idOf(item.before), byId.has(idOf(item.before)) ? undefined : item)
  return { origins: made.map((item, at) => equal[at] ?? take(byId.get(idOf(item)))), lost: [...lost.values()] }
}

/** For each item, the only former one with an equal field, or else the one at its position. */
export function similarItems(made: readonly Description[], items: readonly Former[]): (Former | undefined)[] {
  const fieldsIn = ({ fields }: Description) => [...(fields ?? [])].map(([key, { text }]) => `${key}=${text}`)
  const owners = new Map<string, Former | undefined>(items.map(item => [item.before.text, item]))
  for (const item of items)
    for (const field of fieldsIn(item.before)) owners.set(field, owners.has(field) ? undefined : item)
  return made.map((item, at) => [item.text, ...fieldsIn(item)].flatMap(each => owners.get(each) ?? [])[0] ?? items[at])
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
