/**
 * Turns one definition in flagd's format into a flag that flagd's evaluator runs.
 *
 * - Rules are interpreted. The evaluator's default would compile the tree's content with `eval`.
 * - `$ref` is resolved here. The evaluator replaces text, without a limit, and corrupts a rule that contains `$$`.
 * - A definition that can never work is refused here. The evaluator would accept it, and fail at each evaluation.
 */
import { FlagdCore } from '@openfeature/flagd-core'
import { ErrorCode, type Logger } from '@openfeature/server-sdk'
import { deepFreeze, isPlainObject } from '../../client/values/frozen.ts'
import { ZooKeeperError } from '../../model/errors.ts'

/** @throws BAD_OPTIONS for an evaluator that would refuse every flag */
export function checkEvaluator(warn: (message: string) => void): void {
  if (typeof FlagdCore.prototype.getFlagSetMetadata !== 'function')
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      'VivariumProvider cannot use @openfeature/flagd-core 0.x. Install version 4',
    )
  // The third parameter has the option that forbids that.
  if (FlagdCore.length < 3) warn('@openfeature/flagd-core before 1.3 compiles the rules of flags to code. Upgrade it')
}

/** What the flags of one document share. */
export interface Shared {
  readonly evaluators: Readonly<Record<string, unknown>>
  readonly metadata: Readonly<Record<string, unknown>>
}

export interface Flag {
  readonly evaluator: FlagdCore
  /** False if flagd's JSON schema refuses the definition. As in flagd, the flag is used anyway. */
  readonly fitsSchema: boolean
}

const DEPTH_MAX = 64
const VALUES_MAX = 100_000

/** The definition as a flagd document with this flag alone. Throws an error that says what is wrong. */
export function documentOf(key: string, definition: unknown, { evaluators, metadata }: Shared): string {
  if (!isPlainObject(definition)) throw new Error('it must be an object with state, variants and defaultVariant')
  const { variants, defaultVariant, targeting } = definition
  if (!isPlainObject(variants)) throw new Error('variants must be an object')
  const types = new Set(Object.values(variants).map(value => (value === null ? 'null' : typeof value)))
  if (types.size !== 1 || types.has('null'))
    throw new Error('variants must have one value or more, all booleans, numbers, strings or objects')
  if (typeof defaultVariant === 'string' && defaultVariant !== '' && !Object.hasOwn(variants, defaultVariant))
    throw new Error(`variants lacks the defaultVariant ${JSON.stringify(defaultVariant)}`)
  if (!isPlainObject(targeting ?? {})) throw new Error('targeting must be an object')
  const copy = boundedCopier(evaluators)
  const flag = { ...(copy({ ...definition, targeting: undefined }, false) as object), targeting: copy(targeting, true) }
  return JSON.stringify({ flags: { [key]: flag }, metadata: copy(metadata, false) })
}

/** Copies JSON within the limits. In a rule, it replaces each `{ "$ref": NAME }` by that evaluator. */
function boundedCopier(evaluators: Shared['evaluators']): (value: unknown, isRule: boolean) => unknown {
  let values = 0
  const copy = (value: unknown, isRule: boolean, depth = 0): unknown => {
    if (depth > DEPTH_MAX) throw new Error(`it is nested more than ${DEPTH_MAX} deep, or a $ref refers to itself`)
    if (++values > VALUES_MAX) throw new Error(`it has more than ${VALUES_MAX} values, with those of each $ref`)
    if (Array.isArray(value)) return value.map(item => copy(item, isRule, depth + 1))
    if (!isPlainObject(value)) return value
    const { $ref } = value
    if (!isRule || typeof $ref !== 'string')
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copy(part, isRule, depth + 1)]))
    if (!Object.hasOwn(evaluators, $ref)) throw new Error(`$evaluators has no ${JSON.stringify($ref)}`)
    return copy(evaluators[$ref], isRule, depth + 1)
  }
  return copy
}

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {} }

/** Throws an error that says what is wrong. */
export function parseFlag(key: string, document: string): Flag {
  let fitsSchema = true
  // While it parses, the evaluator's only debug message reports the schema.
  const debug = (): void => {
    fitsSchema = false
  }
  const evaluator = new FlagdCore(undefined, { ...silent, debug }, { disableDynamicCodeGeneration: true })
  try {
    evaluator.setConfigurations(document)
  } catch (error) {
    throw (error as Error).cause ?? error
  }
  const flag = evaluator.getFlag(key)!
  if (flag.evaluate({}, silent).errorCode === ErrorCode.PARSE_ERROR)
    throw new Error('targeting has an unknown operator')
  // Every evaluation returns the same objects.
  for (const value of flag.variants.values()) deepFreeze(value)
  return { evaluator, fitsSchema }
}
