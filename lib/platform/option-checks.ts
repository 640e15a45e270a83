/**
 * Validates options against a table that has one check per option.
 *
 * - An error reads `NAME must be …` or `NAME is not an option`. It never shows the value, which may be a secret.
 * - One thrown error lists all that is wrong.
 */
import { type ErrorCode, ZooKeeperError } from '../model/errors.ts'

/** Returns what is wrong with a value, such as `must be true or false`, or undefined if it is valid. */
export type Check = (value: unknown) => string | undefined
export type Checks<Options = Record<string, unknown>> = Readonly<Record<keyof Options, Check>>

type Defined<Options> = { [Name in keyof Options]: Exclude<Options[Name], undefined> }

interface Range {
  readonly min: number
  readonly max: number
}

/**
 * The validation errors of `given`. An option that is undefined is valid unless it is `required`. An unknown name is an
 * error whatever its value; pass `defined(given)` to ignore those that are undefined.
 *
 * @example optionErrors(tls, { port: wholeNumber({ min: 0, max: 65_535 }) }, { prefix: 'tls.', required: ['port'] })
 */
export function optionErrors(
  given: object,
  checks: Checks,
  { prefix = '', required = [] }: { readonly prefix?: string; readonly required?: readonly string[] } = {},
): string[] {
  return [...new Set([...Object.keys(given), ...required])].flatMap(name => {
    if (!Object.hasOwn(checks, name)) return `${prefix}${name} is not an option`
    const value = (given as Record<string, unknown>)[name]
    const error = value === undefined && !required.includes(name) ? undefined : checks[name]!(value)
    return error === undefined ? [] : `${prefix}${name} ${error}`
  })
}

/** The defined options of the nested option `name`. If any is invalid, adds to `errors` and returns undefined. */
export function nestedOptions<Options>(
  name: string,
  given: unknown,
  checks: Checks<Options>,
  errors: string[],
  required: readonly string[] = [],
): Defined<Options> | undefined {
  if (!isRecord(given)) return void errors.push(`${name} must be an object`)
  const options = defined(given)
  const found = optionErrors(options, checks, { prefix: `${name}.`, required })
  errors.push(...found)
  return found.length === 0 ? (options as Defined<Options>) : undefined
}

/** Throws one error with all `errors`, if there are any. `caller` is the function that took the options, or ''. */
export function throwIfAny(caller: string, errors: readonly string[], code: ErrorCode = 'BAD_OPTIONS'): void {
  if (errors.length > 0) throw new ZooKeeperError(code, `${caller && `${caller}: `}${errors.join('; ')}`)
}

/** Throws unless `given` is an object whose options pass `checks`. */
export function checkOptions(caller: string, given: unknown, checks: Checks, code?: ErrorCode): void {
  throwIfAny(caller, isObject(given) ? optionErrors(given, checks) : ['options must be an object'], code)
}

/** @example must(value => typeof value === 'string', 'a string') */
export function must(isValid: (value: unknown) => boolean, be: string): Check {
  return value => (isValid(value) ? undefined : `must be ${be}`)
}

/** For an option that is validated elsewhere. */
export const anyValue: Check = () => undefined
export const trueOrFalse = must(value => typeof value === 'boolean', 'true or false')
export const nonEmptyString = must(value => typeof value === 'string' && value !== '', 'a non-empty string')
export const shortLine = must(
  value => typeof value === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(value) && value.length <= 255,
  'a text of 1 to 255 characters, without control characters',
)
export const abortSignal = must(value => value instanceof AbortSignal, 'an AbortSignal')

export function aFunction(of = ''): Check {
  return must(value => typeof value === 'function', `a function${of && ` of ${of}`}`)
}

export function wholeNumber({ min, max }: Range): Check {
  return must(value => isWhole(value, min, max), `a whole number from ${min} to ${max}`)
}

export function numberIn({ min, max }: Range): Check {
  return must(value => typeof value === 'number' && value >= min && value <= max, `a number from ${min} to ${max}`)
}

/** Says `must be 3, 5 or 7`, or `must be 'end' or 'renew'`. */
export function oneOf(values: readonly (string | number)[]): Check {
  const shown = values.map(value => (typeof value === 'string' ? `'${value}'` : value)).join(', ')
  return must(value => values.includes(value as string), shown.replace(/, (?=[^,]*$)/, ' or '))
}

export function methods(...names: readonly string[]): Check {
  return value => {
    const missing = names.filter(name => !isRecord(value) || typeof value[name] !== 'function')
    if (missing.length === 0) return undefined
    return `must have the method${missing.length > 1 ? 's' : ''} ${missing.join(', ')}`
  }
}

/** One check for each entry of a table. @example checksFor({ tickMs: { min: 1, max: 60_000 } }, wholeNumber) */
export function checksFor<Entry>(table: Readonly<Record<string, Entry>>, check: (entry: Entry) => Check): Checks {
  return Object.fromEntries(Object.entries(table).map(([name, entry]) => [name, check(entry)]))
}

/** The checks read own properties only. In this copy, the inherited options (a class's getters, say) are own too. */
export function withInherited<Given>(given: Given, checks: Checks): Given {
  if (!isObject(given)) return given
  return { ...given, ...Object.fromEntries(Object.keys(checks).map(name => [name, Reflect.get(given, name)])) }
}

/** A copy without the options that are undefined. */
export function defined(given: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined))
}

export function isWhole(value: unknown, min: number, max: number): value is number {
  return Number.isInteger(value) && Number(value) >= min && Number(value) <= max
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

/** An object that is not an array. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return isObject(value) && !Array.isArray(value)
}
