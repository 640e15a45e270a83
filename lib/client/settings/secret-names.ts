/** Checks the option `secrets`, because a misspelt name would hide nothing. */
import { nearest } from '../../platform/nearest.ts'
import { badArguments } from '../values/client-options.ts'
import type { StandardSchema } from '../values/schema.ts'
import { lettersOf, placeVariables } from './environment.ts'
import { isUsed, type MergedSources } from './merged-sources.ts'
import type { Secrets } from './secrets.ts'

/**
 * Returns the names that match no setting now, but may later: a schema may be a union, or take any name.
 * @throws BAD_ARGUMENTS for a name that is close to a setting, or that the defaults of settings without a schema lack
 */
export function checkSecretNames(
  secrets: Secrets,
  { value, given }: { readonly value: unknown; readonly given: MergedSources },
  schema: StandardSchema<unknown>,
): string[] {
  if (!secrets.any) return []
  const paths = given.parts().map(([path]) => path)
  const variables = secrets.unmatched(paths).map(name => ({ name, text: '', parts: name.split('.'), isDerived: false }))
  const prefixes = variables.flatMap(each =>
    each.parts.map((_, at) => ({ ...each, parts: each.parts.slice(0, at + 1) })),
  )
  const placed = placeVariables(prefixes, given, schema)
  const declared = placed.flatMap(({ path, beside }) => beside?.asked.all.map(name => path.with(-1, name)) ?? [])
  const others = [...paths.filter(path => isUsed(value, path)), ...declared].filter(path => !secrets.covers(path))
  const unknown = variables.filter(
    ({ name, parts }) => !isUsed(value, parts) && !declared.some(path => path.join('.') === name),
  )
  for (const { name, parts } of unknown) {
    const meant = meantBy(parts, others, parts.length > 1 && isUsed(value, parts.slice(0, -1)))
    if (meant === undefined && schema['~standard'].vendor !== 'vivarium') continue
    const step = meant === undefined ? 'Correct or remove it' : `Did you mean ${meant}?`
    throw badArguments(`settings: secrets names ${name}, which is no setting. ${step}`)
  }
  return unknown.map(({ name }) => name)
}

/** @param hasParent its section exists, so a setting of that name elsewhere is another one */
function meantBy(
  parts: readonly string[],
  paths: readonly (readonly string[])[],
  hasParent: boolean,
): string | undefined {
  const all = paths.map(path => lettersOf(path.join('')))
  const close = all.indexOf(nearest(lettersOf(parts.join('')), all) ?? '.')
  return (paths[close] ?? paths.find(path => !hasParent && path.at(-1) === parts.at(-1)))?.join('.')
}
