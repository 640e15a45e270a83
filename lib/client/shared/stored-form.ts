/**
 * Applies the changes of an update to the stored value. The function of the update sees the schema's output, which
 * lacks unknown fields and has converted ones. So only the parts that it has changed are written.
 */
import { type Description, describe, differences, fieldsOf, partAt, partOf, withFields } from '../values/differences.js'
import { inOutputOrder } from './item-order.js'

type Path = readonly unknown[]

/** A part of the former value: as it is stored, and as the function has got it. */
export interface Former {
  readonly stored: unknown
  readonly before: Description
}

export class StoredForm {
  /** The new value of the znode. */
  readonly value: unknown
  /** Removed fields that the schema may make again from a stored field with another name. */
  readonly removed: Path[] = []
  /** Whether a list has got a new item, and has lost one with unknown fields. The new one may be a changed copy. */
  hasDropped = false
  readonly #whole: Former
  readonly #matchesItems: boolean
  /** An object keeps its stored form wherever the function moves it. */
  readonly #byObject = new Map<unknown, Former>()
  readonly #itemsByList = new Map<Description, Former[]>()

  /** @param matchesItems false writes a changed list whole, as a schema needs that sorts it */
  constructor(stored: unknown, before: Description, made: Description, matchesItems: boolean) {
    this.#matchesItems = matchesItems
    this.#whole = { stored, before }
    this.#index(this.#whole)
    this.value = this.#merge(this.#whole, made, [])
  }

  /** Whether the former value has this part, and stores it at the same path. */
  hasGiven(path: Path, value: unknown): boolean {
    let part: Description | undefined = this.#whole.before
    for (const key of path) part = part?.fields?.get(key) ?? part?.items?.[key as number]
    return part?.text === describe(value).text && partAt(this.#whole.stored, path) !== undefined
  }

  #index(former: Former): void {
    const { stored, before } = former
    if (stored === undefined || typeof before.value !== 'object' || before.value === null) return
    this.#byObject.set(before.value, former)
    for (const [key, part] of before.fields ?? []) this.#index({ stored: partOf(stored, key), before: part })
    if (!this.#matchesItems || !Array.isArray(stored) || stored.length !== before.items?.length) return
    const items = inOutputOrder(stored, before.items).map((stored, at) => ({ stored, before: before.items![at]! }))
    this.#itemsByList.set(before, items)
    for (const item of items) this.#index(item)
  }

  #merge(replaced: Former | undefined, made: Description, path: Path): unknown {
    const former = this.#byObject.get(made.value) ?? replaced
    if (former !== undefined && isUntouched(former.before, made, this.#byObject)) return former.stored
    if (made.items) return this.#mergeItems(former, made.items, path)
    if (!made.fields) return made.value
    const isAlike = former?.before.fields !== undefined && fieldsOf(former.stored) !== undefined
    return this.#mergeFields(isAlike ? former : undefined, made, path)
  }

  #mergeFields(former: Former | undefined, made: Description, path: Path): unknown {
    const fields = new Map(fieldsOf(former?.stored))
    const before = former?.before.fields ?? new Map<unknown, Description>()
    const hasOtherNames = [...fields.keys()].some(key => !before.has(key))
    for (const key of before.keys())
      if (!made.fields!.has(key) && !fields.delete(key) && hasOtherNames) this.removed.push([...path, key])
    const keys = [...made.fields!.keys()]
    const isReordered = [...before.keys()].filter(key => made.fields!.has(key)).some((key, at) => key !== keys[at])
    for (const [key, part] of made.fields!) {
      const replaced = before.has(key) ? { stored: fields.get(key), before: before.get(key)! } : undefined
      const merged = this.#merge(replaced, part, [...path, key])
      if (isReordered) fields.delete(key)
      if (merged !== undefined || part.value === undefined) fields.set(key, merged)
    }
    return withFields(former?.stored ?? made.value, fields)
  }

  /** An item is a former one if it is the same object, or else an equal value. Its position proves nothing. */
  #mergeItems(former: Former | undefined, made: readonly Description[], path: Path): unknown[] {
    const items = (former && this.#itemsByList.get(former.before)) ?? []
    const same = made.map(({ value }) => this.#byObject.get(value))
    const taken = new Set(same.map(item => item?.before))
    const byText = new Map<string, Former[]>(items.map(({ before }) => [before.text, []]))
    for (const item of items.toReversed()) if (!taken.has(item.before)) byText.get(item.before.text)!.push(item)
    const origins = made.map(({ text }, at) => same[at] ?? byText.get(text)?.pop())
    const lost = former !== undefined && items.length === 0 ? [former] : [...byText.values()].flat()
    this.hasDropped ||= origins.includes(undefined) && lost.some(each => hasUnknown(each.stored, each.before.value))
    return made.map((item, at) => this.#merge(origins[at], item, [...path, at]))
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

/** Whether the schema leaves out stored fields or items. */
export function hasUnknown(stored: unknown, output: unknown): boolean {
  return differences(stored, output).some(
    ({ given, read }) => read === undefined || (Array.isArray(given) && given.length > (read as [])?.length),
  )
}
