/** Runs `vivarium settings set` and `unset`. No message has a value, because any value may be a secret. */

import { type CheckedChange, whyUnanswered } from '../../../client/calls/change-check.ts'
import { isAwaited } from '../../../client/calls/confirmation.ts'
import { listWithKeys, serverPathOf } from '../../../client/calls/consumer-list.ts'
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import { DEPTH_MAX } from '../../../client/settings/merged-sources.ts'
import { bareBoolean, jsonReading, readingLike, readingsOf, typeNameOf } from '../../../client/settings/readings.ts'
import type { ConsumerState, KeyType } from '../../../model/messages/consumers.ts'
import { nearest } from '../../../platform/nearest.ts'
import { type Call, refuse } from '../../command.ts'
import { askInstances, type keyFlags, passes, printVerdict } from '../znodes/check-flag.ts'
import { awaitInstances } from './settings.ts'
import { SettingsDraft } from './settings-draft.ts'

type KeyCall = Call<typeof keyFlags>

interface Key {
  /** Its names, joined by dots. */
  readonly key: string
  readonly names: readonly string[]
}

export async function setKeys(call: KeyCall): Promise<number> {
  const [, path = '', ...words] = call.operands
  const given = words.map((word, index) => {
    const at = word.indexOf('=')
    if (at < 0) refuse(`argument ${index + 1} after the path has no =. Write KEY=VALUE, in quotes if it has spaces`)
    return { ...keyOf(word.slice(0, at)), text: word.slice(at + 1) }
  })
  refuseOverlaps(given)
  // An unset variable of the shell gives an empty value.
  const empty = given.find(({ text }) => text === '')
  if (empty !== undefined && !call.flags.force)
    refuse(
      `the value of ${empty.key} is empty. settings unset goes back to its default, and --force stores the empty text`,
    )
  const zk = await call.connect()
  const draft = new SettingsDraft(zk, path, call.signal)
  const placed = []
  for (const each of given) placed.push({ ...each, ...(await draft.placeOf(each.names)) })
  const texts = placed.map(({ znode, key, field, text }) => ({
    path: znode.path,
    fields: [],
    texts: [{ key, field, text }],
  }))
  const typed = await askInstances(call, zk, path, texts)
  const consumers = typed.instances.flatMap(each => each.consumers)
  const retyped: string[] = []
  const values = placed.map(({ names, key, text, value: before }) => {
    const answers = consumers.flatMap(({ types = [] }) => types.filter(each => each.key === key))
    const value = answers.length > 0 ? readAsAnswered(text, answers) : readUndeclared(text, before, consumers)
    const usual = answers.length > 0 ? answers.find(each => each.usual)?.usual : typeNameOf(before ?? value)
    if (usual !== undefined && (value !== null || answers.length > 0) && usual !== typeNameOf(value))
      retyped.push(
        `${key} has the type ${usual}, and its new value has the type ${typeNameOf(value)}. ` +
          'Write a number as 20, and a boolean as false',
      )
    return { names, value }
  })
  const edit = async (target: SettingsDraft): Promise<void> => {
    for (const { names, value } of values) await target.set(names, value)
  }
  await edit(draft)
  if (draft.znodes.length === 0) refuse('objects merge, so {} changes nothing. settings unset removes a key')
  const checked = await askInstances(call, zk, path, draft.znodes)
  // The first question may have made a schema hang, until the fleet dropped its instance.
  const listed = new Set(checked.instances.map(({ id }) => id))
  const dropped = typed.instances.filter(each => isAwaited(each) && !listed.has(each.id))
  const unanswered = [...checked.unanswered, ...dropped.flatMap(whyUnanswered)]
  return finish(call, { keys: given, draft, edit }, { ...checked, unanswered, unused: [...checked.unused, ...retyped] })
}

export async function unsetKeys(call: KeyCall): Promise<number> {
  const [, path = '', ...words] = call.operands
  if (words.some(word => word.includes('='))) refuse('settings unset takes keys without values')
  const keys = words.map(keyOf)
  refuseOverlaps(keys)
  const zk = await call.connect()
  const draft = new SettingsDraft(zk, path, call.signal)
  const absent: string[] = []
  for (const { key, names } of keys) if (!(await draft.unset(names))) absent.push(key)
  call.out.notes(absent.map(key => `${path} has no key ${key}`))
  // A repeated command succeeds, and a mistyped one does not.
  const known = absent.length === 0 ? [] : await knownKeys(zk, path, call.signal)
  const unknown = absent.filter(key => !isKnown(key, known)).map(key => `no instance uses ${key} of ${path}`)
  const checked = draft.hasChanges ? await askInstances(call, zk, path, draft.znodes) : NOT_ASKED
  const edit = async (target: SettingsDraft): Promise<void> => {
    for (const { names } of keys) await target.unset(names)
  }
  return finish(call, { keys, draft, edit }, { ...checked, unused: [...checked.unused, ...unknown] })
}

const NOT_ASKED: CheckedChange = { instances: [], refusals: [], unanswered: [], unused: [], warnings: [] }

interface Edit {
  readonly keys: readonly Key[]
  readonly draft: SettingsDraft
  /** Makes the same changes in another draft. */
  edit(target: SettingsDraft): Promise<void>
}

async function finish(call: KeyCall, { keys, draft, edit }: Edit, checked: CheckedChange): Promise<number> {
  const { operands, flags, out, signal } = call
  const path = operands[1]!
  const zk = await call.connect()
  printVerdict(call, checked)
  if (!passes(call, checked)) {
    if (checked.unused.length > 0) out.notes(suggestions(keys, await knownKeys(zk, path, signal)))
    return 1
  }
  const record = { path, keys: keys.map(({ key }) => key), dryRun: flags['dry-run'] === true }
  if (record.dryRun) {
    const asked = checked.instances.length
    out.result({ ...record, asked }, `no instance refuses the change (${asked} asked); nothing was written`)
    return 0
  }
  await draft.write()
  out.result(record)
  const { znodes } = draft
  if (znodes.length === 0) return 0
  const [only] = znodes.length === 1 ? znodes : []
  const change = { path: only?.path ?? path, isRecursive: !only, zxid: await zk.sync('/', { signal }), znodes }
  // A later change of other keys has not replaced this one.
  const isStillInTree = async (): Promise<boolean> => {
    const again = new SettingsDraft(zk, path, signal)
    const isSame = edit(again).then(() => !again.hasChanges)
    return (await except(['BAD_ARGUMENTS', 'FILE_INVALID'], isSame)) === true
  }
  const asChecked = { flags: { ...flags, check: true }, out, signal }
  const exitCode = await except('UNIMPLEMENTED', awaitInstances(asChecked, zk, change, isStillInTree))
  if (exitCode === undefined) out.notes(['the change was written, and this server cannot confirm it'])
  return exitCode ?? 1
}

function keyOf(word: string): Key {
  const names = word.split(/(?<!\\)\./).map(name => name.replaceAll('\\.', '.'))
  if (names.includes('') || names.length > DEPTH_MAX)
    refuse(`${JSON.stringify(word)} is no key. Write up to ${DEPTH_MAX} names with dots between them, as in tls.port`)
  return { key: names.join('.'), names }
}

function refuseOverlaps(keys: readonly Key[]): void {
  const sorted = keys.map(({ key }) => `${key}.`).sort()
  const outer = sorted.find((key, index) => sorted[index + 1]?.startsWith(key))
  if (outer !== undefined) refuse(`${outer.slice(0, -1)} is given twice, or together with a key inside it`)
}

/** In doubt the value stays text, because settings convert a text to their own type and no other value. */
function readAsAnswered(text: string, answers: readonly KeyType[]): unknown {
  // A refusal by another service is better than a value that this one would misread.
  const misreading = answers.filter(({ misreadsText }) => misreadsText)
  const types = new Set((misreading.length > 0 ? misreading : answers).map(({ type }) => type))
  if (types.size > 1 || types.has('bigint')) return text
  const [reading = text] = readingsOf(text).filter(each => types.has(typeNameOf(each)))
  return reading
}

/** For a key that the settings of no instance have. */
function readUndeclared(text: string, before: unknown, consumers: readonly ConsumerState[]): unknown {
  const needsJson = consumers.length > 0 && consumers.every(({ kind }) => kind !== 'settings')
  if (needsJson && (before ?? null) === null) return jsonReading(text) ?? text
  return bareBoolean(text) ?? readingLike(before, text)
}

/** The keys of the instances' settings, as they are typed after `path`. */
async function knownKeys(zk: Client, path: string, signal: AbortSignal): Promise<string[]> {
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

function suggestions(keys: readonly Key[], known: readonly string[]): string[] {
  const lower = known.map(name => name.toLowerCase())
  return keys.flatMap(({ key }) => {
    const meant = isKnown(key, known) ? undefined : nearest(key, lower)
    return meant === undefined ? [] : `Did you mean ${known[lower.indexOf(meant)]}?`
  })
}
