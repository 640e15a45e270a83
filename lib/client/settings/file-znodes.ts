/**
 * The znodes that `syncFolder` has made of `.env` and YAML files.
 *
 * - A name of an `.env` file sets what a variable of that name would, with or without the prefix of `env`. In a file
 *   below the settings' own znode, it has no prefix, and sets a part of that file's setting.
 * - A name that spells its setting exactly wins over that. A name that matches no setting stays as it is.
 */
import type { StandardSchema } from '../values/schema.ts'
import { type EnvOption, placeVariables, type Variable, variablesOf } from './environment.ts'
import type { MergedSources, Origin } from './merged-sources.ts'

export interface Naming {
  readonly schema: StandardSchema<unknown>
  readonly env: EnvOption
}

export function isYamlFile(path: string): boolean {
  return /\.ya?ml$/i.test(path)
}

export function isEnvFile(path: string): boolean {
  return /\.env$|\/\.env\.[\w.-]+$/i.test(path) && !/\.(?:json|ya?ml|toml)$/i.test(path)
}

/** @param at the setting that the file is */
export function putEnvFile(
  given: MergedSources,
  at: readonly string[],
  file: Readonly<Record<string, unknown>>,
  origin: Origin,
  { schema, env }: Naming,
): void {
  const texts = Object.entries(file).filter((entry): entry is [string, string] => typeof entry[1] === 'string')
  // `variablesOf` would leave out a name without a value.
  const selected = new Map(
    variablesOf(at.length === 0 ? env : {}, Object.fromEntries(texts.map(([name]) => [name, name]))).map(byName),
  )
  const placed = (variableOf: (name: string) => Pick<Variable, 'parts' | 'isDerived'>) =>
    placeVariables(
      texts.map(([name, text]) => ({ name, text, ...variableOf(name) })),
      given,
      schema,
    )
  const derived = (name: string) => {
    const { parts, isDerived } = selected.get(name) ?? { parts: [...at, ...name.split('__')], isDerived: true }
    return { parts, isDerived }
  }
  const exact = placed(name => ({ parts: [...at, name], isDerived: false }))
  const first = placed(name => ({ ...derived(name), parts: derived(name).parts.slice(0, at.length + 1) }))
  const renamed = placed(derived).filter(
    ({ name }, index) => !exact[index]!.isKnown && (selected.has(name) || first[index]!.isKnown),
  )
  for (const { name, text, path } of renamed.sort((a, b) => a.path.length - b.path.length))
    if (text !== '') given.put(path, text, { ...origin, key: name }, text)
  const names = new Set(renamed.map(({ name }) => name))
  given.put(at, Object.fromEntries(Object.entries(file).filter(([name]) => !names.has(name))), origin)
}

const byName = (variable: Variable) => [variable.name, variable] as const
