/**
 * What a text of the tree or the environment can mean: itself, JSON, a boolean or a bigint.
 * A number that JavaScript would change stays text, also within an array or object.
 */
import { fidelityOf } from '../../model/exact-number.ts'

const BOOLEANS = new Map([
  ...['true', '1', 'yes', 'on'].map(word => [word, true] as const),
  ...['false', '0', 'no', 'off'].map(word => [word, false] as const),
])
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/

/** The readings in the order to try. The last repeats the likeliest, so that the error refers to it if none fits. */
export function readingsOf(text: string): unknown[] {
  const word = text.trim()
  const json = jsonReading(text)
  const likeliest = json === undefined || typeof json === 'string' ? text : json
  const whole = /^-?(?:0|[1-9]\d*)$/.test(word) ? BigInt(word) : undefined
  const others = [BOOLEANS.get(word.toLowerCase()), whole].filter(reading => reading !== undefined)
  return likeliest === text && others.length === 0 ? [] : [text, likeliest, ...others, likeliest]
}

/**
 * The reading of the same type as the value that the text replaces, or else the text.
 *
 * @example readingLike(true, 'off') // false
 */
export function readingLike(before: unknown, text: string): unknown {
  if (before === undefined || before === null || typeof before === 'string') return text
  const isAlike = (reading: unknown): boolean =>
    reading !== null && typeof reading === typeof before && Array.isArray(reading) === Array.isArray(before)
  return readingsOf(text).find(isAlike) ?? text
}

/** Undefined unless the text is `true` or `false`. Where nothing declares a type, only these words are no text. */
export function bareBoolean(text: string): boolean | undefined {
  return text === 'true' || text === 'false' ? text === 'true' : undefined
}

export function isFalseWord(text: string): boolean {
  return BOOLEANS.get(text.trim().toLowerCase()) === false
}

/** As `typeof`, with `null` and `list`. */
export function typeNameOf(value: unknown): string {
  if (value === null) return 'null'
  return Array.isArray(value) ? 'list' : typeof value
}

/** Undefined if the text is not JSON. */
export function jsonReading(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text)
    return /[\d.]{16}|\d[eE]/.test(text) ? JSON.parse(withChangedNumbersQuoted(text)) : value
  } catch {
    return undefined
  }
}

export function isChangedNumber(text: string): boolean {
  return NUMBER.test(text) && fidelityOf(text) === 'changed'
}

function withChangedNumbersQuoted(json: string): string {
  let isInString = false
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, token => {
    if (token === '"') isInString = !isInString
    return !isInString && isChangedNumber(token) ? `"${token}"` : token
  })
}
