/**
 * The queues and schedules in a peer's tree, for its metrics and the admin page.
 * - The first read searches the tree. Later ones read only the recipes that have changed.
 * - It works in slices, so the peer's batches run in between.
 * - It follows the tree only from the first read on, and stops when unread changes outnumber the znodes.
 */
import type { DataTree } from '../../core/tree/data-tree.ts'
import type { InspectedQueue, InspectedSchedule, RunningItem } from '../../model/messages/inspection.ts'
import type { Acl } from '../../model/tree/acl.ts'
import {
  dueTimeOf,
  endOfDelay,
  isPutBefore,
  itemOfDelay,
  numberOf,
  type QueueContents,
  queueFigures,
  runsIn,
  type ScheduleRuns,
} from '../../model/tree/background-work.ts'
import { joinPath, nameOf, parentOf } from '../../model/tree/path.ts'
import { childMarks, headOf } from '../../model/tree/recipe-marks.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import type { Clock } from '../../platform/clock.ts'

/** A change of a child is also a change of its parent, so every change of a recipe shows in one of these. */
const PARTS = ['entries', 'taken', 'delayed', 'dead', 'paused', 'state']
/** Work is counted in names. Reading a znode or a recipe costs as much as this many. */
const READ_COST = 20
const SLICE_COST = 10_000
const UNREAD_MIN = 10_000

export type WorkClock = Pick<Clock, 'wall' | 'afterLoop' | 'waiting'>

/** Yields the cost of each step. */
type Steps<Result = void> = Generator<number, Result, undefined>

interface Recipe {
  /** The `ctime` of its first part. */
  readonly created: number
  /** The distinct ACLs of the parts that the figures come from. */
  readonly acls: readonly Acl[]
}

export interface Indexed<Figures> extends Recipe {
  readonly figures: Figures
}

interface Work {
  readonly queues: readonly Indexed<InspectedQueue>[]
  readonly schedules: readonly Indexed<InspectedSchedule>[]
  /** The wall clock of the figures. */
  readonly now: number
}

/** A snapshot from the leader replaces the tree, and so its index. */
const indexes = new WeakMap<DataTree, WorkIndex>()

export function readWork(tree: DataTree, clock: WorkClock): Promise<Work> {
  const index = indexes.getOrInsertComputed(tree, () => new WorkIndex(tree))
  return index.read(clock)
}

/** Whether a client could find this recipe by listing its parent, and read it. */
export function isReadable(tree: DataTree, recipe: Indexed<{ path: string }>, mayRead: (acl: Acl) => boolean): boolean {
  const { path } = recipe.figures
  const mayList = (folder: string): boolean => {
    const znode = tree.get(folder)
    return znode !== undefined && mayRead(znode.acl)
  }
  return recipe.acls.every(mayRead) && mayList(parentOf(path)) && mayList(path)
}

class WorkIndex {
  readonly #tree: DataTree
  readonly #queues = new Map<string, Recipe & QueueContents>()
  readonly #schedules = new Map<string, Recipe & { readonly runs: ScheduleRuns }>()
  /** The paths at which a recipe may have changed. */
  #changed = new Set<string>()
  /** The folders of items whose names come oldest first. A loaded tree has any order, and new names are appended. */
  readonly #ordered = new WeakSet<ReadonlySet<string>>()
  #hasSearched = false
  #updating: Promise<void> | undefined

  constructor(tree: DataTree) {
    this.#tree = tree
    const stop = tree.onChange(path => {
      if (!PARTS.includes(nameOf(path))) return
      if (this.#changed.add(parentOf(path)).size <= Math.max(UNREAD_MIN, tree.size)) return
      stop()
      indexes.delete(tree)
    })
  }

  async read(clock: WorkClock): Promise<Work> {
    this.#updating ??= inSlices(this.#update(), clock).finally(() => {
      this.#updating = undefined
    })
    await this.#updating
    const now = clock.wall()
    const queues = Array.from(this.#queues, ([path, queue]) => {
      return { created: queue.created, acls: queue.acls, figures: queueFigures(path, queue, now) }
    })
    const schedules = Array.from(this.#schedules, ([path, { created, acls, runs }]) => {
      return { created, acls, figures: { path, processes: this.#tree.childCount(joinPath(path, 'leader')), ...runs } }
    })
    return { queues, schedules, now }
  }

  *#update(): Steps {
    const changed = this.#changed
    // What changes between two slices is left for the next read.
    this.#changed = new Set()
    if (!this.#hasSearched) for (const [path] of this.#tree.parents()) yield* this.#examine(path)
    this.#hasSearched = true
    for (const path of changed) yield* this.#examine(path)
  }

  *#examine(path: string): Steps {
    const schedule = this.#scheduleAt(path)
    if (schedule === undefined) this.#schedules.delete(path)
    else this.#schedules.set(path, schedule)
    const isQueue = childMarks.queues.children.every(name => this.#tree.has(joinPath(path, name)))
    if (isQueue) this.#queues.set(path, yield* this.#queueAt(path))
    else this.#queues.delete(path)
    yield READ_COST
  }

  #scheduleAt(path: string): (Recipe & { readonly runs: ScheduleRuns }) | undefined {
    const state = this.#tree.get(joinPath(path, 'state'))
    if (state === undefined || !headOf(state.data).includes(childMarks.schedules.data!)) return undefined
    const runs = runsIn(bytesOfData(state.data) ?? undefined)
    return runs && { created: state.ctime, acls: [state.acl], runs }
  }

  *#queueAt(path: string): Steps<Recipe & QueueContents> {
    const tree = this.#tree
    const folders = ['entries', 'taken', 'delayed', 'dead'].map(name => joinPath(path, name))
    const znodes = folders.flatMap(folder => tree.get(folder) ?? [])
    const acls = [...new Set(znodes.map(({ acl }) => acl))]
    const [entries = 0, taken = 0, delayed = 0, dead = 0] = folders.map(folder => tree.childCount(folder))
    const oldest = entries > taken ? yield* this.#oldestIn(path) : Number.POSITIVE_INFINITY
    const delayEnds: number[] = []
    for (const name of tree.childrenOf(joinPath(path, 'delayed'))) {
      delayEnds.push(endOfDelay(name))
      yield 1
    }
    const pausedAt = tree.get(joinPath(path, 'paused'))?.ctime
    const oldestRun = taken > delayed + dead ? yield* this.#oldestLockIn(path) : undefined
    return { created: znodes[0]!.ctime, acls, entries, taken, delayed, dead, oldest, delayEnds, pausedAt, oldestRun }
  }

  /** The names tell which locks are those of parked items, so only the others are read. */
  *#oldestLockIn(path: string): Steps<RunningItem | undefined> {
    const tree = this.#tree
    const [taken, dead] = [joinPath(path, 'taken'), tree.childrenOf(joinPath(path, 'dead'))]
    const delayed = new Set<string>()
    for (const name of tree.childrenOf(joinPath(path, 'delayed'))) {
      delayed.add(itemOfDelay(name))
      yield 2
    }
    let oldest: RunningItem | undefined
    for (const name of tree.childrenOf(taken)) {
      const lock = dead.has(name) || delayed.has(name) ? undefined : tree.get(joinPath(taken, name))
      if (lock?.owner !== undefined && (!oldest || lock.ctime < oldest.since)) oldest = { id: name, since: lock.ctime }
      yield lock === undefined ? 2 : READ_COST
    }
    return oldest
  }

  /** The names give the order of the items, so few znodes are read. */
  *#oldestIn(path: string): Steps<number> {
    const entries = joinPath(path, 'entries')
    const taken = this.#tree.childrenOf(joinPath(path, 'taken'))
    let oldest = Number.POSITIVE_INFINITY
    let first: number | undefined
    let previous: number | undefined
    let isOrdered = true
    const names = this.#tree.childrenOf(entries)
    for (const name of names) {
      const due = dueTimeOf(name)
      const number = numberOf(name)
      if (previous !== undefined && (due !== undefined || !isPutBefore(previous, number))) isOrdered = false
      if (due === undefined) previous = number
      const isOlder = due === undefined ? isPutBefore(number, first) : due < oldest
      if (isOlder && !taken.has(name)) {
        if (due === undefined) first = number
        oldest = Math.min(oldest, due ?? this.#tree.get(joinPath(entries, name))?.ctime ?? oldest)
        if (due === undefined && this.#ordered.has(names)) break
      }
      yield 1
    }
    if (isOrdered) this.#ordered.add(names)
    return oldest
  }
}

async function inSlices(steps: Steps, clock: WorkClock): Promise<void> {
  let spent = 0
  for (const cost of steps) {
    spent += cost
    if (spent < SLICE_COST) continue
    spent = 0
    // A virtual clock runs its loop only while the application waits.
    const waited = clock.waiting?.()
    await new Promise<void>(resolve => clock.afterLoop(resolve))
    waited?.()
  }
}
