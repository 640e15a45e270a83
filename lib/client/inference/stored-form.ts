/**
 * Applies the changes of an update to the stored value. The function of the update sees the schema's output, which
 * lacks unknown fields and has converted ones. So only the parts that it has changed are written.
 */
import {
  type Description,
  type Difference,
  describe,
  fieldsOf,
  nameOfPart,
  type Path,
  partOf,
  shapeOf,
  withFields,
} from './differences.js'
import { idsOf, positionsById } from './item-order.js'
import {
  type Conversions,
  type Copy,
  conversionsOf,
  copiesOfOthers,
  type Former,
  idOf,
  itemsOf,
  matchItems,
} from './item-origins.js'
import { isFilteredItem, type MisreadFields, unseenParts } from './read-back.js'

export type { Former }

/** How list items are recognized. A schema that migrates or sorts them may allow only a later way. */
export const MATCHINGS = ['id', 'value', 'none'] as const
type Matching = (typeof MATCHINGS)[number]

/** Unknown fields, or else only items that the schema filters out. */
type Dropped = 'fields' | 'items' | undefined

export function droppedOf(unseen: readonly Difference[]): Dropped {
  if (unseen.length === 0) return undefined
  return unseen.every(isFilteredItem) ? 'items' : 'fields'
}

export class StoredForm {
  /** The new value of the znode. */
  readonly value: unknown
  /** Removed fields that the schema may make again from a stored field with another name. */
  readonly removed: { readonly path: Path; readonly wasStored: boolean }[] = []
  /** The converted fields of default objects that it has left out. */
  readonly leftOut = new Set<string>()
  /** The stored fields beside those that the function has not seen. */
  readonly otherNames: Path[] = []
  /** Whether the function has made an object or item without an origin. It may be a changed copy. */
  hasNewParts = false
  #hasFilteredList = false
  /** For each list, its changed or removed items, and the copies that have only their `id` in common with an origin. */
  readonly #copies: (readonly [readonly Former[], readonly Copy[]])[] = []
  /** The former parts that are gone from their place, with their path if a new item is in that list. */
  readonly #lost: (readonly [Former, (Path | undefined)?])[] = []
  readonly #newIds = new Set<string | undefined>([undefined])
  /** The former objects that the new value has, in any place. */
  readonly #kept = new Set<Description>()
  readonly #matching: Matching
  readonly #misread: MisreadFields
  /** An object keeps its stored form wherever the function moves it. */
  readonly #byObject = new Map<unknown, Former>()
  readonly #itemsByList = new Map<Description, Former[]>()

  constructor(whole: Former, made: Description, matching: Matching, misread: MisreadFields) {
    this.#matching = matching
    this.#misread = misread
    this.#index(whole)
    this.value = this.#merge(whole, made, [])
  }

  /** The stored data that are gone, which the function has not seen, and may not have meant to remove. */
  get dropped(): Dropped {
    const unseen = (this.hasNewParts ? this.#lost : []).flatMap(([{ stored, before }, path]) =>
      this.#kept.has(before) || !this.#newIds.has(idOf(before))
        ? []
        : unseenParts(stored, before.value, at => !path || this.#misread.has([...path, ...at])),
    )
    return droppedOf(unseen) ?? (this.#hasFilteredList ? 'items' : undefined)
  }

  /** Whether a copy may have the unknown fields of another item, because the function has changed its `id`. */
  get mayBeRenumbered(): boolean {
    const hasUnknown = ({ stored, before }: Former) =>
      unseenParts(stored, before.value, at => this.#misread.has(at)).length > 0
    return this.#copies.some(([items, copies]) =>
      copiesOfOthers(copies, items).some(([, origin]) => hasUnknown(origin)),
    )
  }

  #index(former: Former): void {
    const { stored, before } = former
    if (stored === undefined || typeof before.value !== 'object' || before.value === null) return
    this.#byObject.set(before.value, former)
    for (const [key, part] of before.fields ?? []) this.#index({ stored: partOf(stored, key), before: part })
    if (this.#matching === 'none' || !Array.isArray(stored) || !before.items) return
    if (stored.length !== before.items.length && !positionsById(stored, idsOf(before.items))) return
    const items = itemsOf(former)
    this.#itemsByList.set(before, items)
    for (const item of items) this.#index(item)
  }

  #merge(replaced: Former | undefined, made: Description, path: Path, conversions?: Conversions): unknown {
    const same = this.#byObject.get(made.value)
    if (same) this.#kept.add(same.before)
    const former = same ?? replaced ?? conversions?.(made, path)
    if (former !== undefined && isUntouched(former.before, made, this.#byObject)) return former.stored
    if (made.items) return this.#mergeItems(former, made.items, path, conversions)
    if (!made.fields) return made.value
    const isAlike = former?.before.fields !== undefined && fieldsOf(former.stored) !== undefined
    this.hasNewParts ||= !isAlike
    if (!isAlike) this.#newIds.add(idOf(made))
    const isDefault = former?.before.fields !== undefined && former.stored === undefined
    const inner = isDefault ? this.#defaultsIn(former.before, path, conversions) : conversions
    return this.#mergeFields(isAlike ? former : undefined, made, path, inner)
  }

  /** A converted field of a default object has no stored form, so it stays out while it is untouched. */
  #defaultsIn(whole: Description, { length }: Path, outer?: Conversions): Conversions {
    return (made, path) => {
      const before = path.slice(length).reduce<Description | undefined>((part, key) => part?.fields?.get(key), whole)
      if (!before || !this.#misread.has(path)) return outer?.(made, path)
      this.leftOut.add(nameOfPart(path))
      return { stored: undefined, before }
    }
  }

  #mergeFields(former: Former | undefined, made: Description, path: Path, conversions?: Conversions): unknown {
    const fields = new Map(fieldsOf(former?.stored))
    const before = former?.before.fields ?? new Map<unknown, Description>()
    const otherNames = [...fields.keys()].filter(key => !before.has(key) && !made.fields!.has(key))
    const { length } = this.removed
    for (const [key, part] of before) {
      if (made.fields!.has(key)) continue
      if (fields.has(key)) this.#lost.push([{ stored: fields.get(key), before: part }])
      const wasStored = fields.delete(key)
      if (otherNames.length > 0) this.removed.push({ path: [...path, key], wasStored })
    }
    if (this.removed.length > length) for (const key of otherNames) this.otherNames.push([...path, key])
    const keys = [...made.fields!.keys()]
    const isReordered = [...before.keys()].filter(key => made.fields!.has(key)).some((key, at) => key !== keys[at])
    for (const [key, part] of made.fields!) {
      const replaced = before.has(key) ? { stored: fields.get(key), before: before.get(key)! } : undefined
      const merged = this.#merge(replaced, part, [...path, key], conversions)
      if (isReordered) fields.delete(key)
      if (merged !== undefined || part.value === undefined) fields.set(key, merged)
    }
    return withFields(former?.stored ?? made.value, fields)
  }

  #mergeItems(former: Former | undefined, made: readonly Description[], path: Path, outer?: Conversions): unknown[] {
    const items = (former && this.#itemsByList.get(former.before)) ?? []
    const same = made.map(({ value }) => this.#byObject.get(value))
    const { origins, lost, copies } = matchItems(made, items, same, this.#matching === 'id')
    const hasNewItems = origins.includes(undefined)
    for (const item of lost) this.#lost.push([item, hasNewItems ? [...path, 0] : undefined])
    if (items.length > 0) this.#hasFilteredList ||= items.length < (former!.stored as unknown[]).length
    else if (former?.stored !== undefined) this.#lost.push([former, path])
    if (copies.length > 0) this.#copies.push([[...lost, ...copies.map(([, origin]) => origin)], copies])
    this.hasNewParts ||= hasNewItems
    const ofCopies = hasNewItems && this.#matching === 'id' ? conversionsOf(made, lost, path, this.#misread) : []
    // An item with another id is new.
    const lostIds = new Set(lost.map(({ before }) => idOf(before)))
    const conversionsAt = (at: number) => (!origins[at] && lostIds.has(idOf(made[at]!)) ? ofCopies[at] : outer)
    return made.map((item, at) => this.#merge(origins[at], item, [...path, at], conversionsAt(at)))
  }
}

/** Two objects that the function has swapped may differ only in their unknown fields. */
function isUntouched(before: Description, made: Description, known: ReadonlyMap<unknown, unknown>): boolean {
  if (before.text !== made.text || (known.has(made.value) && made.value !== before.value)) return false
  const partsOf = ({ items, fields }: Description) => items ?? [...(fields?.values() ?? [])]
  const formerParts = partsOf(before)
  return partsOf(made).every((part, at) => isUntouched(formerParts[at]!, part, known))
}

/** Whether `read` has each list item that `made` has taken over from `before`, at any position. */
export function keepsItems(before: Description, made: Description, read: Description | undefined): boolean {
  if (before.items && made.items) {
    const [former, found] = [before.items, read?.items].map(items => new Set(items?.map(({ text }) => text)))
    return made.items.every(({ text }) => !former!.has(text) || found!.has(text))
  }
  return [...(made.fields ?? [])].every(
    ([key, part]) => !before.fields?.has(key) || keepsItems(before.fields.get(key)!, part, read?.fields?.get(key)),
  )
}

/** Finds the stored part that the function has got as this value, in this field of any list item. */
export function givenParts(whole: Former): (path: Path, value: unknown) => Former | undefined {
  const parts = new Map<string, Former>()
  const add = (former: Former, path: Path): void => {
    if (former.stored === undefined) return
    parts.set(shapeOf(path) + former.before.text, former)
    for (const [key, before] of former.before.fields ?? [])
      add({ stored: partOf(former.stored, key), before }, [...path, key])
    for (const item of itemsOf(former)) add(item, [...path, 0])
  }
  add(whole, [])
  return (path, value) => parts.get(shapeOf(path) + describe(value).text)
}
