/**
 * Makes the given parts fit a schema, or says why they do not.
 *
 * - A text of the environment or of a small znode can be read in several ways, such as `"3"` and 3. The schema
 *   decides: if it refuses one, it gets the next.
 * - Without a schema, every value must be of the kind that its default has.
 */

import type { SchemaIssue } from '../../model/errors.js'
import { type StandardSchema, validate } from '../values/schema.js'
import type { Given } from './given.js'
import { isPlainObject } from './plain-object.js'

export function fitTogether<T>(given: Given, schema: StandardSchema<T>): ReturnType<typeof validate<T>> {
  for (;;) {
    const result = validate(schema, given.object())
    const refused = new Set(result.issues?.map(({ path }) => given.part(path.map(String))))
    let isOther = false
    for (const part of refused) if (part?.readOtherwise() === true) isOther = true
    if (!isOther) return result
  }
}

/** The schema of objects like this one. It leaves out other fields. An object without fields may have any. */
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

/** The fields that `like` has too. */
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
