/** Runs `vivarium settings set` and `unset`. No message has a value, because any value may be a secret. */

import { type CheckedChange, whyUnanswered } from '../../../client/calls/change-check.ts'
import { isAwaited } from '../../../client/calls/confirmation.ts'
import { except } from '../../../client/session/reply-error.ts'
import { type Edit, KeyChange } from '../../../client/settings/change/key-change.ts'
import {
  checkRemoval,
  type Key,
  keyOf,
  refuseOverlaps,
  suggestions,
  unknownKeys,
} from '../../../client/settings/change/key-edits.ts'
import { SettingsDraft, type Valued } from '../../../client/settings/change/settings-draft.ts'
import { bareBoolean, jsonReading, readingLike, readingsOf, typeNameOf } from '../../../client/settings/readings.ts'
import { parseRevision } from '../../../client/settings/revision.ts'
import { isPlainObject } from '../../../client/values/frozen.ts'
import type { ConsumerState, KeyType } from '../../../model/messages/consumers.ts'
import { type Call, refuse } from '../../command.ts'
import { askInstances, type keyFlags, passes, printVerdict, type replaceFlag } from '../znodes/check-flag.ts'
import { awaitInstances } from './settings.ts'

type KeyCall = Call<typeof keyFlags>

/** A draft that is edited. */
interface Drafted {
  readonly edit: Edit
  check(): Promise<CheckedChange>
}

export async function setKeys(call: Call<typeof keyFlags & typeof replaceFlag>): Promise<number> {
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
  const { replace = false } = call.flags
  return changeKeys(call, given, async draft => {
    const { values, retyped, silent } = await typedValues(call, draft, given, replace)
    const edit: Edit = target => target.set(values, replace ? values : [])
    await edit(draft)
    if (draft.znodes.length === 0) refuse('objects merge, so {} changes nothing. settings unset removes a key')
    const check = async (): Promise<CheckedChange> => {
      const checked = await askInstances(call, draft.zk, path, draft.znodes, replace ? given.map(({ key }) => key) : [])
      // The first question may have made a schema hang, until the fleet dropped its instance.
      const listed = new Set(checked.instances.map(({ id }) => id))
      const dropped = silent.filter(({ id }) => !listed.has(id))
      const unanswered = [...checked.unanswered, ...dropped.flatMap(whyUnanswered)]
      return { ...checked, unanswered, unused: [...checked.unused, ...retyped] }
    }
    return { edit, check }
  })
}

/** Asks the instances for the types of the texts. */
async function typedValues(
  call: KeyCall,
  draft: SettingsDraft,
  given: readonly (Key & { readonly text: string })[],
  replace: boolean,
) {
  const placed = await Promise.all(given.map(async each => ({ ...each, ...(await draft.placeOf(each.names)) })))
  const texts = placed.map(({ znode, key, field, text }) => ({
    path: znode.path,
    fields: [],
    texts: [{ key, field, text }],
  }))
  const typed = await askInstances(call, draft.zk, draft.path, texts)
  const consumers = typed.instances.flatMap(each => each.consumers)
  const retyped: string[] = []
  const values = placed.map(({ names, key, text, value: before }): Valued => {
    // The instances would merge the object into the present one, with which it may not fit.
    if (replace && isPlainObject(jsonReading(text))) return { names, value: jsonReading(text) }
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
  return { values, retyped, silent: typed.instances.filter(isAwaited) }
}

export async function unsetKeys(call: KeyCall): Promise<number> {
  const [, path = '', ...words] = call.operands
  if (words.some(word => word.includes('='))) refuse('settings unset takes keys without values')
  const keys = words.map(keyOf)
  refuseOverlaps(keys)
  return changeKeys(call, keys, async draft => {
    const absent = await draft.unset(keys)
    const check = async (): Promise<CheckedChange> => {
      call.out.notes(absent.map(({ key }) => `${path} has no key ${key}`))
      const unknown = await unknownKeys(draft, absent)
      const ask = () => askInstances(call, draft.zk, path, draft.znodes)
      const checked = draft.hasChanges ? await checkRemoval(draft, keys, ask) : NOT_ASKED
      return { ...checked, unused: [...checked.unused, ...unknown] }
    }
    return { edit: target => target.unset(keys), check }
  })
}

const NOT_ASKED: CheckedChange = { instances: [], refusals: [], unanswered: [], unused: [], warnings: [] }

async function changeKeys(
  call: KeyCall,
  keys: readonly Key[],
  prepare: (draft: SettingsDraft) => Promise<Drafted>,
): Promise<number> {
  const { operands, flags, out, signal } = call
  const [, path = ''] = operands
  const revision = flags.revision === undefined ? undefined : parseRevision(flags.revision)
  const zk = await call.connect()
  const change = new KeyChange(new SettingsDraft(zk, path, signal), { keys, revision, repeatsConflicts: false })
  const record = { path, keys: keys.map(({ key }) => key), dryRun: flags['dry-run'] === true }
  let drafted: Drafted | undefined
  let checked = NOT_ASKED
  await change.write(async draft => {
    drafted = await prepare(draft)
    return async () => {
      checked = await drafted!.check()
      printVerdict(call, checked)
      return passes(call, checked) && !record.dryRun
    }
  })
  if (!passes(call, checked)) {
    if (checked.unused.length > 0) out.notes(await suggestions(change.draft, keys))
    return 1
  }
  if (record.dryRun) {
    const asked = checked.instances.length
    out.result({ ...record, asked }, `no instance refuses the change (${asked} asked); nothing was written`)
    return 0
  }
  out.result(record)
  // After a lost write, the last attempt finds nothing more to remove.
  if (change.draft.znodes.length === 0 && !change.isInDoubt) return 0
  const { written, isStillInTree } = change.toConfirm(drafted!.edit)
  const asChecked = { flags: { ...flags, check: true }, out, signal }
  const exitCode = await except(
    'UNIMPLEMENTED',
    awaitInstances(asChecked, zk, written, isStillInTree, checked.warnings),
  )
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
