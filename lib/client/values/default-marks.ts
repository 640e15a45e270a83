/**
 * Tells the defaults that a write has stored from the values that a program has chosen. Settings skip the former, which
 * would hide their own `defaults`. The mark is white space before the name of a field, which other readers ignore.
 */
import { isSame, partOf } from './differences.js'
import { isPlainObject } from './frozen.js'
import type { Path } from './merge.js'

const MARK = '\t \t'
const MARKED_NAME = /(?<=[{,])\t \t"/g
/** Stands for the mark in a parsed name. */
const PREFIX = '\0default '

/** Marks the fields at these paths. Settings take a list as a whole, so the fields of its items get no mark. */
export function withMarks(value: unknown, paths: readonly Path[], depth = 0): string {
  if (paths.length === 0 || !isPlainObject(value)) return JSON.stringify(value)
  const byName = new Map<unknown, Path[]>()
  for (const path of paths) if (byName.get(path[depth])?.push(path) === undefined) byName.set(path[depth], [path])
  const fields = Object.keys(value).map(name => {
    const below = byName.get(name) ?? []
    const isMarked = below.some(path => path.length === depth + 1)
    return `${isMarked ? MARK : ''}${JSON.stringify(name)}:${withMarks(value[name], isMarked ? [] : below, depth + 1)}`
  })
  return `{${fields}}`
}

/** The paths of the marked fields of `text` that still have their value in `next`. */
export function keptMarks(text: string, next: () => unknown): Path[] {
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
  if (text.includes(MARK)) visit(JSON.parse(withPrefixes(text)), next(), [])
  return paths
}

/** The JSON without its marked fields. Any other text stays as it is. */
export function withoutMarked(text: string): string {
  if (!text.includes(MARK)) return text
  try {
    return JSON.stringify(JSON.parse(withPrefixes(text), (name, part) => (name.startsWith(PREFIX) ? undefined : part)))
  } catch {
    // It is no JSON, which its reader reports.
    return text
  }
}

function withPrefixes(text: string): string {
  return text.replace(MARKED_NAME, JSON.stringify(PREFIX).slice(0, -1))
}
