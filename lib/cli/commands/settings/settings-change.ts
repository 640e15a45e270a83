/** Runs `vivarium settings set` and `unset`. No message has a value, because any value may be a secret. */

import { type CheckedChange, whyUnanswered } from '../../../client/calls/change-check.ts'
import { isAwaited } from '../../../client/calls/confirmation.ts'
import { except } from '../../../client/session/reply-error.ts'
import {
  type Edit,
  type Key,
  keyOf,
  refuseOverlaps,
  suggestions,
  toConfirm,
  unknownKeys,
} from '../../../client/settings/change/key-edits.ts'
import { SettingsDraft } from '../../../client/settings/change/settings-draft.ts'
import { bareBoolean, jsonReading, readingLike, readingsOf, typeNameOf } from '../../../client/settings/readings.ts'
import type { ConsumerState, KeyType } from '../../../model/messages/consumers.ts'
import { type Call, refuse } from '../../command.ts'
import { askInstances, type keyFlags, passes, printVerdict } from '../znodes/check-flag.ts'
import { awaitInstances } from './settings.ts'

type KeyCall = Call<typeof keyFlags>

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
  const placed = await Promise.all(given.map(async each => ({ ...each, ...(await draft.placeOf(each.names)) })))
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
  const edit: Edit = target => target.set(values)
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
  const absent = await draft.unset(keys)
  call.out.notes(absent.map(({ key }) => `${path} has no key ${key}`))
  const unknown = await unknownKeys(draft, absent)
  const checked = draft.hasChanges ? await askInstances(call, zk, path, draft.znodes) : NOT_ASKED
  const edit: Edit = target => target.unset(keys)
  return finish(call, { keys, draft, edit }, { ...checked, unused: [...checked.unused, ...unknown] })
}

const NOT_ASKED: CheckedChange = { instances: [], refusals: [], unanswered: [], unused: [], warnings: [] }

interface Drafted {
  readonly keys: readonly Key[]
  readonly draft: SettingsDraft
  readonly edit: Edit
}

async function finish(call: KeyCall, { keys, draft, edit }: Drafted, checked: CheckedChange): Promise<number> {
  const { flags, out, signal } = call
  const { zk, path } = draft
  printVerdict(call, checked)
  if (!passes(call, checked)) {
    if (checked.unused.length > 0) out.notes(await suggestions(draft, keys))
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
  if (draft.znodes.length === 0) return 0
  const { change, isStillInTree } = toConfirm(draft, edit)
  const asChecked = { flags: { ...flags, check: true }, out, signal }
  const exitCode = await except('UNIMPLEMENTED', awaitInstances(asChecked, zk, change, isStillInTree))
  if (exitCode === undefined) out.notes(['the change was written, and this server cannot confirm it'])
  return exitCode ?? 1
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
