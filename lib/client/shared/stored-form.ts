/**
 * Applies the changes of an update to the stored value. The function of the update sees the schema's output, which
 * lacks unknown fields and has converted ones. So only the parts that it has changed are written.
 */
import { type Description, describe, differences, fieldsOf, partOf, withFields } from '../values/differences.js'

type Path = readonly unknown[]

export class StoredForm {
  /** The new value of the znode. */
  readonly value: unknown
  /** The parts that readers must get as the function has made them. */
  readonly expected: { readonly path: Path; readonly value: unknown }[] = []
  /** A list that has got a new item, and has lost one with unknown fields. The new one may be a changed copy. */
  droppedIn: Path | undefined
  readonly #matchesItems: boolean

  /** @param matchesItems false writes a changed list whole, as a schema needs that sorts it */
  constructor(stored: unknown, before: Description, made: unknown, matchesItems: boolean) {
    this.#matchesItems = matchesItems
    this.value = this.#merge(stored, before, describe(made), [])
  }

  #merge(stored: unknown, before: Description | undefined, made: Description, path: Path): unknown {
    if (before?.text === made.text) return stored
    if (before?.fields && made.fields && fieldsOf(stored)) return this.#mergeFields(stored, before, made, path)
    if (before?.items && made.items && Array.isArray(stored)) {
      if (this.#matchesItems && stored.length === before.items.length)
        return this.#mergeItems(stored, before.items, made.items, path)
      if (stored.length > before.items.length || hasUnknown(stored, before.value)) this.droppedIn = path
    }
    this.expected.push({ path, value: made.value })
    return made.value
  }

  #mergeFields(stored: unknown, before: Description, made: Description, path: Path): unknown {
    const fields = new Map(fieldsOf(stored))
    const hasOtherNames = [...fields.keys()].some(key => !before.fields!.has(key))
    for (const key of before.fields!.keys()) {
      if (made.fields!.has(key)) continue
      // A removed field may come back as its default, but not from a stored field that the schema renames.
      if (!fields.delete(key) && hasOtherNames) this.expected.push({ path: [...path, key], value: undefined })
    }
    for (const [key, part] of made.fields!) {
      const merged = this.#merge(partOf(stored, key), before.fields!.get(key), part, [...path, key])
      if (merged !== undefined || part.value === undefined) fields.set(key, merged)
    }
    return withFields(stored, fields)
  }

  /** An item is a former one if it is the same object, or else an equal value. Its position proves nothing. */
  #mergeItems(stored: unknown[], before: readonly Description[], made: readonly Description[], path: Path): unknown[] {
    const byObject = new Map(before.flatMap(({ value }, at) => (typeof value === 'object' ? [[value, at]] : [])))
    const sameObjects = made.map(({ value }) => byObject.get(value as object))
    const taken = new Set(sameObjects)
    const byText = new Map<string, number[]>()
    for (const [at, { text }] of [...before.entries()].reverse()) {
      if (!byText.has(text)) byText.set(text, [])
      if (!taken.has(at)) byText.get(text)!.push(at)
    }
    const origins = made.map(({ text }, at) => sameObjects[at] ?? byText.get(text)?.pop() ?? -1)
    const removed = [...byText.values()].flat()
    if (origins.includes(-1) && removed.some(at => hasUnknown(stored[at], before[at]!.value))) this.droppedIn = path
    return made.map((item, at) => {
      const from = origins[at]!
      // A schema may sort the list, and then `stored[from]` is another item.
      if (before[from]?.text === item.text) this.expected.push({ path: [...path, at], value: item.value })
      return this.#merge(stored[from], before[from], item, [...path, at])
    })
  }
}

function hasUnknown(stored: unknown, output: unknown): boolean {
  return differences(stored, output).some(({ read }) => read === undefined)
}
