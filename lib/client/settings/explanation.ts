/** Reports the source of each setting's value. */
import type { MergedSources, Origin } from './given.js'
import { isPlainObject } from './plain-object.js'
import { HIDDEN, type Secrets } from './secrets.js'

export interface Explanation {
  /** The setting, such as `tls.port`. */
  readonly name: string
  /** `[secret]` for a secret. If there are any secrets, also for each unused setting. */
  readonly value: unknown
  /** `schema`: a default of the schema itself. */
  readonly from: Origin['from'] | 'schema'
  /** The path of the znode, or the name of the variable. */
  readonly at?: string
  /** When the znode was last set. Values from other sources are fixed since the start of the process. */
  readonly since?: Date
  /** The schema has dropped the setting. Its name may be misspelt. */
  readonly unused?: true
}

/** One row for each value, and one for each setting that the schema has dropped, sorted by name. */
export function explain(value: unknown, given: MergedSources, secrets: Secrets): Explanation[] {
  const values = valuesOf(value, [])
  const parts = given.parts()
  const row = (path: readonly string[], value: unknown, origin: Origin | undefined): Explanation => ({
    name: path.join('.'),
    value: secrets.has(path) ? HIDDEN : value,
    from: origin?.from ?? 'schema',
    ...(origin?.at === undefined ? {} : { at: origin.at }),
    ...(origin?.sinceMs === undefined ? {} : { since: new Date(origin.sinceMs) }),
  })
  const used = values.map(([path, value]) => row(path, value, parts.find(([of]) => sharePrefix(of, path))?.[1].origin))
  const unused = parts
    .filter(([of]) => !values.some(([path]) => sharePrefix(of, path)))
    // It may be a secret under a misspelt name.
    .map(
      ([path, { value, origin }]): Explanation => ({
        ...row(path, secrets.any ? HIDDEN : value, origin),
        unused: true,
      }),
    )
  return [...used, ...unused].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** All leaf values, each with its path. */
function valuesOf(value: unknown, path: readonly string[]): (readonly [readonly string[], unknown])[] {
  const fields = isPlainObject(value) ? Object.entries(value) : []
  if (fields.length === 0) return path.length === 0 ? [] : [[path, value]]
  return fields.flatMap(([name, part]) => valuesOf(part, [...path, name]))
}

/** Whether one path is a prefix of the other. */
function sharePrefix(a: readonly string[], b: readonly string[]): boolean {
  const length = Math.min(a.length, b.length)
  return a.slice(0, length).every((name, index) => name === b[index])
}
