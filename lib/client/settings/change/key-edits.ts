/** The keys of a change of settings, and which of them the instances know. */
import type { ConsumerState } from '../../../model/messages/consumers.ts'
import { nearest } from '../../../platform/nearest.ts'
import { type CheckedChange, fullKey } from '../../calls/change-check.ts'
import { acrossConnections, listWithKeys, serverPathOf } from '../../calls/consumer-list.ts'
import { except } from '../../session/reply-error.ts'
import { badArguments } from '../../values/client-options.ts'
import { DEPTH_MAX } from '../merged-sources.ts'
import { SECRET_NAME } from './emptied-sections.ts'
import type { SettingsDraft } from './settings-draft.ts'

export interface Key {
  /** Its names, joined by dots. */
  readonly key: string
  readonly names: readonly string[]
}

/** With more keys, an error has no suggestions. */
const SUGGESTIONS_MAX = 20
const NEIGHBOURS_SHOWN = 10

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

/**
 * Checks a draft that removes `keys`. If that leaves a `{}` which hides a default of a schema, the draft removes
 * it too, unless an instance refuses that.
 * @param check asks the instances about the draft as it is then
 */
export async function checkRemoval(
  draft: SettingsDraft,
  keys: readonly Key[],
  check: () => Promise<CheckedChange>,
): Promise<CheckedChange> {
  const first = await check()
  const emptied = first.instances
    .flatMap(({ consumers }) => consumers)
    .flatMap(({ path, findings }) =>
      findings.flatMap(({ kind, name }) => (kind === 'emptied' && name ? fullKey(path, name) : [])),
    )
  const root = serverPathOf(draft.zk, draft.path)
  const sections = keys
    .flatMap(({ names }) => names.map((_, depth) => names.slice(0, depth)))
    .filter(names => emptied.some(outer => liesIn(fullKey(root, names.join('.')), outer)))
  if (sections.length === 0) return first
  const undo = await draft.removeEmpty(sections.sort((a, b) => b.length - a.length))
  const second = await check()
  if (second.refusals.length === 0) return second
  undo()
  return first
}

/** Takes both as `fullKey` gives them. */
function liesIn(key: string, section: string): boolean {
  const [inner, outer] = [key.split('.').slice(0, -1), section.split('.').slice(0, -1)]
  return outer.length <= inner.length && outer.every((name, depth) => name === SECRET_NAME || name === inner[depth])
}

/** For keys that the tree lacks: a repeated removal succeeds, and a mistyped one does not. */
export async function unknownKeys(draft: SettingsDraft, absent: readonly Key[]): Promise<string[]> {
  const known = absent.length === 0 ? [] : await knownKeys(draft)
  return absent.filter(({ key }) => !isKnown(key, known)).map(({ key }) => `no instance uses ${key} of ${draft.path}`)
}

/** For each key that no instance reads: the key that it is close to, or else the keys of its section. */
export async function suggestions(draft: SettingsDraft, keys: readonly Key[]): Promise<string[]> {
  const known = keys.length > SUGGESTIONS_MAX ? [] : await knownKeys(draft)
  const lower = known.map(name => name.toLowerCase())
  const lines = keys.flatMap(({ key, names }) => {
    const meant = nearest(key, lower)
    if (meant !== undefined && !isKnown(key, known)) return `Did you mean ${known[lower.indexOf(meant)]}?`
    if (isKnown(key, known)) return []
    const sections = names.map((_, depth) =>
      names
        .slice(0, depth)
        .map(name => `${name}.`)
        .join(''),
    )
    const beside = sections
      .map(section => known.filter(name => name.startsWith(section)))
      .findLast(all => all.length > 0)
    if (beside === undefined) return []
    return `The instances read ${beside.slice(0, NEIGHBOURS_SHOWN).join(', ')}${beside.length > NEIGHBOURS_SHOWN ? ' and more' : ''}`
  })
  return [...new Set(lines)]
}

/** The keys of the instances' settings, as they are typed after the path. None lies inside a secret. */
async function knownKeys({ zk, path, signal }: SettingsDraft): Promise<string[]> {
  const prefix = fullKey(serverPathOf(zk, path))
  const list = await except(
    'UNIMPLEMENTED',
    acrossConnections(() => listWithKeys(zk, path, signal)),
  )
  const consumers = list?.instances.flatMap(each => each.consumers) ?? []
  const all = new Set(consumers.flatMap(each => inputsOf(each).map(name => fullKey(each.path) + name)))
  return [...all].filter(name => name.startsWith(prefix)).map(name => name.slice(prefix.length))
}

/** The keys of the output stand in for those that the schema does not declare, such as the entries of a record. */
function inputsOf({ keys = [], inputKeys }: ConsumerState): string[] {
  const names = keys.map(({ name }) => name)
  return inputKeys === undefined
    ? names
    : [...inputKeys, ...names.filter(name => inputKeys.some(key => name.startsWith(`${key}.`)))]
}

function isKnown(key: string, known: readonly string[]): boolean {
  return known.some(name => `${name}.`.startsWith(`${key}.`) || key.startsWith(`${name}.`))
}
