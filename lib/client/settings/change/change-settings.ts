/**
 * `Settings.change` and `reset`: the instances check, one transaction writes, and the instances confirm (W23).
 * - No error has a value, or a name inside a secret.
 * - Every error says whether anything was written.
 * - The changes of one `Settings` take turns, in the order of their calls.
 */
import { reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import type { Instance } from '../../../model/messages/consumers.ts'
import { CHECK_MS, CONFIRM_MS } from '../../../model/timing.ts'
import { awaitAtMost, onLimits } from '../../../platform/waits.ts'
import { type CheckedChange, checkChange, requireCheckable, whyUnanswered } from '../../calls/change-check.ts'
import { confirmChange } from '../../calls/confirmation.ts'
import { listConsumers } from '../../calls/consumer-list.ts'
import type { Client } from '../../client.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { badArguments, callNames, checkCallOptions } from '../../values/client-options.ts'
import { raw } from '../../values/codec.ts'
import { isPlainObject } from '../../values/frozen.ts'
import type { Sources } from '../all-sources.ts'
import type { ChangeOptions, ResetOptions } from '../change-options.ts'
import { startsWith } from '../declared-keys.ts'
import { placeVariables } from '../environment.ts'
import { DEPTH_MAX, MergedSources, valueAt } from '../merged-sources.ts'
import { parseRevision } from '../revision.ts'
import { isGiven } from '../section-defaults.ts'
import { type Edit, KeyChange } from './key-change.ts'
import { checkRemoval, type Key, keyOf, refuseOverlaps, suggestions, unknownKeys } from './key-edits.ts'
import { SettingsDraft } from './settings-draft.ts'

export interface ChangeTarget {
  readonly sources: Sources & { readonly zk: Client<unknown>; readonly hasCodec: boolean }
  /** The sources of the settings in use. */
  readonly given: MergedSources
}

interface Request {
  readonly keys: readonly Key[]
  readonly replaced?: readonly Key[]
  /** Ends the message of a refusal. */
  readonly advice?: readonly string[]
  /** The names are those of an object, so a dot never joins two of them. */
  readonly isExact: boolean
  readonly isRemoval?: true
  readonly edit: Edit
  /** For the first edit of an attempt. Resolves with the keys that have no effect, as lines. */
  readonly prepare: (draft: SettingsDraft) => Promise<string[]>
}

/** With `skipUnanswered`, the time to check, and the time to confirm. */
const SKIP_MS = 1000
const resetNames = new Set([...callNames, 'revision', 'skipUnanswered'])
const changeNames = new Set([...resetNames, 'replace'])
const turns = new WeakMap<object, Promise<unknown>>()

export function changeSettings(target: ChangeTarget, values: unknown, options: ChangeOptions): Promise<void> {
  checkCallOptions(options, changeNames)
  if (!isPlainObject(values)) throw badArguments('change takes an object, such as { tls: { port: 8443 } }')
  const { sources, given } = target
  const shown = (names: readonly string[]) => sources.secrets.shown(names).join('.')
  const json = asJson(values, [], shown) as object
  const replaced = keysIn(
    options.replace ?? [],
    "change: replace takes a key, such as 'storage', or a list of keys",
  ).map(key => ({ ...key, value: valueAt(json, key.names) }))
  const missing = replaced.find(({ value }) => value === undefined)
  if (missing !== undefined)
    throw badArguments(`change: replace names ${shown(missing.names)}, which has no value. reset removes a key`)
  const leaves = keysOf(json, [])
  const keys = [...leaves, ...replaced.filter(({ names }) => !leaves.some(leaf => startsWith(leaf.names, names)))]
  if (keys.length === 0) throw badArguments('change: objects merge, so {} changes nothing. reset removes a key')
  for (const [path, { origin }] of given.parts().filter(([, { origin }]) => origin.from === 'environment'))
    if (keys.some(({ names }) => names.every((name, depth) => name === (path[depth] ?? name))))
      throw badArguments(`change: this process gets ${shown(path)} from ${origin.at}. Leave it out, or change that`)
  const entries = Object.entries(json).map(([name, value]) => ({ names: [name], value }))
  const edit: Edit = draft => draft.set(entries, replaced)
  const prepare = (draft: SettingsDraft) => edit(draft).then(() => [])
  const advice = adviceOnDefaults(sources, replaced, json)
  return perform(target, { keys, replaced, advice, isExact: true, edit, prepare }, options)
}

/** The tree cannot remove a key of the option `defaults`, so a strict union may refuse the replaced object. */
function adviceOnDefaults({ putDefaults, secrets }: Sources, replaced: readonly Key[], json: object): string[] {
  if (replaced.length === 0) return []
  const defaults = new MergedSources()
  putDefaults(defaults)
  const staying = defaults
    .parts()
    .filter(([path]) => replaced.some(({ names }) => startsWith(path, names)) && !isGiven(json, path))
  const names = [...new Set(staying.map(([path]) => secrets.shown(path).join('.')))].join(', ')
  return names ? [`The option defaults still adds ${names}. To replace that too, move the default into the schema`] : []
}

export function resetSettings(target: ChangeTarget, given: unknown, options: ResetOptions): Promise<void> {
  checkCallOptions(options, resetNames)
  const refusal = "reset takes a key, such as 'tls.port', or a list of keys"
  const keys = keysIn(given, refusal)
  if (keys.length === 0) throw badArguments(refusal)
  // An optional setting without a value is in no instance's list of keys.
  const isOwn = ({ names: parts }: Key): boolean =>
    placeVariables([{ name: '', text: '', parts, isDerived: false }], target.given, target.sources.schema)[0]!.isAsked
  const prepare = async (draft: SettingsDraft): Promise<string[]> => {
    const absent = (await draft.unset(keys)).filter(key => !isOwn(key))
    return unknownKeys(draft, absent)
  }
  return perform(target, { keys, isExact: false, isRemoval: true, edit: draft => draft.unset(keys), prepare }, options)
}

function keysIn(given: unknown, refusal: string): Key[] {
  const words: unknown[] = [given].flat()
  if (!words.every(word => typeof word === 'string')) throw badArguments(refusal)
  const keys = words.map(keyOf)
  refuseOverlaps(keys)
  return keys
}

async function perform({ sources }: ChangeTarget, request: Request, options: ResetOptions): Promise<void> {
  const { path, hasCodec } = sources
  const { timeout, skipUnanswered = false } = options
  if (typeof skipUnanswered !== 'boolean') throw badArguments('skipUnanswered must be true or false')
  const revision = options.revision === undefined ? undefined : parseRevision(options.revision)
  const zk = sources.zk.withCodec(raw)
  const { clock, queuedCalls, durability, warn } = internalsOf(zk)
  const limits = new AbortController()
  const { signal } = limits
  const ms = timeout ?? queuedCalls.timeoutMs
  const cleanUp = onLimits(clock, { ms, signal: options.signal, isAwaited: true }, limit =>
    limits.abort(
      limit === 'signal'
        ? new ZooKeeperError('ABORTED', 'aborted by its signal', { cause: options.signal?.reason })
        : new ZooKeeperError('OPERATION_TIMEOUT', `not done after ${ms} ms`),
    ),
  )
  const first = new SettingsDraft(zk, path, signal, { isExact: request.isExact, isJsonOnly: hasCodec })
  const change = new KeyChange(first, {
    keys: [...request.keys, ...(request.replaced ?? [])],
    revision,
    repeatsConflicts: true,
  })
  let awaited: readonly Instance[] = []
  const waiting = (usualMs: number) => ({
    timeoutMs: skipUnanswered ? Math.min(SKIP_MS, ms / 4) : (timeout ?? usualMs),
    signal,
    onRound: (open: readonly Instance[]) => {
      awaited = open
    },
  })
  const warnings = new Set<string>()
  const former = turns.get(sources) ?? Promise.resolve()
  const turn = Promise.withResolvers<void>()
  turns.set(
    sources,
    former.then(() => turn.promise),
  )
  try {
    await awaitAtMost(clock, { signal }, former, () => signal.throwIfAborted())
    await change.write(async draft => {
      // The list waits a second for a frozen member already.
      const silentSince = skipUnanswered ? clock.now() : undefined
      // The list needs the command's rights, so it also refuses a call that changes nothing.
      const [unknown, present] = await Promise.all([request.prepare(draft), listConsumers(zk, path, { signal })])
      return async () => {
        requireCheckable(draft.znodes)
        const replaced = request.replaced?.map(({ key }) => key)
        const asking = { ...waiting(CHECK_MS), present, replaced, skipUnanswered, silentSince }
        const ask = () => checkChange(zk, path, draft.znodes, asking)
        const check = request.isRemoval ? () => checkRemoval(draft, request.keys, ask) : ask
        const checked = draft.znodes.length === 0 ? undefined : await check()
        awaited = []
        await requirePassed(draft, request, checked, unknown)
        for (const warning of checked?.warnings ?? []) warnings.add(warning)
        return true
      }
    })
    const { draft } = change
    // An earlier call may have written it, and have given up on the store.
    if (!draft.hasChanges) await durability.stored(undefined, signal)
    const { written, isStillInTree } = change.toConfirm(request.edit)
    // The instances that used the change at its check may have stopped since.
    const confirming = { ...waiting(CONFIRM_MS), isStillInTree, mayBeUnused: true }
    const { problems, leftOut } = await confirmChange(zk, written, confirming)
    for (const warning of leftOut) warnings.add(warning)
    if (problems.length > 0) throw new ZooKeeperError('NOT_CONFIRMED', problems.join('; '))
  } catch (error) {
    throw failureOf(error, signal, change, awaited, request, sources)
  } finally {
    cleanUp()
    turn.resolve()
    for (const warning of warnings) warn(withoutSecrets(warning, request, sources), { path })
  }
}

async function requirePassed(
  draft: SettingsDraft,
  { keys, advice = [] }: Request,
  checked: CheckedChange | undefined,
  unknown: readonly string[],
): Promise<void> {
  const { instances = [], refusals = [], unanswered = [], cannotAsk } = checked ?? {}
  if (refusals.length > 0) {
    const findings = instances.flatMap(({ consumers }) => consumers.flatMap(each => each.findings))
    const distinct = new Map(findings.filter(({ kind }) => kind === 'refused').map(each => [each.name, each]))
    const pathOf = (name: string) => keys.find(({ key }) => key === name)?.names ?? name.split('.').filter(Boolean)
    const issues = [...distinct.values()].flatMap(({ name, why: message = 'is refused', drops = [name] }) =>
      drops.map(each => ({ path: pathOf(each), message })),
    )
    const remedy = checked?.hasDrops ? ['Give those keys too, or name the section in the option replace'] : advice
    throw new ZooKeeperError('INVALID_DATA', [refusals.join('; '), ...remedy].join('. '), { issues })
  }
  if (unanswered.length > 0)
    throw new ZooKeeperError(cannotAsk ? 'UNIMPLEMENTED' : 'NOT_CHECKED', unanswered.join('; '))
  const unused = [...(checked?.unused ?? []), ...unknown]
  if (unused.length === 0) return
  const meant = await suggestions(draft, keys)
  throw new ZooKeeperError('BAD_ARGUMENTS', [unused.join('; '), ...meant].join('. '))
}

function failureOf(
  thrown: unknown,
  limits: AbortSignal,
  change: KeyChange,
  awaited: readonly Instance[],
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
  if (change.isWritten) {
    const message = `the change of ${path} was written, and is not undone, but it is not confirmed: ${why}`
    return new ZooKeeperError('NOT_CONFIRMED', message, { path, cause, outcome: 'unknown' })
  }
  const outcome = change.isInDoubt ? 'unknown' : 'not-applied'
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
