/** Matches the stored items of a list with those that a schema has made of them. */
import { type Description, describe, fieldsOf, isSameJson, partOf, withFields } from './differences.js'

/**
 * `value` with the items of each list in the order of `like`, and a gap for each that it lacks. It is the same object
 * if no item moves.
 * @param moved a value with the lists of `value`, whose items move instead
 * @param input what the schema has made `value` from, in the order of `like`
 */
export function inOrderOf(like: unknown, value: unknown, moved: unknown = value, input?: unknown): unknown {
  if (typeof like !== 'object' || typeof moved !== 'object' || isSameJson(like, value)) return moved
  if (Array.isArray(like) && Array.isArray(value) && Array.isArray(moved)) {
    if (value.length > like.length || value.length !== moved.length) return moved
    const items = new Array<unknown>(like.length).fill(undefined)
    const ids = value.map(item => partOf(item, 'id'))
    // An id that the input lacks is made by the schema, perhaps from the item's position.
    const hasDerivedIds = Array.isArray(input) && ids[0] !== undefined && partOf(input[0], 'id') === undefined
    const known = hasDerivedIds && input.length === like.length ? input : like
    const positions = positionsById(known, ids) ?? inputPositions(known, Array.from(value, describe))
    // To swap equal inputs changes nothing. Their outputs differ by position, as in a tuple.
    if (Array.isArray(input) && positions.every((to, at) => isSameJson(input[to], input[at])))
      positions.sort((a, b) => a - b)
    for (const [at, to] of positions.entries()) items[to] = inOrderOf(like[to], value[at], moved[at], partOf(input, to))
    return items.length === moved.length && items.every((item, at) => Object.is(item, moved[at])) ? moved : items
  }
  const fields = fieldsOf(moved) ?? []
  const ordered = fields.map(
    ([key, part]) => [key, inOrderOf(partOf(like, key), partOf(value, key), part, partOf(input, key))] as const,
  )
  return ordered.every(([, part], at) => Object.is(part, fields[at]![1])) ? moved : withFields(moved, ordered)
}

/**
 * The stored position of each item of the output, which a schema may have sorted. Items are recognized by their `id`,
 * or by the fields that the schema does not convert. Items that are equal in all of those keep their order.
 */
export function inputPositions(stored: readonly unknown[], output: readonly Description[]): number[] {
  const byId = positionsById(stored, idsOf(output))
  if (byId !== undefined) return byId
  if (output.every((item, at) => hasFieldsOf(item, stored[at]))) return [...output.keys()]
  const ofStored = stored.map(item => fieldTexts(describe(item)))
  const ofOutput = output.map(fieldTexts)
  const storedColumns = columnsOf(ofStored)
  const columns = [...columnsOf(ofOutput)].filter(([key, texts]) => isWithin(texts, storedColumns.get(key) ?? []))
  const by = (chosen: typeof columns) => positionsBy(new Map(chosen.map(([key], at) => [key, at])), ofStored, ofOutput)
  // A converted field may have the same values by chance, in other items.
  return (
    by(columns) ??
    by(columns.filter(([, texts]) => new Set(texts).size === output.length).slice(0, 1)) ?? [...output.keys()]
  )
}

/** Whether `all` has each of the texts at least as often. It has more if the schema filters the list. */
function isWithin(texts: string[], all: string[]): boolean {
  texts.sort()
  return all.sort().reduce((found, text) => found + Number(text === texts[found]), 0) === texts.length
}

function positionsBy(
  unconverted: ReadonlyMap<unknown, number>,
  ofStored: FieldTexts[],
  ofOutput: FieldTexts[],
): number[] | undefined {
  const textOf = (item: FieldTexts) =>
    item
      .flatMap(([key, text]) => (unconverted.has(key) ? `${unconverted.get(key)}:${text}` : []))
      .sort()
      .join()
  const storedTexts = ofStored.map(textOf)
  const byText = new Map<string, number[]>(storedTexts.map(text => [text, []]))
  for (let at = ofStored.length - 1; at >= 0; at--) byText.get(storedTexts[at]!)!.push(at)
  const ordered = ofOutput.map(item => byText.get(textOf(item))?.pop())
  return ordered.includes(undefined) ? undefined : (ordered as number[])
}

export const idsOf = (items: readonly Description[]): unknown[] => items.map(({ fields }) => fields?.get('id')?.value)

/** Undefined unless each id belongs to exactly one stored item. */
export function positionsById(stored: readonly unknown[], ids: readonly unknown[]): number[] | undefined {
  const byId = new Map(Array.from(stored, (item, at) => [partOf(item, 'id'), at]))
  if (byId.size < stored.length || byId.has(undefined)) return undefined
  const positions = ids.map(id => byId.get(id)!)
  return ids.every(id => byId.delete(id)) ? positions : undefined
}

function hasFieldsOf({ fields, text }: Description, stored: unknown): boolean {
  if (fields === undefined) return describe(stored).text === text
  return [...fields].every(([key, part]) => describe(partOf(stored, key)).text === part.text)
}

export const normalized = (text: string): string => text.trim().toUpperCase().normalize()

type FieldTexts = readonly (readonly [key: unknown, text: string])[]

/** An item without fields counts as one field without a name. A string also counts in its normalized form. */
function fieldTexts(item: Description): FieldTexts {
  const texts: [unknown, string][] = []
  for (const [key, { value, text }] of item.fields ?? [[undefined, item] as const]) {
    texts.push([key, text])
    if (typeof value === 'string') texts.push([`normalized ${String(key)}`, JSON.stringify(normalized(value))])
  }
  return texts
}

/** For each field, its texts in all items that have it. */
function columnsOf(items: readonly FieldTexts[]): Map<unknown, string[]> {
  const columns = new Map<unknown, string[]>()
  for (const [key, text] of items.flat()) {
    if (!columns.has(key)) columns.set(key, [])
    columns.get(key)!.push(text)
  }
  return columns
}
