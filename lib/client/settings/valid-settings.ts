/**
 * The settings in use, and the next ones after a znode has got another value.
 * Without a schema, that value is merged and checked only with the defaults and the znodes above it.
 */
import type { Consumer, Finding } from '../../model/messages/consumers.ts'
import type { MirrorSnapshot } from '../mirror/mirror-snapshot.ts'
import { deepFreeze, withSameParts } from '../values/frozen.ts'
import type { Sources } from './all-sources.ts'
import { typingDefaults } from './answers.ts'
import { lettersOf } from './environment.ts'
import { mistypedLists, overrides, unusedKeys } from './findings.ts'
import { DEPTH_MAX, fieldOf, isUsed, MergedSources, valueAt } from './merged-sources.ts'
import { type Content, putTree } from './tree-source.ts'
import { validateMerged } from './validation.ts'

export interface Valid<T> {
  readonly value: T
  readonly given: MergedSources
  readonly tree: MirrorSnapshot<Content>
  /** The variables whose settings the schema does not ask for. */
  readonly unasked: readonly string[]
  /** The ensemble has answered, so a later state of the tree is a change. */
  readonly isLoaded: boolean
  readonly newest: Consumer['newest']
  readonly overridden: readonly Finding[]
  readonly unused: readonly Finding[]
}

/**
 * Undefined if all sources must be merged again: for a schema, a new or deleted znode, a znode with children or a
 * variable, several changes, and a refused value. Otherwise it changes `inUse.given`.
 */
export function withOneChange<T>(inUse: Valid<T>, tree: Valid<T>['tree'], sources: Sources): Valid<T> | undefined {
  const [name, other] = tree.changedSince(inUse.tree) ?? []
  const defaults = typingDefaults(sources)
  if (!name || other !== undefined || defaults === undefined) return undefined
  const znode = tree.znode(name)
  if (!hasValue(inUse.tree.get(name)) || !hasValue(znode?.value) || znode?.stat.numChildren !== 0) return undefined
  const path = name.split('/')
  const letters = path.map(lettersOf)
  const hasVariable = sources.variables.some(({ parts }) => overlap(parts.map(lettersOf), letters))
  if (hasVariable || path.length >= DEPTH_MAX) return undefined

  const own = new MergedSources()
  sources.putDefaults(own)
  const line = ['', ...path.map((_, depth) => path.slice(0, depth + 1).join('/'))]
  if (putTree(own, tree, sources, line).length > 0) return undefined
  const result = validateMerged(own, sources.schema)
  if (result.issues !== undefined || mistypedLists(defaults, own, inUse.given).length > 0) return undefined
  if (own.originOf(path) === undefined || sources.secrets.covers(path.slice(0, -1))) return undefined

  const isHere = ({ name }: Finding) => overlap(name.split('.'), path.join('.').split('.'))
  const renewed = (all: readonly Finding[], found: readonly Finding[]) => [
    ...found.filter(isHere),
    ...all.filter(each => !isHere(each)),
  ]
  inUse.given.take(path, own)
  return {
    ...inUse,
    value: isUsed(result.value, path) ? (withPart(inUse.value, path, valueAt(result.value, path)) as T) : inUse.value,
    tree,
    newest: { name, version: znode.stat.version },
    overridden: renewed(inUse.overridden, overrides(own, sources)),
    unused: renewed(inUse.unused, unusedKeys(result.value, own, sources)),
  }
}

function hasValue(content: Content | undefined): boolean {
  return content !== undefined && content.error === undefined && content.value !== undefined
}

/** Whether one path begins with the other. */
function overlap(one: readonly string[], other: readonly string[]): boolean {
  return one.every((name, depth) => depth >= other.length || other[depth] === name)
}

/** Copies only the objects on the way to the part. */
function withPart(whole: unknown, [name, ...rest]: readonly string[], part: unknown): unknown {
  if (name === undefined) return deepFreeze(withSameParts(whole, part))
  const inner = withPart(fieldOf(whole, name), rest, part)
  return Object.is(inner, fieldOf(whole, name)) ? whole : Object.freeze({ ...(whole as object), [name]: inner })
}
