/**
 * `Settings.change` and `reset`: the instances check, one transaction writes, and the instances confirm (W23).
 * - No error has a value, or a name inside a secret.
 * - Every error says whether anything was written.
 * - The changes of one `Settings` take turns, in the order of their calls.
 */
import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import type { Instance } from '../../../model/messages/consumers.ts'
import { CHECK_MS, CONFIRM_MS } from '../../../model/timing.ts'
import { awaitAtMost, onLimits } from '../../../platform/waits.ts'
import { type CheckedChange, checkChange, requireCheckable, whyUnanswered } from '../../calls/change-check.ts'
import { confirmChange } from '../../calls/confirmation.ts'
import { listConsumers } from '../../calls/consumer-list.ts'
import type { Client } from '../../client.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { badArguments, type CallOptions, callNames, checkCallOptions } from '../../values/client-options.ts'
import { raw } from '../../values/codec.ts'
import { isPlainObject } from '../../values/frozen.ts'
import type { Sources } from '../answers.ts'
import { placeVariables } from '../environment.ts'
import { DEPTH_MAX, type MergedSources } from '../merged-sources.ts'
import { type Edit, type Key, keyOf, refuseOverlaps, suggestions, toConfirm, unknownKeys } from './key-edits.ts'
import { SettingsDraft } from './settings-draft.ts'

export interface ChangeTarget {
  readonly sources: Sources & { readonly zk: Client<unknown>; readonly hasCodec: boolean }
  /** The sources of the settings in use. */
  readonly given: MergedSources
}

interface Request {
  readonly keys: readonly Key[]
  /** The names are those of an object, so a dot never joins two of them. */
  readonly isExact: boolean
  readonly edit: Edit
  /** For the first edit of an attempt. Resolves with the keys that have no effect, as lines. */
  readonly prepare: (draft: SettingsDraft) => Promise<string[]>
}

/** How far a call has come. */
interface Progress {
  draft?: SettingsDraft
  isWritten: boolean
  awaited: readonly Instance[]
}

const SUGGESTIONS_MAX = 20
const turns = new WeakMap<object, Promise<unknown>>()

export function changeSettings(target: ChangeTarget, values: unknown, options: CallOptions): Promise<void> {
  checkCallOptions(options, callNames)
  if (!isPlainObject(values)) throw badArguments('change takes an object, such as { tls: { port: 8443 } }')
  const { sources, given } = target
  const shown = (names: readonly string[]) => sources.secrets.shown(names).join('.')
  const json = asJson(values, [], shown) as object
  const keys = keysOf(json, [])
  if (keys.length === 0) throw badArguments('change: objects merge, so {} changes nothing. reset removes a key')
  for (const [path, { origin }] of given.parts().filter(([, { origin }]) => origin.from === 'environment'))
    if (keys.some(({ names }) => names.every((name, depth) => name === (path[depth] ?? name))))
      throw badArguments(`change: this process gets ${shown(path)} from ${origin.at}. Leave it out, or change that`)
  const entries = Object.entries(json).map(([name, value]) => ({ names: [name], value }))
  const edit: Edit = draft => draft.set(entries)
  return perform(target, { keys, isExact: true, edit, prepare: draft => edit(draft).then(() => []) }, options)
}

export function resetSettings(target: ChangeTarget, given: unknown, options: CallOptions): Promise<void> {
  checkCallOptions(options, callNames)
  const words: unknown[] = [given].flat()
  if (words.length === 0 || !words.every(word => typeof word === 'string'))
    throw badArguments("reset takes a key, such as 'tls.port', or a list of keys")
  const keys = words.map(keyOf)
  refuseOverlaps(keys)
  // An optional setting without a value is in no instance's list of keys.
  const isOwn = ({ names: parts }: Key): boolean =>
    placeVariables([{ name: '', text: '', parts, isDerived: false }], target.given, target.sources.schema)[0]!.isAsked
  const prepare = async (draft: SettingsDraft): Promise<string[]> => {
    const absent = (await draft.unset(keys)).filter(key => !isOwn(key))
    return unknownKeys(draft, absent)
  }
  return perform(target, { keys, isExact: false, edit: draft => draft.unset(keys), prepare }, options)
}

async function perform({ sources }: ChangeTarget, request: Request, options: CallOptions): Promise<void> {
  const { path, hasCodec } = sources
  const zk = sources.zk.withCodec(raw)
  const { clock, queuedCalls, durability } = internalsOf(zk)
  const limits = new AbortController()
  const { signal } = limits
  const ms = options.timeout ?? queuedCalls.timeoutMs
  const cleanUp = onLimits(clock, { ms, signal: options.signal, isAwaited: true }, limit =>
    limits.abort(
      limit === 'signal'
        ? new ZooKeeperError('ABORTED', 'aborted by its signal', { cause: options.signal?.reason })
        : new ZooKeeperError('OPERATION_TIMEOUT', `not done after ${ms} ms`),
    ),
  )
  const progress: Progress = { isWritten: false, awaited: [] }
  const onRound = (awaited: readonly Instance[]): void => {
    progress.awaited = awaited
  }
  const former = turns.get(sources) ?? Promise.resolve()
  const turn = Promise.withResolvers<void>()
  turns.set(
    sources,
    former.then(() => turn.promise),
  )
  try {
    await awaitAtMost(clock, { signal }, former, () => signal.throwIfAborted())
    let draft: SettingsDraft
    do {
      draft = new SettingsDraft(zk, path, signal, { isExact: request.isExact, isJsonOnly: hasCodec })
      progress.draft = draft
      // The list needs the command's rights, so it also refuses a call that changes nothing.
      const [unknown, present] = await Promise.all([request.prepare(draft), listConsumers(zk, path, { signal })])
      requireCheckable(draft.znodes)
      const asking = { timeoutMs: options.timeout ?? CHECK_MS, signal, onRound, present }
      const checked = draft.znodes.length === 0 ? undefined : await checkChange(zk, path, draft.znodes, asking)
      await requirePassed(draft, request.keys, checked, unknown)
      for (const warning of checked?.warnings ?? [])
        internalsOf(zk).warn(withoutSecrets(warning, request, sources), { path })
    } while (!(await isWritten(draft)))
    progress.isWritten = true
    // An earlier call may have written it, and have given up on the store.
    if (!draft.hasChanges) await durability.stored(undefined, signal)
    const { change, isStillInTree } = toConfirm(draft, request.edit)
    const waiting = { timeoutMs: options.timeout ?? CONFIRM_MS, signal, isStillInTree, onRound }
    const { problems } = await confirmChange(zk, change, waiting)
    if (problems.length > 0) throw new ZooKeeperError('NOT_CONFIRMED', problems.join('; '))
  } catch (error) {
    throw failureOf(error, signal, progress, request, sources)
  } finally {
    cleanUp()
    turn.resolve()
  }
}

/** False after a conflict. */
async function isWritten(draft: SettingsDraft): Promise<boolean> {
  try {
    await draft.write()
    return true
  } catch (error) {
    if (hasCode(error, 'BAD_VERSION')) return false
    throw error
  }
}

async function requirePassed(
  draft: SettingsDraft,
  keys: readonly Key[],
  checked: CheckedChange | undefined,
  unknown: readonly string[],
): Promise<void> {
  const { instances = [], refusals = [], unanswered = [], cannotAsk } = checked ?? {}
  if (refusals.length > 0) {
    const findings = instances.flatMap(({ consumers }) => consumers.flatMap(each => each.findings))
    const distinct = new Map(findings.filter(({ kind }) => kind === 'refused').map(each => [each.name, each]))
    const issues = Array.from(distinct.values(), ({ name, why = 'is refused' }) => ({
      path: keys.find(({ key }) => key === name)?.names ?? name.split('.').filter(Boolean),
      message: why,
    }))
    throw new ZooKeeperError('INVALID_DATA', refusals.join('; '), { issues })
  }
  if (unanswered.length > 0)
    throw new ZooKeeperError(cannotAsk ? 'UNIMPLEMENTED' : 'NOT_CHECKED', unanswered.join('; '))
  const unused = [...(checked?.unused ?? []), ...unknown]
  if (unused.length === 0) return
  const meant = keys.length > SUGGESTIONS_MAX ? [] : await suggestions(draft, keys)
  throw new ZooKeeperError('BAD_ARGUMENTS', [unused.join('; '), ...meant].join('. '))
}

function failureOf(
  thrown: unknown,
  limits: AbortSignal,
  { draft, isWritten, awaited }: Progress,
  request: Request,
  sources: Sources,
): unknown {
  const { path, secrets } = sources
  const error = limits.aborted ? limits.reason : thrown
  if (!(error instanceof ZooKeeperError)) return error
  const silent = limits.aborted && error.code === 'OPERATION_TIMEOUT' ? awaited.flatMap(whyUnanswered) : []
  const why = withoutSecrets([reasonIn(error), ...silent].join('; '), request, sources)
  const issues = error.issues?.map(issue => ({ path: secrets.shown(issue.path), message: issue.message }))
  const cause = error.code === 'ABORTED' ? error.cause : undefined
  if (isWritten) {
    const message = `the change of ${path} was written, and is not undone, but it is not confirmed: ${why}`
    return new ZooKeeperError('NOT_CONFIRMED', message, { path, cause, outcome: 'unknown' })
  }
  const outcome = draft?.isSent && thrown instanceof ZooKeeperError ? thrown.outcome : 'not-applied'
  const state = outcome === 'unknown' ? `the change of ${path} may have been written` : `nothing was written to ${path}`
  return new ZooKeeperError(silent.length > 0 ? 'NOT_CHECKED' : error.code, `${state}: ${why}`, {
    path,
    cause,
    outcome,
    issues,
  })
}

/** The names inside a secret are secret too. */
function withoutSecrets(text: string, { keys }: Request, { secrets }: Sources): string {
  const inside = keys.flatMap(({ names }) => names.slice(secrets.shown(names).length))
  const words = [...new Set(inside)].filter(Boolean).sort((a, b) => b.length - a.length)
  if (words.length === 0) return text
  return text.replace(new RegExp(`(?<=[./])(?:${words.map(RegExp.escape).join('|')})(?![\\w-])`, 'g'), '…')
}

/** A copy without the fields that are undefined. Throws BAD_ARGUMENTS for what JSON would change. */
function asJson(value: unknown, names: readonly string[], shown: (names: readonly string[]) => string): unknown {
  if (names.length > 2 * DEPTH_MAX)
    throw badArguments(`change: ${shown(names.slice(0, 1))} is nested more than ${2 * DEPTH_MAX} deep, or has a cycle`)
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return value
  if (Array.isArray(value)) return Array.from(value, (item, index) => asJson(item, [...names, `${index}`], shown))
  if (!isPlainObject(value))
    throw badArguments(`change: ${shown(names)} is no JSON. Give the input of the schema, such as a date as its text`)
  const fields = Object.entries(value).filter(([, part]) => part !== undefined)
  return Object.fromEntries(fields.map(([name, part]) => [name, asJson(part, [...names, name], shown)]))
}

function keysOf(value: unknown, names: readonly string[]): Key[] {
  if (!isPlainObject(value)) return [{ key: names.join('.'), names }]
  return Object.entries(value).flatMap(([name, part]) => keysOf(part, [...names, name]))
}
