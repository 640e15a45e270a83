/** Changes fields in the text of a valid JSON object. All else stays to the byte: order, spacing, long numbers. */
import { type Node, parseTree } from 'jsonc-parser'

interface Member {
  readonly name: string
  readonly start: number
  readonly nameEnd: number
  readonly valueStart: number
  readonly end: number
}

/** The names of a field, and its new JSON. */
export type FieldEdit = readonly [names: readonly string[], json: string]

/**
 * Parses each object once. No field may lie inside another one.
 * @example withFields('{ "a": 1 }', [[['b', 'c'], '2']]) // '{ "a": 1, "b": {"c":2} }'
 */
export function withFields(text: string, edits: readonly FieldEdit[]): string {
  const whole = edits.find(([names]) => names.length === 0)
  if (whole !== undefined) return whole[1]
  const members = membersOf(text)
  const byName = Map.groupBy(edits, ([[name]]) => name!)
  const edited = (name: string, old: string): string =>
    withFields(
      old.startsWith('{') ? old : '{}',
      byName.get(name)!.map(([names, json]) => [names.slice(1), json]),
    )
  // As in `JSON.parse`, the last of two equal names counts.
  const counted = new Map(members.map(member => [member.name, member]))
  let [result, copied] = ['', 0]
  for (const member of members) {
    if (!byName.has(member.name) || counted.get(member.name) !== member) continue
    result += text.slice(copied, member.valueStart) + edited(member.name, text.slice(member.valueStart, member.end))
    copied = member.end
  }
  const last = members.at(-1)
  const end = last?.end ?? text.indexOf('{') + 1
  const indent = last ? text.slice(text.slice(0, last.start).trimEnd().length, last.start) : ''
  const colon = last ? text.slice(last.nameEnd, last.valueStart) : ':'
  const added = [...byName.keys()]
    .filter(name => !counted.has(name))
    .map(name => `,${indent}${JSON.stringify(name)}${colon}${edited(name, '')}`)
  return result + text.slice(copied, end) + added.join('').slice(last ? 0 : 1) + text.slice(end)
}

/**
 * Parses each object once. All members of a name go, because an earlier one would take the place of the last.
 * @example withoutFields('{ "a": 1, "b": 2 }', [['a']]) // '{ "b": 2 }'
 */
export function withoutFields(text: string, fields: readonly (readonly string[])[]): string {
  const members = fields.length === 0 ? [] : membersOf(text)
  if (members.length === 0) return text
  const byName = Map.groupBy(fields, ([name]) => name)
  const counted = new Map(members.map(member => [member.name, member]))
  const inside = text.indexOf('{') + 1
  const kept = members.flatMap((member, index) => {
    const below = byName.get(member.name)?.map(names => names.slice(1)) ?? []
    if (below.some(names => names.length === 0)) return []
    const value = text.slice(member.valueStart, member.end)
    const isEdited = counted.get(member.name) === member && value.startsWith('{')
    // Each member keeps the white space before it, which may be a mark.
    const before = text.slice(members[index - 1]?.end ?? inside, member.valueStart)
    return (index === 0 ? ',' : '') + before + (isEdited ? withoutFields(value, below) : value)
  })
  const joined = kept.join('')
  return text.slice(0, inside) + joined.slice(joined.indexOf(',') + 1) + text.slice(members.at(-1)!.end)
}

/** The parser's own `modify` rounds long numbers, ignores the indentation, and takes the first of two equal names. */
function membersOf(text: string): Member[] {
  return (parseTree(text)?.children ?? []).map(({ children, offset: start }) => {
    const [name, { offset, length }] = children as [Node, Node]
    return { name: name.value, start, nameEnd: start + name.length, valueStart: offset, end: offset + length }
  })
}
