/**
 * Reads settings from environment variables.
 *
 * - Names are listed one by one, or derived: with the prefix GATEWAY, `GATEWAY_MAX_RETRIES` is `maxRetries`, and
 *   `GATEWAY_TLS__PORT` is `tls.port`.
 * - A variable without a value counts as missing.
 * - A value is text. If the schema rejects the text, it is tried as JSON and as a boolean.
 */
import { badArguments } from '../values/client-options.js'
import type { MergedSources } from './merged-sources.js'

export type Variables = Readonly<Record<string, string | undefined>>

const BOOLEANS = new Map([
  ...['true', '1', 'yes', 'on'].map(word => [word, true] as const),
  ...['false', '0', 'no', 'off'].map(word => [word, false] as const),
])

export function putEnvironment(
  given: MergedSources,
  env: string | Readonly<Record<string, string>>,
  variables: Variables,
): void {
  const values = new Map(Object.entries(variables))
  const named =
    typeof env === 'string'
      ? derived(env, [...values.keys()])
      : Object.entries(env).map(([setting, name]) => [setting.split('.'), name] as const)
  for (const [path, name] of named) {
    const text = values.get(name)
    if (text !== undefined && text !== '') given.put(path, text, { from: 'environment', at: name }, alternatives(text))
  }
}

export function checkEnvironment(env: unknown): void {
  const isPrefix = typeof env === 'string' && /^\w+$/.test(env)
  const isTable =
    typeof env === 'object' && env !== null && Object.values(env).every(name => typeof name === 'string' && name !== '')
  if (env !== undefined && !isPrefix && !isTable)
    throw badArguments("settings: env must be a prefix, as 'GATEWAY', or a table: { retries: 'GATEWAY_RETRIES' }")
}

function derived(env: string, names: readonly string[]): (readonly [readonly string[], string])[] {
  const prefix = env.endsWith('_') ? env : `${env}_`
  // Sorted, because the order of an environment is not defined.
  const own = names.filter(name => name.startsWith(prefix) && name.length > prefix.length).sort()
  return own.map(name => [name.slice(prefix.length).split('__').map(camelCase), name])
}

function camelCase(words: string): string {
  const [first = '', ...others] = words.toLowerCase().split('_')
  return first + others.map(word => word.slice(0, 1).toUpperCase() + word.slice(1)).join('')
}

/** The alternative readings of a text. The first is repeated last, so that the error refers to it if none fits. */
function alternatives(text: string): unknown[] {
  const json = asJson(text)
  const flag = BOOLEANS.get(text.toLowerCase())
  const readings = json === undefined ? [] : [json]
  return flag === undefined ? readings : [...readings, flag, json ?? text]
}

/** Parses a text as a JSON number, boolean, array or object. */
function asJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'string' ? undefined : value
  } catch {
    return undefined
  }
}
