/**
 * The types in which `vivarium settings set` stores the texts that an operator has typed.
 *
 * A Standard Schema does not list its types, and one with a coercion or a fallback accepts any text. So the schema
 * validates the readings of a text, and its results decide.
 */
import type { KeyType, TypedText } from '../../model/messages/consumers.ts'
import { isPlainObject, isSameValue } from '../values/frozen.ts'
import type { StandardSchema } from '../values/schema.ts'
import { NONSENSE } from './declared-keys.ts'
import { placeVariables } from './environment.ts'
import { isUsed, type MergedSources, valueAt } from './merged-sources.ts'
import { bareBoolean, readingsOf, typeNameOf } from './readings.ts'
import { validateMerged } from './validation.ts'

interface Context {
  readonly schema: StandardSchema<unknown>
  /** The settings that are in use. */
  readonly settings: unknown
  /** Merges the present sources anew. */
  readonly merge: () => MergedSources
  /** The defaults, if they stand for a schema. */
  readonly defaults: MergedSources | undefined
}

/** What the schema makes of a value for one key. */
type Trial = (value: unknown) => unknown

const REFUSED = Symbol('refused')

/** Leaves out the keys that the schema does not use. Throws what the schema throws. */
export function typesOf(texts: readonly TypedText[], { schema, settings, merge, defaults }: Context): KeyType[] {
  /** @param isStored whether a value counts as stored JSON. Otherwise it is read as a variable with its text is. */
  const validated = (values: readonly unknown[], isStored: (at: number) => boolean) => {
    const given = merge()
    for (const [at, { field, text }] of texts.entries())
      given.put(field, values[at], { from: 'environment' }, isStored(at) ? undefined : text)
    const result = validateMerged(given, schema)
    return { given, input: given.object(), output: result.issues === undefined ? result.value : REFUSED }
  }
  const present = merge().object()
  const firstReadings = texts.map(each => (defaults ? untypedReading(each, present, defaults) : each.text))
  const asVariables = validated(firstReadings, () => false)
  const preferred = texts.map(({ field, text }) =>
    preferredReadings(text, valueAt(settings, field), valueAt(asVariables.output, field)),
  )
  // A fallback of the whole object hides the effect of one key, unless the other keys fit.
  const values = preferred.map((readings, at) => (readings.length > 0 ? readings[0] : firstReadings[at]))
  const trialOf =
    (at: number): Trial =>
    value => {
      try {
        const { output } = validated(values.with(at, value), index => index === at)
        // A schema may rename the key, or refuse all.
        return isUsed(output, texts[at]!.field) && output !== REFUSED ? valueAt(output, texts[at]!.field) : output
      } catch {
        // The application's code may not expect a value of this type.
        return REFUSED
      }
    }
  for (const [at, { field, text }] of texts.entries()) {
    const asVariable = valueAt(asVariables.input, field)
    const isSettled = isSameValue(values[at], asVariable) && isSameValue(valueAt(asVariables.output, field), asVariable)
    if (!isSettled) values[at] = chooseReading(text, asVariable, preferred[at]!, trialOf(at))
  }
  const after = validated(values, () => true).output
  const allText = texts.map(({ text }) => text)
  const afterText = validated(allText, () => true).output
  const variables = texts.map(({ key, field, text }) => ({ name: key, text, parts: field, isDerived: false }))
  const placed = placeVariables(variables, asVariables.given, schema)
  return texts.flatMap(({ key, field, text }, at) => {
    if (!placed[at]!.isAsked && (asVariables.output === REFUSED || !isUsed(asVariables.output, field))) return []
    const [made, madeOfText] = [valueAt(after, field), valueAt(afterText, field)]
    const isSimple = typeof made === 'boolean' || typeof made === 'number'
    const misreadsText = isSimple && typeof madeOfText === typeof made && madeOfText !== made
    const usual = usualType(text, values[at], valueAt(settings, field), made, trialOf(at))
    return { key, type: typeNameOf(values[at]), usual, ...(misreadsText && { misreadsText }) }
  })
}

/** Where the defaults give no type: `null` is null for a default of null, and a new key is like those beside it. */
function untypedReading({ field, text }: TypedText, present: unknown, defaults: MergedSources): unknown {
  if (text === 'null' && defaults.part(field)?.value === null) return null
  const parent = valueAt(present, field.slice(0, -1))
  if (!isPlainObject(parent) || Object.hasOwn(parent, field.at(-1)!) || defaults.part(field)) return text
  const types = new Set(Object.values(parent).map(typeNameOf))
  return readingsOf(text).find(each => types.has(typeNameOf(each))) ?? text
}

/**
 * A bare boolean, then the reading with the type of the setting, then null for a setting that is no text.
 *
 * @param made what the schema makes of the text. It gives the type of a setting without a value.
 */
function preferredReadings(text: string, now: unknown, made: unknown): unknown[] {
  const alike = [text, ...readingsOf(text)].find(each => typeNameOf(each) === typeNameOf(now ?? made))
  const isNull = text === 'null' && now !== undefined && typeof now !== 'string'
  return [bareBoolean(text), isNull ? null : alike].filter(each => each !== undefined)
}

function chooseReading(text: string, asVariable: unknown, preferred: readonly unknown[], trial: Trial): unknown {
  const kept = preferred.find(reading => isSameValue(trial(reading), reading))
  if (kept !== undefined) return kept
  const others = [...preferred, ...readingsOf(text)].filter(reading => reading !== text)
  if (asVariable !== text || others.length === 0) return asVariable
  // If the schema makes no more of the text than of nonsense, take a reading that it tells apart, even by a refusal.
  const fallback = trial(NONSENSE)
  if (fallback === REFUSED || !isSameValue(trial(text), fallback)) return text
  const understood = others.find(reading => !isSameValue(trial(reading), fallback))
  return understood === undefined ? text : understood
}

/** The type that the setting loses, or to which the schema coerces a text that has no such reading. */
function usualType(text: string, stored: unknown, now: unknown, made: unknown, trial: Trial): string | undefined {
  if (made === undefined || made === null) return undefined
  const usual = now ?? made
  if (stored !== null && typeNameOf(usual) !== typeNameOf(made)) return typeNameOf(usual)
  // `[]` is stored as a list if the schema refuses the text, and a coercion makes 0 of that.
  if (isSameValue(stored, []) && made === 0 && trial(0) === 0) return 'number'
  const isSimple = typeof made === 'boolean' || typeof made === 'number'
  const isCoerced = isSimple && stored === text && !readingsOf(text).includes(made)
  // A schema that takes only text, such as a duration, is meant to convert it.
  return isCoerced && trial(usual) === usual ? typeof made : undefined
}
