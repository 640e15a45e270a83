/** Finds the input of each item in a list that a schema has sorted or filtered. The read-back checks the result. */
import { isObject, keysOf, partOf, textOf } from './differences.ts'

/** For each item of `output`, its index in `input`. Undefined if the lengths differ, and no pairs are found. */
export function orderOf(input: readonly unknown[], output: readonly unknown[]): number[] | undefined {
  const order: number[] = []
  const agree = agreementWith(output)
  for (let at = 0; at < input.length && order.length < output.length; at++)
    if (agree(input[at], output[order.length])) order.push(at)
  if (order.length === output.length) return order
  const byId = (item: unknown) => (partOf(item, 'id') === undefined ? undefined : textOf(partOf(item, 'id')))
  const ids = input.map(byId)
  const found = new Set(ids).size === ids.length ? pairs(ids, output.map(byId)) : undefined
  if (found !== undefined || input.length !== output.length) return found
  return pairs(...keptValues(input, output)) ?? [...input.keys()]
}

/** Tells whether an item may be the input of another. A field may differ only in a type that no output has there. */
function agreementWith(outputs: readonly unknown[]): (input: unknown, output: unknown) => boolean {
  let types: Map<string, Set<string>> | undefined
  const note = (name: string, value: unknown): void => {
    const known = types!.get(name)
    if (known === undefined) types!.set(name, new Set([typeOf(value)]))
    else known.add(typeOf(value))
    if (Array.isArray(value)) for (const item of value) note(`${name}[]`, item)
    else if (isObject(value)) for (const key in value) note(key, (value as Fields)[key])
  }
  const agree = (input: unknown, output: unknown, name = ''): boolean => {
    if (input === output) return true
    const type = typeOf(input)
    if (type !== typeOf(output)) {
      if (output instanceof Date && type === 'string') return Date.parse(input as string) === output.getTime()
      if (types === undefined) {
        types = new Map()
        for (const each of outputs) note('', each)
      }
      return !types.get(name)?.has(type)
    }
    if (Array.isArray(input)) {
      const items = output as unknown[]
      return input.length === items.length && input.every((item, at) => agree(item, items[at], `${name}[]`))
    }
    if (!isObject(input)) return false
    for (const key in input) if (!agree((input as Fields)[key], (output as Fields)[key], key)) return false
    return true
  }
  return agree
}

type Fields = Record<string, unknown>

function typeOf(value: unknown): string {
  return value === null ? 'null' : Array.isArray(value) ? 'list' : typeof value
}

/** Equal texts keep their order, as in a stable sort. */
function pairs(input: readonly (string | undefined)[], output: readonly (string | undefined)[]): number[] | undefined {
  const indexes = new Map<string | undefined, number[]>(input.map(text => [text, []]))
  for (let at = input.length - 1; at >= 0; at--) indexes.get(input[at])!.push(at)
  const found = output.map(text => indexes.get(text)?.pop())
  return found.includes(undefined) ? undefined : (found as number[])
}

/** For each item, the text of those fields whose values are the same in both lists, apart from their order. */
function keptValues(input: readonly unknown[], output: readonly unknown[]): [string[], string[]] {
  const [own, other] = [input.map(item => leavesOf(item, '')), output.map(item => leavesOf(item, ''))]
  const counts = new Map<string, number>()
  for (const { text } of own.flat()) counts.set(text, (counts.get(text) ?? 0) + 1)
  for (const { text } of other.flat()) counts.set(text, (counts.get(text) ?? 0) - 1)
  const changed = new Set([own, other].flat(2).flatMap(({ name, text }) => (counts.get(text) === 0 ? [] : name)))
  const kept = (leaves: Leaf[]) => `${leaves.flatMap(({ name, text }) => (changed.has(name) ? [] : text)).sort()}`
  return [own.map(kept), other.map(kept)]
}

interface Leaf {
  readonly name: string
  readonly text: string
}

function leavesOf(value: unknown, name: string): Leaf[] {
  const leaves = keysOf(value)?.flatMap(key => leavesOf(partOf(value, key), `${name}.${textOf(key)}`))
  return leaves ?? [{ name, text: `${name}=${textOf(value)}` }]
}
