/** The keys of a change of settings, and what follows its write. `Settings` and `vivarium settings` share it. */
import { nearest } from '../../../platform/nearest.ts'
import type { Change } from '../../calls/confirmation.ts'
import { listWithKeys, serverPathOf } from '../../calls/consumer-list.ts'
import type { Client } from '../../client.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { except } from '../../session/reply-error.ts'
import { badArguments } from '../../values/client-options.ts'
import { DEPTH_MAX } from '../merged-sources.ts'
import type { SettingsDraft } from './settings-draft.ts'

export interface Key {
  /** Its names, joined by dots. */
  readonly key: string
  readonly names: readonly string[]
}

/** Makes the same changes in any draft. */
export type Edit = (draft: SettingsDraft) => Promise<unknown>

/** Throws BAD_ARGUMENTS. @example keyOf('limits.example\\.org').names // ['limits', 'example.org'] */
export function keyOf(word: string): Key {
  const names = word.split(/(?<!\\)\./).map(name => name.replaceAll('\\.', '.'))
  if (!names.includes('') && names.length <= DEPTH_MAX) return { key: names.join('.'), names }
  throw badArguments(
    `${JSON.stringify(word)} is no key. Write up to ${DEPTH_MAX} names with dots between them, as in tls.port`,
  )
}

export function refuseOverlaps(keys: readonly Key[]): void {
  const sorted = keys.map(({ key }) => `${key}.`).sort()
  const outer = sorted.find((key, index) => sorted[index + 1]?.startsWith(key))
  if (outer !== undefined) throw badArguments(`${outer.slice(0, -1)} is given twice, or together with a key inside it`)
}

/** For keys that the tree lacks: a repeated removal succeeds, and a mistyped one does not. */
export async function unknownKeys(draft: SettingsDraft, absent: readonly Key[]): Promise<string[]> {
  const known = absent.length === 0 ? [] : await knownKeys(draft)
  return absent.filter(({ key }) => !isKnown(key, known)).map(({ key }) => `no instance uses ${key} of ${draft.path}`)
}

/** One question for each key that is close to one of the instances. */
export async function suggestions(draft: SettingsDraft, keys: readonly Key[]): Promise<string[]> {
  const known = await knownKeys(draft)
  const lower = known.map(name => name.toLowerCase())
  return keys.flatMap(({ key }) => {
    const meant = isKnown(key, known) ? undefined : nearest(key, lower)
    return meant === undefined ? [] : `Did you mean ${known[lower.indexOf(meant)]}?`
  })
}

/** What `confirmChange` needs to know about a draft that is written. */
export function toConfirm(draft: SettingsDraft, edit: Edit) {
  const { zk, path, znodes } = draft
  const [only] = znodes.length === 1 ? znodes : []
  const change: Change = { path: only?.path ?? path, isRecursive: !only, zxid: internalsOf(zk).lastZxidSeen(), znodes }
  // A later change of other keys has not replaced this one.
  const isStillInTree = async (): Promise<boolean> => {
    const again = draft.anew()
    const isSame = edit(again).then(() => !again.hasChanges)
    return (await except(['BAD_ARGUMENTS', 'FILE_INVALID'], isSame)) === true
  }
  return { change, isStillInTree }
}

/** The keys of the instances' settings, as they are typed after the path. */
async function knownKeys({ zk, path, signal }: { zk: Client; path: string; signal: AbortSignal }): Promise<string[]> {
  const dotted = (at: string) => (at === '/' ? '.' : `${at.replaceAll('/', '.')}.`)
  const prefix = dotted(serverPathOf(zk, path))
  const list = await except('UNIMPLEMENTED', listWithKeys(zk, path, signal))
  const consumers = list?.instances.flatMap(each => each.consumers) ?? []
  const all = new Set(consumers.flatMap(each => each.keys?.map(({ name }) => dotted(each.path) + name) ?? []))
  return [...all].filter(name => name.startsWith(prefix)).map(name => name.slice(prefix.length))
}

function isKnown(key: string, known: readonly string[]): boolean {
  return known.some(name => `${name}.`.startsWith(`${key}.`) || key.startsWith(`${name}.`))
}
