/**
 * The figures of queues and schedules, from their znodes alone. So they need no worker that is alive.
 * A peer reads them from its tree. Where no peer can, the admin page reads them as a client.
 * The layouts are those of recipes/queue/queue-layout.ts and recipes/schedule/schedule-state.ts.
 */
import { parseAs } from '../members/member-list.ts'
import type {
  InspectedQueue,
  InspectedSchedule,
  InspectedWork,
  RunningItem,
  StuckItem,
  WorkProblem,
} from '../messages/inspection.ts'
import { type TalliedState, tallyOf, wholeNumber } from './run-tally.ts'

/** An item or a run is late after this time. docs/monitoring/alerts.yml has the same limit. */
const LATE_MS = 600_000
/** A running item is stuck after this time, as in the alert VivariumQueueItemStuck. */
const STUCK_MS = 1_800_000
const PROBLEMS_MAX = 10
const TIME_DIGITS = 15
const PREFIX_LENGTH = 'entry-PPP-'.length
const DELAYED_PUT = /^entry-\d{3}-0{10}-(\d{15})-/

/** When the delay with this name in `delayed/` is over. */
export function endOfDelay(name: string): number {
  return Number(name.slice(0, TIME_DIGITS))
}

/** The item of the delay with this name. */
export function itemOfDelay(name: string): string {
  return name.slice(TIME_DIGITS + 1)
}

/** When an item that was put with a delay became due. Any other item has waited since its `ctime`. */
export function dueTimeOf(entry: string): number | undefined {
  const digits = entry.length > PREFIX_LENGTH + TIME_DIGITS ? DELAYED_PUT.exec(entry)?.[1] : undefined
  return digits === undefined ? undefined : Number(digits)
}

/** Whether one numbered item was put before another. All priorities share one counter, which wraps at 32 bits. */
export function isPutBefore(number: number, other: number | undefined): boolean {
  return other === undefined ? !Number.isNaN(number) : ((number - other) | 0) < 0
}

export function numberOf(entry: string): number {
  return dueTimeOf(entry) === undefined ? Number.parseInt(entry.slice(PREFIX_LENGTH), 10) : Number.NaN
}

/** The znodes of a queue at one moment. */
export interface QueueContents {
  /** The number of children of each folder. */
  readonly entries: number
  readonly taken: number
  readonly delayed: number
  readonly dead: number
  readonly delayEnds: readonly number[]
  /** Since when the oldest item without a lock has waited. Infinite if there is none. */
  readonly oldest: number
  /** The running item with the oldest lock, and the `ctime` of that. */
  readonly oldestRun?: RunningItem | undefined
  /** The `ctime` of the znode `paused`, if it exists. */
  readonly pausedAt?: number | undefined
}

/** Only a taker ends a delay, so an item whose delay is over counts as waiting although it is still locked. */
export function queueFigures(path: string, contents: QueueContents, now: number): InspectedQueue {
  const { entries, taken, delayed, dead } = contents
  let { oldest } = contents
  let due = 0
  for (const end of contents.delayEnds) {
    if (!(end <= now)) continue
    due++
    oldest = Math.min(oldest, end)
  }
  due = Math.min(due, delayed)
  return {
    path,
    waiting: Math.max(0, entries - taken) + due,
    running: Math.max(0, taken - delayed - dead),
    delayed: delayed - due,
    dead,
    oldestMs: Math.max(0, now - oldest),
    ...(contents.oldestRun !== undefined && { oldestRun: contents.oldestRun }),
    ...(contents.pausedAt !== undefined && { pausedAt: contents.pausedAt }),
  }
}

interface State extends TalliedState {
  readonly since: number
  readonly next?: { readonly since?: unknown; readonly due?: unknown }
}

function isState(value: unknown): value is State {
  const { since, cron } = (value ?? {}) as { readonly since?: unknown; readonly cron?: unknown }
  return typeof since === 'number' && typeof cron === 'string'
}

export type ScheduleRuns = Omit<InspectedSchedule, 'path' | 'processes'>

/** Undefined unless the data are the state of a schedule. */
export function runsIn(data: Uint8Array | undefined): ScheduleRuns | undefined {
  const state = parseAs(isState, new TextDecoder().decode(data))
  if (state === undefined) return undefined
  const { failures, consecutiveFailures, succeeded } = tallyOf(state)
  // An earlier release advances `since`, and copies `next` unchanged.
  const next = state.next?.since === state.since ? wholeNumber(state.next.due) : undefined
  return { failures, consecutiveFailures, succeeded, next }
}

/** The totals, and the first problems by path. */
export function summarizeWork(
  queues: readonly InspectedQueue[],
  schedules: readonly InspectedSchedule[],
  now: number,
  partial = false,
): InspectedWork {
  const problems: WorkProblem[] = []
  const stuck: StuckItem[] = []
  const items = { waiting: 0, running: 0, dead: 0 }
  for (const { path, waiting, running, dead, oldestMs, oldestRun, pausedAt } of queues) {
    items.waiting += waiting
    items.running += running
    items.dead += dead
    if (pausedAt !== undefined) problems.push({ path, kind: 'paused', count: waiting, since: pausedAt })
    else if (oldestMs > LATE_MS) problems.push({ path, kind: 'backlog', count: waiting, since: now - oldestMs })
    if (dead > 0) problems.push({ path, kind: 'dead-letters', count: dead })
    if (oldestRun && now - oldestRun.since > STUCK_MS) stuck.push({ path, kind: 'stuck', ...oldestRun })
  }
  for (const { path, consecutiveFailures: count, succeeded, processes, next = now } of schedules) {
    if (count > 0) problems.push({ path, kind: 'failing', count, succeeded })
    if (processes === 0) problems.push({ path, kind: 'no-process' })
    else if (now - next > LATE_MS) problems.push({ path, kind: 'overdue', since: next })
  }
  const firstOf = <Row extends { readonly path: string }>(all: Row[]) => {
    const rows = all.sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path)).slice(0, PROBLEMS_MAX)
    return { rows, total: all.length, partial }
  }
  return {
    queues: queues.length,
    schedules: schedules.length,
    ...items,
    problems: firstOf(problems),
    ...(stuck.length > 0 && { stuck: firstOf(stuck) }),
  }
}
