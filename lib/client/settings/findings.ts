/** Which values of the tree have no effect on settings, for the operator who changes them. No finding has a value. */
import type { SchemaIssue } from '../../model/errors.ts'
import { stringifyWith } from '../../model/json-form.ts'
import type { Finding } from '../../model/messages/consumers.ts'
import { isSameValue } from '../values/frozen.ts'
import type { StandardSchema } from '../values/schema.ts'
import { unreadKeys } from './declared-keys.ts'
import { placeVariables } from './environment.ts'
import { isAlike } from './list-items.ts'
import { isUsed, type MergedSources, type Origin } from './merged-sources.ts'
import { isChangedNumber } from './readings.ts'
import { type Secrets, textsOf } from './secrets.ts'
import type { Drop } from './section-defaults.ts'

interface Context {
  /** The znode of the settings. */
  readonly path: string
  readonly schema: StandardSchema<unknown>
  readonly secrets: Secrets
}

const MESSAGE_LENGTH_MAX = 200
/** A message that has this many consecutive characters of a value quotes it. */
const QUOTE_LENGTH = 4
const DROPS_SHOWN = 10

/**
 * A validator may quote any part of a value, and a secret may be undeclared. So a message is left out if it quotes the
 * refused value, a secret or a variable.
 */
export function refusals(
  issues: readonly SchemaIssue[],
  given: MergedSources,
  { schema, secrets }: Context,
): Finding[] {
  const parts = given.parts()
  return issues.map(({ path, message }) => {
    const why = message.slice(0, MESSAGE_LENGTH_MAX)
    const isQuoted = ([names, { value, origin }]: (typeof parts)[number]): boolean => {
      const isRefused = path.every((name, index) => index >= names.length || names[index] === String(name))
      const isPrivate = isRefused || secrets.has(names) || origin.from === 'environment'
      return textsOf(value).some(text => (isPrivate ? sharesText(why, text) : hasText(why, text)))
    }
    const isSafe = schema['~standard'].vendor === 'vivarium' || !(secrets.has(path) || parts.some(isQuoted))
    const isInexact = !secrets.has(path) && isChangedNumber(given.part(path.map(String))?.text ?? '')
    const cause = isInexact ? 'JavaScript cannot hold this number exactly, so it stays text; ' : ''
    return {
      kind: 'refused',
      name: secrets.shown(path).join('.'),
      why: cause + (isSafe ? why : 'does not fit the schema'),
    }
  })
}

/** The znodes that cannot be decoded. Each message has the path, which may name a key inside a secret. */
export function refusedZnodes(issues: readonly SchemaIssue[], secrets: Secrets): Finding[] {
  return issues.map(({ path, message }) => {
    const shown = secrets.shown(path)
    const why = shown.length < path.length ? 'a znode below it cannot be decoded' : message
    return { kind: 'refused', name: shown.join('.'), why }
  })
}

/** The defaults that a variable drops. Each message is vivarium's own, and has no value. */
export function lostDefaults(issues: readonly SchemaIssue[], secrets: Secrets): Finding[] {
  return issues.map(({ path, message }) => ({ kind: 'refused', name: secrets.shown(path).join('.'), why: message }))
}

function sharesText(message: string, text: string): boolean {
  const [lower, value] = [message.toLowerCase(), text.toLowerCase()]
  for (let at = 0; at + QUOTE_LENGTH <= lower.length; at++)
    if (value.includes(lower.slice(at, at + QUOTE_LENGTH))) return true
  return false
}

function hasText(message: string, text: string): boolean {
  return text.length >= QUOTE_LENGTH && message.includes(text)
}

/** The values of znodes that a variable or a deeper znode replaces with another value. */
export function overrides(given: MergedSources, context: Context): Finding[] {
  return given.replaced().flatMap(({ path, value, origin, by }) => {
    const isSame = textOf(given.part(path)?.value) === textOf(value)
    return isSame ? [] : { kind: 'overridden', ...located(path, origin, context), why: by?.at }
  })
}

function textOf(value: unknown): string {
  if (typeof value !== 'object') return String(value)
  return stringifyWith(value, part => (typeof part === 'bigint' ? String(part) : part))
}

/** The refusals of a change that would take the schema's defaults from other keys. */
export function refusedDrops(drops: readonly Drop[], { secrets }: Context): Finding[] {
  return drops.map(({ section, keys }) => {
    const name = secrets.shown(section).join('.')
    // The output may have the keys of a secret under another name.
    const all = secrets.covers(section) ? [name] : [...new Set(keys.map(key => secrets.shown(key).join('.')))]
    const shown = all.slice(0, DROPS_SHOWN)
    const more = all.length > shown.length ? ` and ${all.length - shown.length} more` : ''
    const why = `a part of it would drop the schema's default of ${shown.join(', ')}${more}`
    return { kind: 'refused', name, why, drops: more ? [...shown, name] : shown }
  })
}

/**
 * The keys of znodes that set nothing. A schema that renames a key has looked it up, so that key counts as used.
 *
 * @param inUse the state before. The trials for a key that has had an effect there are not repeated.
 */
export function unusedKeys(
  settings: unknown,
  given: MergedSources,
  context: Context,
  inUse?: { readonly given: MergedSources; readonly unused: readonly Finding[] },
): Finding[] {
  const { schema, secrets } = context
  const stored = given.parts().filter(([, { origin }]) => origin.from === 'znode')
  const dropped = stored.filter(([path]) => !isUsed(settings, path))
  const keys = dropped.map(([parts]) => ({ name: '', text: '', parts, isDerived: false }))
  const placed = placeVariables(keys, given, schema)
  const unused = new Set(dropped.filter((_, index) => !placed[index]!.isAsked).map(([path]) => path))
  if (schema['~standard'].vendor !== 'vivarium') {
    const before = new Set(inUse?.unused.map(({ name }) => name))
    const wasRead = (path: readonly string[]) =>
      inUse?.given.part(path)?.origin.from === 'znode' && !before.has(secrets.shown(path).join('.'))
    const open = stored.map(([path]) => path).filter(path => !unused.has(path) && !wasRead(path))
    if (open.length > 0) for (const path of unreadKeys(schema, given.object(), settings, open)) unused.add(path)
  }
  return stored
    .filter(([path]) => unused.has(path))
    .map(([path, { origin }]) => {
      const finding = { kind: 'unused', ...located(path, origin, context) } as const
      const names = path.flatMap(name => name.split('.'))
      const isMeantNested = names.length > path.length && isUsed(settings, names)
      return isMeantNested ? { ...finding, why: 'a dot is part of that name. Write nested objects instead' } : finding
    })
}

/**
 * The lists that a change of the tree gives items unlike those of their defaults. A list that is in use may stay, so
 * that stored data always open.
 */
export function mistypedLists(defaults: MergedSources, given: MergedSources, inUse: MergedSources): SchemaIssue[] {
  return defaults.parts().flatMap(([path, { value }]) => {
    const part = given.part(path)
    if (!Array.isArray(value) || part?.origin.from !== 'znode' || isAlike(value, part.value)) return []
    if (isSameValue(part.value, inUse.part(path)?.value)) return []
    return { path, message: 'has items of another type than those of its default' }
  })
}

function located(path: readonly string[], origin: Origin, context: Context): Omit<Finding, 'kind'> {
  const znode = origin.at!.slice(context.path.length).split('/').filter(Boolean)
  const shown = context.secrets.shown(path)
  return { name: shown.join('.'), at: znode.join('/'), field: origin.key ?? shown.slice(znode.length).join('.') }
}
