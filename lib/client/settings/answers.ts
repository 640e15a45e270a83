/** What settings answer to an operator: their keys, and what they would make of a change. No answer has a value. */
import type { SettingKey, TypedText } from '../../model/messages/consumers.js'
import type { Candidate } from '../mirror/candidate.js'
import type { MirrorAnswer } from '../session/client-internals.js'
import { isPlainObject } from '../values/frozen.js'
import type { StandardSchema } from '../values/schema.js'
import { placeVariables, putEnvironment, type Variable } from './environment.js'
import { isUsed, mistypedItems, overrides, refusals, refusedZnodes, unusedKeys } from './findings.js'
import { fieldOf, MergedSources, validateMerged } from './merged-sources.js'
import { readingsOf, typeNameOf } from './readings.js'
import type { Secrets } from './secrets.js'
import { type Content, putTree } from './tree-source.js'

interface Sources {
  readonly path: string
  readonly schema: StandardSchema<unknown>
  readonly secrets: Secrets
  readonly putDefaults: (given: MergedSources) => void
  readonly variables: readonly Variable[]
}

interface InUse {
  readonly value: unknown
  readonly given: MergedSources
}

/** Throws what the schema throws. */
export function answerOf(candidate: Candidate<Content>, inUse: InUse, sources: Sources): MirrorAnswer {
  const { path, schema, secrets, putDefaults, variables } = sources
  const { changes, texts } = candidate
  if (changes.size + texts.length === 0) return { findings: [], keys: keysOf(inUse.value, [], inUse.given, sources) }
  const given = new MergedSources()
  putDefaults(given)
  const errors = putTree(given, candidate.tree(), path)
  putEnvironment(given, variables, schema)
  const defaults = typingDefaults(sources)
  if (texts.length > 0) return { findings: [], types: typesOf(texts, given, schema, defaults) }
  if (errors.length > 0) return { findings: refusedZnodes(errors, secrets) }
  const result = validateMerged(given, schema)
  if (result.issues !== undefined) return { findings: refusals(secrets.hide(result.issues, given), given, sources) }
  // New keys come first, because an answer has room for about a hundred.
  const known = new Set(inUse.given.parts().map(([names]) => names.join('.')))
  const unused = unusedKeys(result.value, given, sources)
  unused.sort((a, b) => Number(known.has(a.name)) - Number(known.has(b.name)))
  return {
    findings: [...(defaults ? mistypedItems(defaults, given, sources) : []), ...overrides(given, sources), ...unused],
  }
}

/** The defaults, if the application has no schema and they stand for one. */
function typingDefaults({ schema, putDefaults }: Sources): MergedSources | undefined {
  if (schema['~standard'].vendor !== 'vivarium') return undefined
  const defaults = new MergedSources()
  putDefaults(defaults)
  return defaults
}

/** Where the defaults give no type: `null` is null for a default of null, and a new key is like those beside it. */
function untypedReading({ field, text }: TypedText, present: unknown, defaults: MergedSources): unknown {
  if (text === 'null' && defaults.part(field)?.value === null) return null
  const parent = field.slice(0, -1).reduce((at, name) => (isPlainObject(at) ? fieldOf(at, name) : undefined), present)
  if (!isPlainObject(parent) || Object.hasOwn(parent, field.at(-1)!) || defaults.part(field)) return text
  const types = new Set(Object.values(parent).map(typeNameOf))
  return readingsOf(text).find(each => types.has(typeNameOf(each))) ?? text
}

/** Reads each text as a variable is read. Leaves out the keys that the schema does not use. */
function typesOf(
  texts: readonly TypedText[],
  given: MergedSources,
  schema: StandardSchema<unknown>,
  defaults: MergedSources | undefined,
) {
  const present = given.object()
  for (const each of texts)
    given.put(
      each.field,
      defaults ? untypedReading(each, present, defaults) : each.text,
      { from: 'environment' },
      each.text,
    )
  const result = validateMerged(given, schema)
  const asVariables = texts.map(({ key, field, text }) => ({ name: key, text, parts: field, isDerived: false }))
  return placeVariables(asVariables, given, schema)
    .filter(({ isAsked, parts }) => isAsked || (result.issues === undefined && isUsed(result.value, parts)))
    .map(({ name, parts }) => {
      const leaf = given.part(parts)
      return { key: name, type: leaf === undefined ? 'object' : typeNameOf(leaf.value) }
    })
}

/** A secret is one key, because the names inside it are secret too. */
function keysOf(value: unknown, names: readonly string[], given: MergedSources, sources: Sources): SettingKey[] {
  const fields = isPlainObject(value) && !sources.secrets.covers(names) ? Object.entries(value) : []
  if (fields.length > 0 || names.length === 0)
    return fields.flatMap(([name, part]) => keysOf(part, [...names, name], given, sources))
  const origin = given.originOf(names)
  const key = { name: names.join('.'), type: typeNameOf(value), from: origin?.from ?? 'schema' } as const
  if (origin?.from !== 'znode') return [{ ...key, variable: isPlainObject(value) ? undefined : origin?.at }]
  const znode = origin.at!.slice(sources.path.length).split('/').filter(Boolean)
  return [{ ...key, at: znode.slice(0, names.length).join('/') }]
}
