/** Matches the stored items of a list with those that a schema has made of them. */
import { type Description, describe, partOf } from '../values/differences.js'

/**
 * The stored items in the order of the output, which a schema may have sorted. They are recognized by the fields that
 * it does not convert. Items that are equal in all of those keep their order.
 */
export function inOutputOrder(stored: readonly unknown[], output: readonly Description[]): readonly unknown[] {
  if (output.every((item, at) => hasFieldsOf(item, stored[at]))) return stored
  const ofStored = stored.map(item => fieldTexts(describe(item)))
  const ofOutput = output.map(fieldTexts)
  const storedColumns = columnsOf(ofStored)
  const unconverted = new Map<unknown, number>()
  for (const [key, texts] of columnsOf(ofOutput))
    if (texts.sort().join() === storedColumns.get(key)?.sort().join()) unconverted.set(key, unconverted.size)
  const textOf = (item: FieldTexts) =>
    item
      .flatMap(([key, text]) => (unconverted.has(key) ? `${unconverted.get(key)}:${text}` : []))
      .sort()
      .join()
  const storedTexts = ofStored.map(textOf)
  const byText = new Map<string, unknown[]>(storedTexts.map(text => [text, []]))
  for (let at = stored.length - 1; at >= 0; at--) byText.get(storedTexts[at]!)!.push(stored[at])
  const ordered = ofOutput.map(item => byText.get(textOf(item))?.pop())
  return ordered.includes(undefined) ? stored : ordered
}

function hasFieldsOf({ fields, text }: Description, stored: unknown): boolean {
  if (fields === undefined) return describe(stored).text === text
  return [...fields].every(([key, part]) => describe(partOf(stored, key)).text === part.text)
}

type FieldTexts = readonly (readonly [key: unknown, text: string])[]

/** An item without fields counts as one field without a name. */
function fieldTexts({ fields, text }: Description): FieldTexts {
  return fields ? Array.from(fields, ([key, part]) => [key, part.text]) : [[undefined, text]]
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
