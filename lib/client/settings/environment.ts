/**
 * Reads settings from environment variables.
 *
 * - Names are listed one by one, or derived: with the prefix GATEWAY, `GATEWAY_TLS__PORT` is `tls.port`.
 * - A derived name takes the spelling that the schema, the defaults or the tree have, such as `baseURL` or `base_url`.
 *   Without one it is in camel case.
 * - A variable without a value counts as missing.
 */
import { badArguments } from '../values/client-options.ts'
import { isPlainObject } from '../values/frozen.ts'
import { type StandardSchema, validate } from '../values/schema.ts'
import { DEPTH_MAX, fieldOf, type MergedSources } from './merged-sources.ts'

export type Variables = Readonly<Record<string, string | undefined>>

/** The option `env`: a prefix, or a table of names. */
export type EnvOption = string | Readonly<Record<string, string>>

export interface Variable {
  readonly name: string
  readonly text: string
  /** The names of its setting, or the parts of its own name that they are derived from. */
  readonly parts: readonly string[]
  readonly isDerived: boolean
}

export function checkEnvironment(env: unknown): void {
  const isPrefix = typeof env === 'string' && /^\w+$/.test(env)
  const isTable =
    typeof env === 'object' && env !== null && Object.values(env).every(name => typeof name === 'string' && name !== '')
  if (env !== undefined && !isPrefix && !isTable)
    throw badArguments("settings: env must be a prefix, as 'GATEWAY', or a table: { retries: 'GATEWAY_RETRIES' }")
}

/** The variables that `env` selects and that have a value. A later one overrides an earlier one. */
export function variablesOf(env: EnvOption, variables: Variables): Variable[] {
  const values = new Map(Object.entries(variables))
  const isDerived = typeof env === 'string'
  const named = isDerived
    ? withPrefix(
        env.endsWith('_') ? env : `${env}_`,
        [...values.keys()].filter(name => !isServiceLink(name, values)),
      )
    : Object.entries(env).map(([setting, name]) => ({ name, parts: setting.split('.') }))
  return named
    .map(({ name, parts }) => ({ name, text: values.get(name) ?? '', parts, isDerived }))
    .filter(({ text }) => text !== '')
    .sort((a, b) => a.parts.length - b.parts.length)
}

/** Kubernetes gives each container `GATEWAY_PORT=tcp://10.0.0.7:80` if a Service is named `gateway`. */
function isServiceLink(name: string, values: ReadonlyMap<string, string | undefined>): boolean {
  const hasService = name.endsWith('_PORT') && values.has(name.replace(/PORT$/, 'SERVICE_HOST'))
  return hasService && /^(?:tcp|udp|sctp):\/\//.test(values.get(name) ?? '')
}

function withPrefix(prefix: string, names: readonly string[]): { name: string; parts: string[] }[] {
  // Sorted, because the order of an environment is not defined.
  const own = names.filter(name => name.startsWith(prefix) && name.length > prefix.length).sort()
  return own.map(name => ({ name, parts: name.slice(prefix.length).split('__') }))
}

/** Merges the variables into `given`. Returns them with their settings. */
export function putEnvironment(
  given: MergedSources,
  variables: readonly Variable[],
  schema: StandardSchema<unknown>,
): PlacedVariable[] {
  const placed = placeVariables(variables, given, schema)
  for (const { name, text, path } of placed) given.put(path, text, { from: 'environment', at: name }, text)
  return placed
}

interface PlacedVariable extends Variable {
  /** The names of its setting. */
  readonly path: string[]
  /** The schema looks this setting up. */
  isAsked: boolean
  /** The schema, the defaults or the tree have this setting. */
  isKnown: boolean
  /** The names that they have beside it. */
  beside: Names | undefined
}

export function placeVariables(
  variables: readonly Variable[],
  given: MergedSources,
  schema: StandardSchema<unknown>,
): PlacedVariable[] {
  const placed = variables.map(
    (variable): PlacedVariable => ({ ...variable, path: [], isAsked: false, isKnown: false, beside: undefined }),
  )
  // One level at a time, because the names of a level depend on the spelling above it.
  for (let depth = 0, open = placed; open.length > 0; depth++) {
    const paths = open.map(({ path }) => path)
    const names = depth < DEPTH_MAX ? namesAt(paths, given, schema) : []
    for (const [index, variable] of open.entries()) {
      const part = variable.parts[depth]!
      const { asked, present } = names[index] ?? {}
      const name = variable.isDerived ? (asked?.find(part) ?? present?.find(part) ?? camelCase(part)) : part
      variable.path.push(name)
      variable.beside = names[index]
      variable.isAsked = asked?.has(name) === true
      variable.isKnown = variable.isAsked || present?.has(name) === true
    }
    open = open.filter(({ parts }) => parts.length > depth + 1)
  }
  return placed
}

interface Names {
  /** The names that the schema looks up in an object. */
  readonly asked: Spellings
  /** The names that the defaults and the tree have in it. */
  readonly present: Spellings
}

/**
 * The names in the object at each path. A Standard Schema does not list its fields, so it validates a copy of the
 * sources in which proxies record each look-up.
 */
function namesAt(
  paths: readonly (readonly string[])[],
  given: MergedSources,
  schema: StandardSchema<unknown>,
): Names[] {
  const holder = { top: given.object() }
  const recorded = new Map<unknown, Names>()
  const found = paths.map(path => {
    let [parent, name]: [object, string] = [holder, 'top']
    for (const next of path) [parent, name] = [objectIn(parent, name), next]
    const known = recorded.get(fieldOf(parent, name))
    if (known !== undefined) return known
    const fields = objectIn(parent, name)
    const names = { asked: new Spellings([]), present: new Spellings(Object.keys(fields)) }
    recorded.set(
      setField(
        parent,
        name,
        recording(fields, name => names.asked.add(name)),
      ),
      names,
    )
    return names
  })
  try {
    validate(schema, holder.top)
  } catch {
    // The validation of the real sources reports a schema that throws.
  }
  return found
}

/** The object in a field. Any other value is replaced by an empty object. */
function objectIn(parent: object, name: string): object {
  const value = fieldOf(parent, name)
  return isPlainObject(value) ? value : setField(parent, name, {})
}

/** Unlike an assignment, it is safe for `__proto__`. */
function setField(parent: object, name: string, value: object): object {
  Object.defineProperty(parent, name, { value, enumerable: true, configurable: true, writable: true })
  return value
}

/** A proxy that reports each name that is looked up in `fields`. */
export function recording(fields: object, onAsked: (name: string) => void): object {
  const recorded =
    <Result>(trap: (target: object, name: string | symbol) => Result) =>
    (target: object, name: string | symbol): Result => {
      if (typeof name === 'string') onAsked(name)
      return trap(target, name)
    }
  const { get, has, getOwnPropertyDescriptor } = Reflect
  return new Proxy(fields, {
    get: recorded(get),
    has: recorded(has),
    getOwnPropertyDescriptor: recorded(getOwnPropertyDescriptor),
  })
}

/** A set of names that finds one by the way in which a variable spells it. */
class Spellings {
  readonly #names = new Set<string>()
  readonly #byLetters = new Map<string, string>()

  constructor(names: readonly string[]) {
    for (const name of names) this.add(name)
  }

  add(name: string): void {
    this.#names.add(name)
    this.#byLetters.getOrInsert(lettersOf(name), name)
  }

  get all(): string[] {
    return [...this.#names]
  }

  has(name: string): boolean {
    return this.#names.has(name)
  }

  /** @example new Spellings(['baseURL']).find('BASE_URL') // 'baseURL' */
  find(part: string): string | undefined {
    const closest = [camelCase(part), part.toLowerCase(), part].find(name => this.#names.has(name))
    return closest ?? this.#byLetters.get(lettersOf(part))
  }
}

/** @example lettersOf('BASE_URL') === lettersOf('baseUrl') */
export function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[^\p{Letter}\p{Number}]/gu, '')
}

function camelCase(words: string): string {
  const [first = '', ...others] = words.toLowerCase().split('_')
  return first + others.map(word => word.slice(0, 1).toUpperCase() + word.slice(1)).join('')
}
