/**
 * Validates the merged sources against a schema.
 *
 * - A text from the environment or from a leaf znode has several readings, such as `"3"` and 3. If the schema rejects
 *   one, the next is tried.
 * - Without a schema, every value must have the type of its default.
 */

import type { SchemaIssue } from '../../model/errors.js'
import { type StandardSchema, validate } from '../values/schema.js'
import type { MergedSources } from './given.js'
import { isPlainObject } from './plain-object.js'

export function validateMerged<T>(given: MergedSources, schema: StandardSchema<T>): ReturnType<typeof validate<T>> {
  for (;;) {
    const result = validate(schema, given.object())
    const refused = new Set(result.issues?.map(({ path }) => given.part(path.map(String))))
    let isOther = false
    for (const part of refused) if (part?.nextReading() === true) isOther = true
    if (!isOther) return result
  }
}

/** Derives a schema from the defaults. It drops unknown fields, except inside an empty default object. */
export function schemaLike<T>(defaults: T): StandardSchema<T> {
  const check = (value: unknown): { value: T } | { issues: readonly SchemaIssue[] } => {
    const issues = differences(defaults, value, [])
    return issues.length === 0 ? { value: picked(defaults, value) as T } : { issues }
  }
  return { '~standard': { version: 1, vendor: 'vivarium', validate: check } }
}

function differences(like: unknown, value: unknown, path: readonly string[]): SchemaIssue[] {
  if (like === undefined || like === null) return []
  const [wanted, found] = [kindOf(like), kindOf(value)]
  if (wanted !== found) return [{ path, message: `must be ${wanted}, and is ${found}` }]
  if (!isPlainObject(like)) return []
  const fields = new Map(Object.entries(value as object))
  return Object.entries(like).flatMap(([name, part]) => differences(part, fields.get(name), [...path, name]))
}

/** Keeps only the fields that `like` has. */
function picked(like: unknown, value: unknown): unknown {
  if (!isPlainObject(like) || Object.keys(like).length === 0) return value
  const fields = new Map(Object.entries(value as object))
  return Object.fromEntries(Object.entries(like).map(([name, part]) => [name, picked(part, fields.get(name))]))
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return 'missing'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}
