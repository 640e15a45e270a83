/**
 * The marks that release 0.12 has stored on the defaults of a schema: white space before the name of a field.
 * No write adds one. Settings skip a marked field, and a field keeps its mark until its value changes.
 */
import { text } from './codec.ts'
import { isSame, partOf } from './differences.ts'
import { isPlainObject } from './frozen.ts'
import type { Path } from './merge.ts'

const MARK = '\t \t'
const MARKED_NAME = /(?<=[{,])\t \t"/g
/** Stands for the mark in a parsed name. */
const PREFIX = '\0default '

/** Marks the fields at these paths. Settings take a list as a whole, so the fields of its items get no mark. */
export function withMarks(value: unknown, paths: readonly Path[], depth = 0): string {
  if (paths.length === 0 || !isPlainObject(value)) return JSON.stringify(value)
  const byName = new Map<unknown, Path[]>()
  for (const path of paths) byName.getOrInsert(path[depth], []).push(path)
  const fields = Object.keys(value).map(name => {
    const below = byName.get(name) ?? []
    const isMarked = below.some(path => path.length === depth + 1)
    return `${isMarked ? MARK : ''}${JSON.stringify(name)}:${withMarks(value[name], isMarked ? [] : below, depth + 1)}`
  })
  return `{${fields}}`
}

/** The paths of the marked fields of `json` that still have their value in `next`. */
export function keptMarks(json: string, next: () => unknown): Path[] {
  const paths: Path[] = []
  const visit = (value: unknown, now: unknown, path: Path): void => {
    for (const [name, part] of isPlainObject(value) ? Object.entries(value) : []) {
      const key = name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name
      if (key === name) visit(part, partOf(now, key), [...path, key])
      else keep(part, partOf(now, key), [...path, key])
    }
  }
  const keep = (value: unknown, now: unknown, path: Path): void => {
    if (isSame(value, now)) paths.push(path)
    else if (isPlainObject(value)) for (const key in value) keep(value[key], partOf(now, key), [...path, key])
  }
  if (json.includes(MARK)) visit(JSON.parse(withPrefixes(json)), next(), [])
  return paths
}

/**
 * For JSON that was edited as text, in which a changed field still has its mark. All else stays to the byte.
 * A changed section passes its mark on to its unchanged fields.
 */
export function unmarkChanges(before: Uint8Array | undefined, edited: Uint8Array): Uint8Array {
  if (!hasMarks(edited)) return edited
  let after: string
  let kept: Set<string>
  try {
    after = text.decode(edited)
    // Unlike `text`, this decoder drops a byte order mark.
    const next = JSON.parse(new TextDecoder().decode(edited))
    kept = new Set(keptMarks(new TextDecoder().decode(before), () => next).map(path => JSON.stringify(path)))
  } catch {
    // It is no JSON, so it has no marks.
    return edited
  }
  const open: { name?: string; isMarked?: boolean }[] = []
  let [result, copied] = ['', 0]
  for (const { 0: token, 1: colon, index } of after.replace(/\\./g, '__').matchAll(/"[^"]*"(\s*:)?|[{}[\]]/g)) {
    if (token === '{' || token === '[') open.push({})
    else if (token === '}' || token === ']') open.pop()
    if (colon === undefined) continue
    const name: string = JSON.parse(after.slice(index, index + token.length - colon.length))
    const isMarked = after.endsWith(`{${MARK}`, index) || after.endsWith(`,${MARK}`, index)
    open[open.length - 1] = { name, isMarked }
    const stays = open.some(each => each.isMarked) && kept.has(JSON.stringify(open.map(each => each.name)))
    if (stays === isMarked) continue
    result += after.slice(copied, index).trimEnd() + (stays ? MARK : '')
    copied = index
  }
  return text.encode(result + after.slice(copied))
}

export function hasMarks(data: Uint8Array): boolean {
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength).includes(MARK)
}

/** The JSON without its marked fields. Any other text stays as it is. */
export function withoutMarked(json: string): string {
  if (!json.includes(MARK)) return json
  try {
    return JSON.stringify(JSON.parse(withPrefixes(json), (name, part) => (name.startsWith(PREFIX) ? undefined : part)))
  } catch {
    // It is no JSON, which its reader reports.
    return json
  }
}

function withPrefixes(json: string): string {
  return json.replace(MARKED_NAME, JSON.stringify(PREFIX).slice(0, -1))
}
