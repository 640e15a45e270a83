/**
 * What settings answer to an operator: their keys, and what they would make of a change.
 * Only the question for values gets any, and never a secret or the text of a variable.
 */
import { stringifyWith } from '../../model/json-form.ts'
import type { Finding, SettingKey } from '../../model/messages/consumers.ts'
import type { Candidate } from '../mirror/candidate.ts'
import type { MirrorAnswer } from '../session/client-internals.ts'
import { isPlainObject, isSameValue } from '../values/frozen.ts'
import { mergeSources, type Sources } from './all-sources.ts'
import { emptiedSections } from './change/emptied-sections.ts'
import { DeclaredKeys } from './declared-keys.ts'
import {
  lostDefaults,
  mistypedLists,
  overrides,
  refusals,
  refusedDrops,
  refusedZnodes,
  unusedKeys,
} from './findings.ts'
import { MergedSources, sourceOf, valueAt } from './merged-sources.ts'
import { typeNameOf } from './readings.ts'
import { HIDDEN, type Secrets, textsOf } from './secrets.ts'
import { droppedByChange } from './section-defaults.ts'
import { typesOf } from './text-types.ts'
import type { Content } from './tree-source.ts'
import { validateMerged } from './validation.ts'

const VALUE_LENGTH_MAX = 1000
/** A shorter text may be part of another value by chance. */
const QUOTE_LENGTH = 4
/** The same for the variables of the whole process, many of which are short words. */
const VARIABLE_QUOTE_LENGTH = 8

interface InUse {
  readonly value: unknown
  readonly given: MergedSources
  readonly unused: readonly Finding[]
}

/** Throws what the schema throws. */
export function answerOf(candidate: Candidate<Content>, inUse: InUse, sources: Sources): MirrorAnswer {
  const { schema, secrets } = sources
  const { changes, texts } = candidate
  if (changes.size + texts.length === 0) {
    const shown = candidate.wantsValues ? shownValues(inUse, secrets) : undefined
    const keys = keysOf(inUse.value, [], inUse.given, sources, shown)
    return { findings: [], keys, inputKeys: candidate.wantsValues ? undefined : inputKeysOf(inUse, sources) }
  }
  const tree = candidate.tree()
  const defaults = typingDefaults(sources)
  if (texts.length > 0) {
    const merge = () => {
      const { given, completed } = mergeSources(tree, sources)
      completed()
      return given
    }
    return { findings: [], types: typesOf(texts, { schema, settings: inUse.value, merge, defaults }) }
  }
  const { given, stored, errors, completed } = mergeSources(tree, sources)
  if (errors.length > 0) return { findings: refusedZnodes(errors, secrets) }
  const lost = completed()
  const result = validateMerged(given, schema)
  if (lost.length > 0) return { findings: lostDefaults(lost, secrets) }
  const input = given.object()
  const emptied = emptiedSections(stored ?? input, input, inUse, sources)
  if (result.issues !== undefined)
    return { findings: [...refusals(secrets.hide(result.issues, given), given, sources), ...emptied] }
  const mistyped = defaults ? mistypedLists(defaults, given, inUse.given) : []
  if (mistyped.length > 0) return { findings: refusals(mistyped, given, sources) }
  const drops = refusedDrops(droppedByChange(schema, inUse, given, result.value), sources)
  // New keys come first, because an answer has room for about a hundred.
  const known = new Set(inUse.given.parts().map(([names]) => names.join('.')))
  const unused = unusedKeys(result.value, given, sources, inUse)
  unused.sort((a, b) => Number(known.has(a.name)) - Number(known.has(b.name)))
  return { findings: [...drops, ...emptied, ...overrides(given, sources), ...unused] }
}

/** Undefined if the schema shows none. A secret is one key. */
function inputKeysOf({ given, value }: InUse, { schema, secrets }: Sources): string[] | undefined {
  if (schema['~standard'].vendor === 'vivarium') return undefined
  const paths = DeclaredKeys.of(schema, given.object(), value).paths()
  return paths.length === 0 ? undefined : [...new Set(paths.map(path => secrets.shown(path).join('.')))]
}

/** The defaults, if the application has no schema and they stand for one. */
export function typingDefaults({ schema, putDefaults }: Sources): MergedSources | undefined {
  if (schema['~standard'].vendor !== 'vivarium') return undefined
  const defaults = new MergedSources()
  putDefaults(defaults)
  return defaults
}

/** A secret is one key, because the names inside it are secret too. */
function keysOf(
  value: unknown,
  names: readonly string[],
  given: MergedSources,
  sources: Sources,
  shown: ((names: readonly string[]) => string) | undefined,
): SettingKey[] {
  const fields = isPlainObject(value) && !sources.secrets.covers(names) ? Object.entries(value) : []
  if (fields.length > 0 || names.length === 0)
    return fields.flatMap(([name, part]) => keysOf(part, [...names, name], given, sources, shown))
  const origin = given.originOf(names)
  const key = {
    name: names.join('.'),
    type: typeNameOf(value),
    from: sourceOf(origin),
    value: shown?.(names),
  } as const
  if (origin?.from !== 'znode') return [{ ...key, variable: isPlainObject(value) ? undefined : origin?.at }]
  const znode = origin.at!.slice(sources.path.length).split('/').filter(Boolean)
  return [{ ...key, at: znode.slice(0, names.length).join('/') }]
}

/** The text of a variable may be a secret that is not declared. A schema may copy either into another setting. */
function shownValues({ value: settings, given }: InUse, secrets: Secrets): (names: readonly string[]) => string {
  const variables = Object.values(process.env).flatMap(text => text || [])
  const quotesVariable = (text: string) =>
    variables.some(each => (each.length < VARIABLE_QUOTE_LENGTH ? text === each : text.includes(each)))
  const isPrivate = (names: readonly string[], value: unknown): boolean => {
    if (secrets.has(names)) return true
    const from = given.originOf(names)?.from
    if (from === 'znode' || isNumberOrBoolean(value)) return false
    // The application may take a default from the environment.
    return from === 'environment' || [value].flat().some(item => typeof item === 'string' && quotesVariable(item))
  }
  const texts = given
    .parts()
    .flatMap(([names, { value }]) => (isPrivate(names, valueAt(settings, names) ?? value) ? textsOf(value) : []))
    .filter(text => text.length >= QUOTE_LENGTH)
    .flatMap(text => [JSON.stringify(text).slice(1, -1), encodeURIComponent(text.replace(/\p{Surrogate}/gu, ''))])
  return names => {
    const value = valueAt(settings, names)
    if (isPrivate(names, value)) return secrets.has(names) ? HIDDEN : '[hidden]'
    const json = stringifyWith(value, asJson) ?? 'undefined'
    const isCopy = !isSameValue(value, given.part(names)?.value) && texts.some(text => json.includes(text))
    if (isCopy) return '[hidden]'
    return json.length > VALUE_LENGTH_MAX ? `${json.slice(0, VALUE_LENGTH_MAX)}…` : json
  }
}

function isNumberOrBoolean(value: unknown): boolean {
  return typeof value === 'number' || typeof value === 'boolean' || typeof value === 'bigint'
}

/** An object of the application's own class, such as a client, may hold anything. */
function asJson(part: unknown): unknown {
  if (part instanceof Set || part instanceof Map) return [...part]
  if (typeof part === 'bigint' || part instanceof RegExp) return String(part)
  const isOther = typeof part === 'object' && part !== null && !Array.isArray(part) && !isPlainObject(part)
  return isOther ? `[${part.constructor.name}]` : part
}
