/** Changes one field in the text of a valid JSON object. All else stays to the byte: order, spacing, long numbers. */
import { type Node, parseTree } from 'jsonc-parser'

interface Member {
  readonly name: string
  readonly start: number
  readonly nameEnd: number
  readonly valueStart: number
  readonly end: number
}

/** @example withField('{ "a": 1 }', ['b', 'c'], '2') // '{ "a": 1, "b": {"c":2} }' */
export function withField(text: string, [name, ...rest]: readonly string[], json: string): string {
  if (name === undefined) return json
  const members = membersOf(text)
  // As in `JSON.parse`, the last of two equal names counts.
  const found = members.findLast(member => member.name === name)
  const old = found === undefined ? '' : text.slice(found.valueStart, found.end)
  const value = withField(old.startsWith('{') ? old : '{}', rest, json)
  if (found !== undefined) return spliced(text, found.valueStart, found.end, value)
  const last = members.at(-1)
  const inside = text.indexOf('{') + 1
  if (last === undefined) return spliced(text, inside, inside, `${JSON.stringify(name)}:${value}`)
  const indent = text.slice(text.slice(0, last.start).trimEnd().length, last.start)
  const colon = text.slice(last.nameEnd, last.valueStart)
  return spliced(text, last.end, last.end, `,${indent}${JSON.stringify(name)}${colon}${value}`)
}

/** @example withoutField('{ "a": 1, "b": 2 }', ['a']) // '{ "b": 2 }' */
export function withoutField(text: string, names: readonly string[]): string {
  const members = membersOf(text)
  const index = members.findLastIndex(({ name }) => name === names[0])
  const found = members[index]
  if (found === undefined) return text
  if (names.length > 1) {
    const old = text.slice(found.valueStart, found.end)
    return old.startsWith('{') ? spliced(text, found.valueStart, found.end, withoutField(old, names.slice(1))) : text
  }
  // Each other member keeps the white space before it, which may be a mark.
  const start = members[index - 1]?.end ?? text.indexOf('{') + 1
  const end = index === 0 && members.length > 1 ? text.indexOf(',', found.end) + 1 : found.end
  // An earlier member of the same name would take its place.
  return withoutField(spliced(text, start, end, ''), names)
}

function spliced(text: string, start: number, end: number, inserted: string): string {
  return text.slice(0, start) + inserted + text.slice(end)
}

/** The parser's own `modify` rounds long numbers, ignores the indentation, and takes the first of two equal names. */
function membersOf(text: string): Member[] {
  return (parseTree(text)?.children ?? []).map(({ children, offset: start }) => {
    const [name, { offset, length }] = children as [Node, Node]
    return { name: name.value, start, nameEnd: start + name.length, valueStart: offset, end: offset + length }
  })
}
