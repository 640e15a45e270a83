/**
 * Waits until the instances that follow a path have applied a change. In doubt, a change is not confirmed.
 * An instance counts while it has a session (W24). If it stops, its last answer stands.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import {
  type ConsumerList,
  type ConsumerState,
  endOf,
  type Finding,
  type Instance,
} from '../../model/messages/consumers.ts'
import { isWithin } from '../../model/tree/path.ts'
import { backOff, pause } from '../../platform/waits.ts'
import { isTransient } from '../channel/retry.ts'
import type { Client } from '../client.ts'
import { internalsOf } from '../session/client-internals.ts'
import { jsonReading } from '../settings/readings.ts'
import { isPlainObject } from '../values/frozen.ts'
import { acrossConnections, listConsumers, noteOf, serverPathOf, whyLeftOut } from './consumer-list.ts'

/** Most instances answer at once. */
const FIRST_POLL_MS = 2
const POLL_MS = 150
/** An instance that leaves sooner has stopped. One that leaves after this long without an answer may be frozen. */
const LEAVE_MS = 1000
const NAMES_SHOWN = 10

export interface ChangedZnode {
  readonly path: string
  /** The dotted names of the changed fields of its JSON. The name '' is the whole value. */
  readonly fields: readonly string[]
}

export interface Change {
  readonly path: string
  /** The znodes below `path` are part of it. */
  readonly isRecursive: boolean
  /** Of its last write, or a later one. */
  readonly zxid: bigint
  readonly znodes: readonly ChangedZnode[]
}

export interface Confirmation {
  readonly instances: readonly Instance[]
  /** Why the change is not confirmed. Empty if it is. */
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
  /** A line for each instance that has no session, and may still use the old values. */
  readonly leftOut: readonly string[]
}

type Answers = Pick<ConsumerList, 'instances' | 'watchers' | 'ended'> & Pick<Confirmation, 'leftOut'>
type Objections = Pick<Confirmation, 'problems' | 'warnings'>

export interface AwaitOptions {
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** Once only silent instances are awaited, `timeoutMs` counts from this earlier time of the clock. */
  readonly silentSince?: number | undefined
  /** Gets the instances that have not answered so far. */
  readonly onRound?: ((awaited: readonly Instance[]) => void) | undefined
}

interface ConfirmOptions extends AwaitOptions {
  /** A change that no instance follows or uses counts as confirmed, with a warning. */
  readonly mayBeUnused?: boolean | undefined
  /** Called last, because what the instances have applied may be a later change. */
  isStillInTree(): Promise<boolean>
}

/** Resolves when all instances have answered, or after `timeoutMs`. */
export async function confirmChange(
  zk: Client,
  given: Change,
  { isStillInTree, mayBeUnused = false, ...options }: ConfirmOptions,
): Promise<Confirmation> {
  const { signal } = options
  const znodes = given.znodes.map(each => ({ ...each, path: serverPathOf(zk, each.path) }))
  const change = { ...given, path: serverPathOf(zk, given.path), znodes }
  const round = () => listConsumers(zk, given.path, { since: given.zxid, signal })
  const follows = ({ path }: ConsumerState) => change.isRecursive || isWithin(change.path, path)
  const { instances, watchers, ended, leftOut } = await awaitAnswers(zk, round, follows, options)
  const { problems, warnings } = verdictOf(instances, change, watchers, mayBeUnused)
  const verdict = { instances, leftOut, problems, warnings: [...warnings, ...warningsOfEnded(change.path, ended)] }
  // The reads follow the sync in their session.
  const [, isInTree] = await acrossConnections(() => Promise.all([zk.sync('/', { signal }), isStillInTree()]))
  if (isInTree) return verdict
  return { ...verdict, problems: [`a later change of ${change.path} has replaced this one`] }
}

/** Repeats `round` until no instance is awaited, or for `timeoutMs`. */
export async function awaitAnswers(
  zk: Client,
  round: () => Promise<ConsumerList>,
  follows: (consumer: ConsumerState) => boolean,
  { timeoutMs, signal, silentSince, onRound }: AwaitOptions,
): Promise<Answers> {
  const { clock } = internalsOf(zk)
  const deadline = clock.now() + timeoutMs
  const awaited = new Map<string, { instance: Instance; since: number; until: number }>()
  const answered = new Map<string, Instance>()
  for (let polls = 0; ; await pause(clock, backOff(polls++, FIRST_POLL_MS, POLL_MS), signal)) {
    const since = clock.now()
    const list = await round().catch(error => {
      if (!(error instanceof ZooKeeperError && isTransient(error.code)) || clock.now() >= deadline) throw error
    })
    if (list === undefined) continue
    const instances = concerned(list, follows)
    const open = new Map(instances.filter(isAwaited).map(each => [each.id, each]))
    onRound?.([...open.values()])
    for (const [id, instance] of open) awaited.set(id, { instance, since, ...awaited.get(id), until: clock.now() })
    for (const id of [...list.uninvolved, ...list.instances.map(({ id }) => id)]) if (!open.has(id)) awaited.delete(id)
    for (const each of instances) if (!open.has(each.id)) answered.set(each.id, each)
    const areSilent = silentSince !== undefined && open.values().every(({ silence }) => silence !== undefined)
    // A silent member prolongs a round, and the answers of the others are from its start.
    if (open.size > 0 && since < (areSilent ? silentSince + timeoutMs : deadline)) continue
    const dropped = [...awaited.values()]
      .filter(({ instance, since, until }) => !open.has(instance.id) && until - since >= LEAVE_MS)
      .map(({ instance }) => ({ ...instance, silence: 'it did not answer until its session ended' }))
    const listed = new Set(instances.map(({ id }) => id))
    // The next instance of that service would give the same answer.
    const stopped = [...answered.values()].filter(({ id }) => !listed.has(id))
    const leftOut = warningsOfLeftOut([...dropped, ...(list.leftOut ?? [])])
    return { instances: [...instances, ...stopped], watchers: list.watchers, ended: list.ended, leftOut }
  }
}

export function warningsOfLeftOut(members: ConsumerList['leftOut'] = []): string[] {
  const distinct = new Map(members.map(each => [each.name, each]))
  return Array.from(distinct.values(), each => `${subjectOf(each)} is left out: ${whyLeftOut(each.silence)}`)
}

/** These are only warnings, because the application may have replaced such settings without closing them. */
export function warningsOfEnded(path: string, members: ConsumerList['ended'] = []): string[] {
  return members.map(member => `at ${member}, ${endOf([path])}`)
}

export function subjectOf({ service, name }: Instance): string {
  return service === undefined ? name : `${service} at ${name}`
}

/** One line for each distinct note, with the instances that have it. */
export function linesOf(instances: readonly Instance[], notesOf: (instance: Instance) => string[]): string[] {
  const notes = instances.flatMap(instance => [...new Set(notesOf(instance))].map(note => ({ instance, note })))
  return Array.from(
    Map.groupBy(notes, each => each.note),
    ([note, all]) => {
      const subjects = subjectsOf(all.map(each => each.instance))
      if (subjects.length === 1) return `${subjects[0]} ${note}`
      return `${subjects.slice(0, -1).join(', ')} and ${subjects.at(-1)} ${inPlural(note)}`
    },
  )
}

function inPlural(note: string): string {
  return note.replace(/^(refuse|override)s /, '$1 ').replace(/^did not answer: it /, 'did not answer: each ')
}

/** One for each service, such as `orders at web-1, web-2`. */
function subjectsOf(instances: readonly Instance[]): string[] {
  const distinct = [...new Map(instances.map(each => [subjectOf(each), each])).values()]
  const subjects = [...Map.groupBy(distinct.slice(0, NAMES_SHOWN), each => each.service)].flatMap(([service, all]) => {
    const names = all.map(({ name }) => name)
    return service === undefined ? names : `${service} at ${names.join(', ')}`
  })
  if (distinct.length > NAMES_SHOWN) subjects.push(`${distinct.length - NAMES_SHOWN} more`)
  return subjects
}

export function isAwaited({ silence, consumers }: Instance): boolean {
  return silence !== undefined || consumers.some(({ isCurrent }) => !isCurrent)
}

function concerned({ instances }: ConsumerList, follows: (consumer: ConsumerState) => boolean): Instance[] {
  return instances
    .map(each => ({ ...each, consumers: each.consumers.filter(follows) }))
    .filter(({ consumers, silence }) => consumers.length > 0 || silence !== undefined)
}

function verdictOf(instances: readonly Instance[], change: Change, watchers: number, mayBeUnused: boolean): Objections {
  const problems = linesOf(instances, instance => {
    const { silence = 'it has not reported this change', consumers } = instance
    if (isAwaited(instance)) return [`did not answer: ${silence}`]
    return consumers.flatMap(({ findings }) => findings.filter(each => blocks(each, change))).map(noteOf)
  })
  const warnings = watchers > 0 ? [`other clients watch ${change.path}, and cannot confirm a change: ${watchers}`] : []
  if (instances.some(isAwaited)) return { problems, warnings }
  const consumers = instances.flatMap(each => each.consumers)
  const unused = whereUnused(change, consumers, ['unused'])
  if (mayBeUnused) return { problems, warnings: [...warnings, ...unused.warnings, ...unused.problems] }
  return { problems: [...problems, ...unused.problems], warnings: [...warnings, ...unused.warnings] }
}

/** The paths of a change that no consumer follows, and the fields for which each has a finding of these kinds. */
export function whereUnused(
  change: Pick<Change, 'path' | 'znodes'>,
  consumers: readonly ConsumerState[],
  kinds: readonly Finding['kind'][],
): Objections {
  const problems: string[] = []
  const warnings: string[] = []
  const consumersOf = (znode: ChangedZnode) => consumers.filter(({ path }) => isWithin(znode.path, path))
  const unfollowed = change.znodes.filter(znode => consumersOf(znode).length === 0)
  const lines = unfollowed.map(({ path }) => `no instance follows ${path}`)
  if (consumers.length === 0) problems.push(`no instance follows ${change.path}`)
  else if (unfollowed.length === change.znodes.length) problems.push(...lines)
  else warnings.push(...lines)
  problems.push(...change.znodes.flatMap(znode => unusedByAll(znode, consumersOf(znode), kinds)))
  return { problems, warnings }
}

/** An override of an unchanged field does not count, and neither does a broken flag beside the changed one. */
function blocks(finding: Finding, { path, isRecursive, znodes }: Change): boolean {
  const { kind, at = path } = finding
  if (kind === 'unused') return false
  if (kind !== 'overridden') return isRecursive ? isWithin(at, path) : at === path
  return znodes.some(znode => znode.fields.some(field => concerns(finding, znode.path, field)))
}

/** Services share a znode, so a key is misspelt only if none of them uses it. */
export function unusedByAll(
  { path, fields }: ChangedZnode,
  consumers: readonly ConsumerState[],
  kinds: readonly Finding['kind'][],
): string[] {
  const isUnused = (field: string) =>
    consumers.every(({ findings }) =>
      findings.some(each => kinds.includes(each.kind) && each.at === path && concerns(each, path, field)),
    )
  const unused = consumers.length === 0 ? [] : fields.filter(isUnused)
  const explained = consumers.flatMap(({ findings }) => findings.filter(({ kind, why }) => kind === 'unused' && why))
  return unused.map(field => {
    const why = explained.find(each => concerns(each, path, field))?.why
    return `no instance uses ${field || 'the value'} of ${path}${why ? `: ${why}` : ''}`
  })
}

export function concerns({ at, field = '' }: Finding, path: string, changed: string): boolean {
  const covers = (outer: string, inner: string) => outer === '' || `${inner}.`.startsWith(`${outer}.`)
  return (at ?? path) === path && (covers(field, changed) || covers(changed, field))
}

/** The data of a znode as settings read them: JSON, or else text. */
export function settingIn(data: Uint8Array | undefined): unknown {
  const text = new TextDecoder().decode(data)
  return jsonReading(text) ?? text
}

/** The dotted names of the fields that are new or different. As in settings, only objects have fields. */
export function changedFields(before: unknown, after: unknown, names: readonly string[] = []): string[] {
  if (!isPlainObject(after))
    return after === undefined || JSON.stringify(before) === JSON.stringify(after) ? [] : [names.join('.')]
  const old = new Map(isPlainObject(before) ? Object.entries(before) : [])
  return Object.entries(after).flatMap(([name, value]) => changedFields(old.get(name), value, [...names, name]))
}
