/** The recipes as the admin page shows them, read with the code of each recipe. Locks are in lock-view.ts. */

import { op } from '../../../client/calls/transaction.ts'
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import type { Rows } from '../../../model/messages/inspection.ts'
import { queueFigures } from '../../../model/tree/background-work.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { busPartOf } from '../../../model/tree/recipe-marks.ts'
import { memberOf } from '../../../recipes/groups/group.ts'
import { deliveriesOf, QueueLayout } from '../../../recipes/queue/queue-layout.ts'
import { countAt, spentIn, TOKENS, tokenRecord } from '../../../recipes/rate-limiter/token-record.ts'
import { cronTimes } from '../../../recipes/schedule/cron-times.ts'
import { REQUEST } from '../../../recipes/schedule/requested-run.ts'
import { readState, type SavedState } from '../../../recipes/schedule/schedule-state.ts'
import type {
  InstanceView,
  LettersView,
  LetterView,
  LimitView,
  QueueView,
  RunView,
  ScheduleView,
  ServiceView,
} from '../page/answers.ts'
import { searchItems } from './item-search.ts'
import { lockView } from './lock-view.ts'
import { readFound } from './recipe-search.ts'
import {
  ifReadable,
  isBus,
  jsonOf,
  namesAt,
  pageIn,
  previewOf,
  shortened,
  statView,
  type TreeReads,
} from './tree-reads.ts'
import { contentsOfQueue } from './work-view.ts'

/** More than the recipes keep of an error. */
const ERROR_LENGTH_MAX = 4000
const SERVICES_SHOWN = 50
const INSTANCES_SHOWN = 20
/** For the service whose whole path is the filter. */
const INSTANCES_SHOWN_ALONE = 500

/** Services: each `Group` with its members, read as the recipe reads them. The instances of buses come last. */
export async function servicesView(reads: TreeReads, filter: string): Promise<Rows<ServiceView>> {
  const found = await reads.find('groups', filter)
  const ofBuses = new Set<string>()
  for (const path of found.rows) {
    const [first] = path.endsWith('/instances') ? await namesAt(reads, path) : []
    const part = first === undefined ? undefined : busPartOf(joinPath(path, first))
    if (part !== undefined && (await isBus(reads.zk, part.bus))) ofBuses.add(path)
  }
  const serviceAt = async (path: string): Promise<ServiceView | undefined> => {
    const names = await namesAt(reads, path)
    const shown = names.slice(0, path === filter ? INSTANCES_SHOWN_ALONE : INSTANCES_SHOWN)
    const read = await Promise.all(shown.map(name => instanceAt(reads, joinPath(path, name))))
    const rows = read.filter(instance => instance !== undefined)
    const total = names.length - (shown.length - rows.length)
    return rows.length === 0
      ? undefined
      : { path, instances: { rows, total, partial: false }, ...(ofBuses.has(path) && { isBus: true }) }
  }
  return readFound(found, SERVICES_SHOWN, serviceAt, ofBuses)
}

async function instanceAt({ zk }: TreeReads, path: string): Promise<InstanceView | undefined> {
  const found = await ifReadable(zk.get(path))
  const session = found && statView(found.stat).owner
  if (found === undefined || session === undefined) return undefined
  const { name, address = '', health, data } = memberOf(path, found.value, found.stat)
  return { path, name, address: shortened(address), health, data: textOfData(data), since: found.stat.ctime, session }
}

function textOfData(data: unknown): string {
  try {
    return shortened(typeof data === 'string' ? data : (JSON.stringify(data) ?? ''))
  } catch {
    // JSON.parse takes deeper nesting than JSON.stringify does.
    return '…'
  }
}

const QUEUES_SHOWN = 100
const LETTERS_A_PAGE = 20

/** Queues and their dead letters. */
export async function queuesView(reads: TreeReads, filter: string): Promise<Rows<QueueView>> {
  return readFound(await reads.find('queues', filter), QUEUES_SHOWN, path => queueView(reads, path))
}

/** Undefined if the path is no queue. */
export async function queueView(reads: TreeReads, path: string): Promise<QueueView | undefined> {
  const contents = await contentsOfQueue(reads, path)
  if (contents === undefined) return undefined
  const { waiting, running, delayed, dead, pausedAt } = queueFigures(path, contents, reads.now)
  return { path, waiting, inProgress: running, delayed, dead, pausedAt, upTo: contents.upTo }
}

export async function lettersView(reads: TreeReads, path: string, offset: number, text: string): Promise<LettersView> {
  const layout = new QueueLayout(path)
  const [queue, all] = await Promise.all([queueView(reads, path), namesAt(reads, layout.dead)])
  const { ids, search } = await searchItems(reads, layout, all, text)
  const page = pageIn(ids, offset, LETTERS_A_PAGE)
  const letters = await Promise.all(page.rows.map(id => letterView(reads, layout, id)))
  return { ...page, queue, search, rows: letters.filter(letter => letter !== undefined) }
}

async function letterView({ zk }: TreeReads, layout: QueueLayout, id: string): Promise<LetterView | undefined> {
  const path = layout.entry(id)
  const [letter, item] = await Promise.all([ifReadable(zk.get(layout.letter(id))), ifReadable(zk.get(path))])
  if (letter === undefined) return undefined
  const { reason, taker } = jsonOf(letter.value)
  return {
    ...{
      id,
      path,
      value: item && previewOf(item.value),
      reason: shortened(reason, ERROR_LENGTH_MAX),
      taker: shortened(taker),
    },
    ...{ deliveries: item && deliveriesOf(item.stat), since: letter.stat.ctime },
  }
}

const SCHEDULES_SHOWN = 100

/** Schedules with their last, current and next run. Any client can write a state, so each field is checked. */
export async function schedulesView(reads: TreeReads, filter: string): Promise<Rows<ScheduleView>> {
  return readFound(await reads.find('schedules', filter), SCHEDULES_SHOWN, async path => {
    const saved = await ifReadable(reads.zk.get(joinPath(path, 'state')))
    const state = readState(new TextDecoder().decode(saved?.value))
    if (typeof state?.cron !== 'string') return undefined
    const [cron, timeZone] = [shortened(state.cron), shortened(state.timeZone)]
    const [election, request] = await Promise.all([
      lockView(reads, joinPath(path, 'leader'), 1),
      ifReadable(reads.zk.exists(joinPath(path, REQUEST))),
    ])
    return {
      ...{ path, cron, timeZone, running: runView(state.running), last: runView(state.last) },
      next: nextRun(cron, timeZone, reads.now),
      requestedAt: request?.ctime,
      leader: election?.holders.rows[0]?.name,
      processes: election === undefined ? 0 : election.holders.total + election.waiters.total,
    }
  })
}

function runView(run: Partial<NonNullable<SavedState['last']>> | undefined): RunView | undefined {
  if (typeof run?.began !== 'number') return undefined
  const { began, ended, attempt, by, outcome, error } = run
  return {
    began,
    tookMs: typeof ended === 'number' ? ended - began : undefined,
    attempt: typeof attempt === 'number' ? attempt : 1,
    ...{ by: shortened(by), outcome: shortened(outcome), error: shortened(error, ERROR_LENGTH_MAX) },
  }
}

/** Undefined for an invalid expression or time zone, which any client may have written. */
function nextRun(cron: string, timeZone: string, now: number): number | undefined {
  try {
    return cronTimes(cron, timeZone).next(now)
  } catch (error) {
    if (hasCode(error, 'BAD_ARGUMENTS')) return undefined
    throw error
  }
}

const LIMITS_SHOWN = 20
const FOLDERS_MAX = 64
/** The limiters of one answer share this many reads. */
const KEYS_READ_MAX = 10_000
/** A record has at most about 10 KB, so this many fit into an answer. */
const KEYS_AT_ONCE = 50
const KEYS_SHOWN = 5
/** For the limiter whose whole path is the filter. */
const KEYS_SHOWN_ALONE = 50

/** Rate limiters with their busiest keys. A limiter may have millions of keys, and then only some of them are read. */
export async function limitsView(reads: TreeReads, filter: string): Promise<Rows<LimitView>> {
  const found = await reads.find('limits', filter)
  const share = Math.floor(KEYS_READ_MAX / Math.min(LIMITS_SHOWN, found.rows.length))
  const keysMaxOf = (path: string) =>
    path === filter ? { read: KEYS_READ_MAX, shown: KEYS_SHOWN_ALONE } : { read: share, shown: KEYS_SHOWN }
  return readFound(found, LIMITS_SHOWN, path => limitView(reads, path, keysMaxOf(path)))
}

async function limitView(
  reads: TreeReads,
  path: string,
  keysMax: { readonly read: number; readonly shown: number },
): Promise<LimitView | undefined> {
  const root = joinPath(path, TOKENS)
  const { limit, windowMs } = jsonOf((await ifReadable(reads.zk.get(root)))?.value)
  if (typeof limit !== 'number' || typeof windowMs !== 'number') return undefined
  const folders = (await namesAt(reads, root)).slice(0, FOLDERS_MAX).map(name => joinPath(root, name))
  const stats = await Promise.all(folders.map(folder => ifReadable(reads.zk.exists(folder))))
  const sizes = stats.map(stat => stat?.numChildren ?? 0)
  // The folders whose keys are needed. Keys are spread by their hashes, so these are a fair sample.
  let keys = 0
  const needed = folders.filter((_, index) => {
    keys += sizes[index]!
    return sizes[index]! > 0 && keys - sizes[index]! < keysMax.read
  })
  const pathsIn = async (folder: string) =>
    (await namesAt(reads, folder)).slice(0, keysMax.read).map(name => joinPath(folder, name))
  const paths = (await Promise.all(needed.map(pathsIn))).flat().slice(0, keysMax.read)
  const uses: LimitView['busiest'][number][] = []
  for (let first = 0; first < paths.length; first += KEYS_AT_ONCE)
    uses.push(...(await usesAt(reads, paths.slice(first, first + KEYS_AT_ONCE), limit)))
  const busiest = uses.sort((a, b) => b.used - a.used).slice(0, keysMax.shown)
  return { path, limit, windowMs, keys, keysRead: Math.min(keys, keysMax.read), busiest }
}

async function usesAt({ zk, now }: TreeReads, paths: readonly string[], limit: number): Promise<LimitView['busiest']> {
  const records = await zk.withCodec(tokenRecord).multiRead(paths.map(path => op.get(path)))
  return records.flatMap((found, index) => {
    // The key has expired, or its record is unreadable.
    if (found instanceof ZooKeeperError) return []
    const used = Math.min(limit, countAt(spentIn(found.value, found.stat), now))
    return used === 0 ? [] : { key: shortened(found.value?.key), path: paths[index]!, used }
  })
}
