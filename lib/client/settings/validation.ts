/**
 * Validates the merged sources of settings.
 *
 * - A text has several readings, such as `"3"` and 3. The first that fits is taken.
 * - A coercion accepts readings that it then gets wrong. A Standard Schema does not list its types, so a value that
 *   only a coercion would accept reveals one.
 */
import type { SchemaIssue } from '../../model/errors.ts'
import { isSameValue } from '../values/frozen.ts'
import { type StandardSchema, validate } from '../values/schema.ts'
import { isUsed, type Leaf, type MergedSources, valueAt } from './merged-sources.ts'
import { isFalseWord } from './readings.ts'

type Part = readonly [path: readonly string[], leaf: Leaf]
type Result<T> = ReturnType<typeof validate<T>>

const NONSENSE = 'neither a boolean nor a number'

export function validateMerged<T>(given: MergedSources, schema: StandardSchema<T>): Result<T> {
  const result = firstThatFits(given, schema)
  if (result.issues !== undefined || schema['~standard'].vendor === 'vivarium') return result
  const parts = given.parts()
  const misread = falseWordsAsTrue(parts, result.value, given, schema)
  for (const [, leaf] of misread) leaf.value = false
  const words = wordsAsNumbers(parts, result.value, given, schema)
  const refused = words.filter(([path]) => !given.giveWay(path))
  if (refused.length > 0)
    return {
      issues: refused.map(([path]) => ({
        path,
        message: 'is a boolean or null, which the schema would turn into 0 or 1',
      })),
    }
  return misread.length + words.length > 0 ? firstThatFits(given, schema) : result
}

function firstThatFits<T>(given: MergedSources, schema: StandardSchema<T>): Result<T> {
  for (;;) {
    const result = validate(schema, given.object())
    // Several issues may be about one value.
    const refused = new Map(result.issues?.map(({ path }) => [idOf(path), path.map(String)]))
    let hasNextReading = false
    for (const path of refused.values()) if (given.nextReading(path)) hasNextReading = true
    if (!hasNextReading) return result
  }
}

/** The texts such as `false` or `off` that the schema takes for true, as it does any text: `z.coerce.boolean()`. */
function falseWordsAsTrue(all: Part[], output: unknown, given: MergedSources, schema: StandardSchema<unknown>): Part[] {
  const words = all.filter(([, { text, value }]) => text !== undefined && value === text && isFalseWord(text))
  // If the schema renames a key, only its whole output shows the effect.
  const groups = [
    { parts: words.filter(([path]) => valueAt(output, path) === true), effect: valueAt },
    { parts: words.filter(([path]) => !isUsed(output, path)), effect: (whole: unknown) => whole },
  ]
  return groups.flatMap(({ parts, effect }) =>
    [NONSENSE, true, false].reduce((left, value) => {
      const trial = tried(left, value, given, schema)
      const isSame = ([path]: Part) => isSameValue(effect(trial.output, path), effect(output, path))
      return trial.parts.filter(part => isSame(part) === (value !== false))
    }, parts),
  )
}

/** The words such as `off` or `null` of which the schema makes 0 or 1, as it does of an object: `z.coerce.number()`. */
function wordsAsNumbers(all: Part[], output: unknown, given: MergedSources, schema: StandardSchema<unknown>): Part[] {
  const words = all.filter(([path, { origin, value }]) => {
    const isWord = origin.from !== 'default' && (typeof value === 'boolean' || value === null)
    return isWord && numberIn(valueAt(output, path)) === Number(value)
  })
  const trial = tried(words, Object(0), given, schema)
  const coerced = trial.parts.filter(([path]) => numberIn(valueAt(trial.output, path)) === 0)
  // A fallback of 0 takes any value, and is meant to.
  const zeros = coerced.filter(([, { value }]) => value !== true)
  const withFallback = new Set(tried(zeros, NONSENSE, given, schema).parts)
  return coerced.filter(part => !withFallback.has(part))
}

function numberIn(value: unknown): number | undefined {
  return typeof value === 'number' || typeof value === 'bigint' || value instanceof Date ? Number(value) : undefined
}

/** Validates with `value` in place of each part. Returns the parts that accept it, and the output. */
function tried(
  parts: Part[],
  value: unknown,
  given: MergedSources,
  schema: StandardSchema<unknown>,
): { parts: Part[]; output?: unknown } {
  if (parts.length === 0) return { parts }
  const own = parts.map(([, leaf]) => leaf.value)
  for (const [, leaf] of parts) leaf.value = value
  const input = given.object()
  for (const [at, [, leaf]] of parts.entries()) leaf.value = own[at]
  let result: Result<unknown>
  try {
    result = validate(schema, input)
  } catch {
    // The application's code may not expect a value of this type.
    return { parts: [] }
  }
  if (result.issues === undefined) return { parts, output: result.value }
  const refused = new Set(result.issues.map(({ path }) => idOf(path)))
  const others = parts.filter(([path]) => !refused.has(idOf(path)))
  return tried(others.length < parts.length ? others : [], value, given, schema)
}

function idOf(path: SchemaIssue['path']): string {
  return JSON.stringify(path.map(String))
}
