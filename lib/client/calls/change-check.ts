/** Asks the instances that follow a path what they would make of a change, before it is written (W18). */
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type {
  CandidateZnode,
  ConsumerList,
  ConsumerState,
  Finding,
  Instance,
  TypedText,
  Verdict,
} from '../../model/messages/consumers.ts'
import { isWithin } from '../../model/tree/path.ts'
import type { Client } from '../client.ts'
import { internalsOf } from '../session/client-internals.ts'
import type { Stat } from '../values/stat.ts'
import {
  type AwaitOptions,
  awaitAnswers,
  type ChangedZnode,
  concerns,
  isAwaited,
  linesOf,
  subjectOf,
  unusedByAll,
  warningsOfLeftOut,
  whereUnused,
} from './confirmation.ts'
import { acrossConnections, askConsumers, listConsumers, noteOf, serverPathOf } from './consumer-list.ts'

/** In Base64, it must fit into a frame between members. */
const CANDIDATE_KIB_MAX = 350

export interface ProposedZnode extends ChangedZnode {
  /** Null deletes the znode. */
  readonly data?: Uint8Array | null
  /** In place of `data`: asks only for the types of these values. */
  readonly texts?: readonly TypedText[]
}

export interface CheckedChange extends Verdict {
  readonly instances: readonly Instance[]
  /** An instance refuses because the change would drop defaults of its schema. */
  readonly hasDrops?: true
  /** The server of this session knows no checks. */
  readonly cannotAsk?: true
}

interface CheckOptions extends AwaitOptions {
  /** The result of `listConsumers`, if the caller has asked for it beside a fresh read. */
  readonly present?: ConsumerList
  /** The keys below `path` that the change replaces, so that they may lose the schema's defaults. '' is all of it. */
  readonly replaced?: readonly string[] | undefined
  /** If any instance answers, those that do not are only warnings. @default false */
  readonly skipUnanswered?: boolean | undefined
}

/**
 * Resolves when all instances have answered, or after `timeoutMs`. Rejects with NO_AUTH without the right to write.
 *
 * @param path the znodes are at or below it
 */
export async function checkChange(
  zk: Client,
  path: string,
  proposed: readonly ProposedZnode[],
  options: CheckOptions,
): Promise<CheckedChange> {
  const znodes = proposed.map(each => ({ ...each, path: serverPathOf(zk, each.path) }))
  try {
    const { instances: all, watchers, leftOut } = await answersTo(zk, path, znodes, options)
    const skipped = options.skipUnanswered && !all.every(isAwaited) ? all.filter(isAwaited) : []
    const instances = all.filter(each => !skipped.includes(each))
    const verdict = verdictOf(instances, serverPathOf(zk, path), znodes, watchers)
    const warnings = [...verdict.warnings, ...leftOut, ...skipped.flatMap(whyUnanswered)]
    const hasDrops = instances.some(({ consumers }) =>
      consumers.some(({ findings }) => findings.some(one => one.drops)),
    )
    return { ...verdict, instances, warnings, ...(hasDrops && { hasDrops }) }
  } catch (error) {
    if (!hasCode(error, 'UNIMPLEMENTED') && !hasCode(error, 'DATA_TOO_LARGE')) throw error
    const unchecked = { instances: [], refusals: [], unanswered: [(error as Error).message], unused: [], warnings: [] }
    return hasCode(error, 'UNIMPLEMENTED') ? { ...unchecked, cannotAsk: true } : unchecked
  }
}

async function answersTo(zk: Client, path: string, znodes: readonly ProposedZnode[], options: CheckOptions) {
  const { signal } = options
  const { random, lastZxidSeen } = internalsOf(zk)
  const follows = (consumer: ConsumerState) => znodes.some(znode => isWithin(znode.path, consumer.path))
  const id = `${random.uint32()}-${random.uint32()}`
  // This fails at Apache ZooKeeper, which could log the path that has the candidate.
  const listed = () => Promise.all([zk.sync('/', { signal }), listConsumers(zk, path, { signal })])
  const present = options.present ?? (await acrossConnections(listed))[1]
  const since = lastZxidSeen()
  const isFollowed = present.instances.some(each => each.silence !== undefined || each.consumers.some(follows))
  if (!isFollowed) return { instances: [], watchers: present.watchers, leftOut: warningsOfLeftOut(present.leftOut) }
  const question = { id, candidate: candidateOf(znodes) }
  const replaced = options.replaced?.map(key => fullKey(serverPathOf(zk, path), key)) ?? []
  const answerOf = (consumer: ConsumerState): ConsumerState => ({
    ...consumer,
    findings: consumer.findings.flatMap(each => withoutReplaced(each, consumer.path, replaced)),
    isCurrent: consumer.question !== 'open',
  })
  const refusing = new Map<string, Instance>()
  const round = async (): Promise<ConsumerList> => {
    const list = await askConsumers(zk, path, question, { since, signal })
    const instances = list.instances.map(each => ({ ...each, consumers: each.consumers.filter(follows).map(answerOf) }))
    // A refusal stands even if its instance then goes silent, and is skipped.
    for (const each of instances) if (notesOf(each, 'refused', znodes).length > 0) refusing.set(each.id, each)
    return { ...list, instances: [...instances.filter(each => !refusing.has(each.id)), ...refusing.values()] }
  }
  return awaitAnswers(zk, round, () => true, options)
}

/** A key with the names of its znode before it, and a dot after each name. @example fullKey('/a', 'b') // '.a.b.' */
export function fullKey(path: string, key = ''): string {
  return `${path === '/' ? '' : path.replaceAll('/', '.')}.${key && `${key}.`}`
}

/** @param replaced as `fullKey` gives them */
function withoutReplaced(finding: Finding, path: string, replaced: readonly string[]): Finding[] {
  const isReplaced = (key: string) => replaced.some(each => fullKey(path, key).startsWith(each))
  if (finding.drops === undefined) return [finding]
  return isReplaced(finding.name) || finding.drops.every(isReplaced) ? [] : [finding]
}

/** Why a change has not passed its check. Empty if it has. */
export function objectionsOf({ refusals, unanswered, unused }: Verdict): string[] {
  return [...refusals, ...unanswered, ...unused]
}

/** Unlike a version, the zxid also tells a znode from a recreated one. The write must still name the version. */
export async function requireUnchanged(zk: Client, path: string, seen: Stat | undefined, signal: AbortSignal) {
  if ((await zk.exists(path, { signal, fresh: true }))?.mzxid !== seen?.mzxid) throw overtaken(path)
}

export function overtaken(path: string): ZooKeeperError {
  const why = `another client has changed ${path} meanwhile, so nothing was written`
  return new ZooKeeperError('BAD_VERSION', why, { path })
}

/** Throws DATA_TOO_LARGE, which `checkChange` reports as no answer. */
export function requireCheckable(znodes: readonly ProposedZnode[]): void {
  candidateOf(znodes)
}

function candidateOf(znodes: readonly ProposedZnode[]): CandidateZnode[] {
  const candidate = znodes.map(({ path, data, texts }) => ({ path, data: data ? data.toBase64() : data, texts }))
  if (new TextEncoder().encode(JSON.stringify(candidate)).length <= (CANDIDATE_KIB_MAX * 1024 * 4) / 3) return candidate
  throw new ZooKeeperError('DATA_TOO_LARGE', `the instances can check a change of at most ${CANDIDATE_KIB_MAX} KiB`)
}

function verdictOf(
  instances: readonly Instance[],
  path: string,
  znodes: readonly ChangedZnode[],
  watchers: number,
): Verdict {
  const notes = (kind: string) => linesOf(instances, each => notesOf(each, kind, znodes))
  const unanswered = [...instances.flatMap(whyUnanswered), ...notes('unreadable')]
  const consumers = instances.flatMap(each => each.consumers)
  // A schema never sees a value that is overridden, so that is no check of it.
  const unused = unanswered.length > 0 ? undefined : whereUnused({ path, znodes }, consumers, ['unused', 'overridden'])
  const warnings = [...notes('overridden'), ...(unused?.warnings ?? [])]
  if (unused?.problems.length === 0) warnings.push(...znodes.flatMap(znode => onlyMirrored(znode, consumers)))
  if (watchers > 0) warnings.push(`other clients watch ${path}, and cannot check a change: ${watchers}`)
  return {
    refusals: notes('refused'),
    unanswered,
    unused: unused?.problems ?? [],
    warnings,
  }
}

/** A mirror takes any key, so it would hide a mistyped setting. */
function onlyMirrored(znode: ChangedZnode, consumers: readonly ConsumerState[]): string[] {
  const others = consumers.filter(({ kind, path }) => kind !== 'mirror' && isWithin(znode.path, path))
  return unusedByAll(znode, others, ['unused']).map(line => `${line} as a setting; only a mirror gets it`)
}

export function whyUnanswered(instance: Instance): string[] {
  const { silence = 'it is frozen or blocked, or its check does not end', consumers } = instance
  if (isAwaited(instance)) return [`${subjectOf(instance)} did not answer: ${silence}`]
  const isOld = consumers.some(({ question }) => question === undefined)
  return isOld ? [`${subjectOf(instance)} cannot answer: its release of vivarium is too old`] : []
}

/** The answered findings of one kind that concern the change. */
function notesOf(instance: Instance, kind: string, znodes: readonly ChangedZnode[]): string[] {
  const isOfField = kind === 'overridden'
  return instance.consumers
    .flatMap(({ question, findings }) => (question === 'answered' ? findings : []))
    .filter(finding => finding.kind === kind)
    .filter(
      finding => !isOfField || znodes.some(({ path, fields }) => fields.some(one => concerns(finding, path, one))),
    )
    .map(noteOf)
}
