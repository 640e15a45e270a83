/**
 * The names in a queue's folders, kept up to date by events, so that finding the next item needs no listing.
 * - The folders are listed once, and again after a gap in the events.
 * - All takers of one `Queue` share a view. It is kept for KEPT_MS after the last taker.
 * - A view deletes the records in `returned/` whose item is gone, as after a taker of kazoo.
 *   It also deletes what such takers leave of a key.
 */

import { defer, NEVER, Observable, ReplaySubject, share } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.ts'
import type { ZnodeEvent } from '../../client/streams/streams.ts'
import { hasCode } from '../../model/errors.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { InUse } from '../in-use.ts'
import { answered, Retry, sleep } from '../lease/scope.ts'
import { childrenOf } from '../lease/znodes.ts'
import { createRecordFolder } from './delivery-record.ts'
import type { QueueContext } from './queue-context.ts'
import { sweepKeys } from './queue-keys.ts'
import { compareEntries, compareTakers, compareText, delayOf, hashOf, type QueueLayout } from './queue-layout.ts'
import { type RecordedPosition, RetryOrder, readPositions } from './retry-order.ts'

const KEPT_MS = 10_000
const SWEEP_AFTER_MS = 100

/** A set of names, in an order. */
class SortedNames {
  readonly sorted: string[]
  readonly #names: Set<string>
  readonly #compare: (a: string, b: string) => number

  constructor(names: readonly string[], compare: (a: string, b: string) => number) {
    this.sorted = [...names].sort(compare)
    this.#names = new Set(names)
    this.#compare = compare
  }

  has(name: string): boolean {
    return this.#names.has(name)
  }

  add(name: string): void {
    if (this.#names.has(name)) return
    this.#names.add(name)
    this.sorted.splice(this.#indexOf(name), 0, name)
  }

  delete(name: string): void {
    if (!this.#names.delete(name)) return
    const index = this.#indexOf(name)
    // Sequence numbers that are 2³¹ or more apart have no order, so the search can miss.
    this.sorted.splice(this.sorted[index] === name ? index : this.sorted.indexOf(name), 1)
  }

  #indexOf(name: string): number {
    let low = 0
    let high = this.sorted.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#compare(this.sorted[middle]!, name) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

export class QueueView {
  readonly #entries: Set<string>
  readonly #taken: Set<string>
  readonly #returned: Set<string>
  /** The records whose item is gone, until they are being deleted. */
  readonly orphans: Set<string>
  readonly #keys: Set<string>
  /** By hash. A key has several items only after a put on one that kazoo was holding, or after an import. */
  readonly #itemsOfKeys = new Map<string, Set<string>>()
  /** The keys with no item or several, until they are being swept. */
  readonly untidyKeys = new Set<string>()
  readonly #pausePath: string
  #isPaused: boolean
  readonly #delayed: SortedNames
  readonly #takers: SortedNames
  /** The entries that are not taken. */
  readonly #free: SortedNames
  readonly #order = new RetryOrder()
  /** The items that have become free with a record, until that is read. Each change of an item gives it a new mark. */
  readonly #unplaced: Map<string, symbol>
  readonly #folders: ReadonlyMap<string, Set<string> | SortedNames>

  constructor(
    layout: QueueLayout,
    [returned = [], entries = [], taken = [], delayed = [], takers = [], keys = [], paused = []]: readonly string[][],
  ) {
    this.#keys = new Set(keys)
    this.#pausePath = layout.paused
    this.#isPaused = paused.length > 0
    this.#entries = new Set(entries)
    this.#taken = new Set(taken)
    this.#returned = new Set(returned)
    this.orphans = new Set(returned.filter(name => !this.#entries.has(name)))
    this.#delayed = new SortedNames(delayed, compareText)
    this.#takers = new SortedNames(takers, compareTakers)
    this.#free = new SortedNames(
      entries.filter(name => !this.#taken.has(name)),
      this.#order.compare,
    )
    this.#unplaced = new Map(returned.filter(name => this.#free.has(name)).map(name => [name, Symbol()]))
    for (const name of entries) this.#order.added(name)
    this.#folders = new Map<string, Set<string> | SortedNames>([
      [layout.entries, this.#entries],
      [layout.taken, this.#taken],
      [layout.returned, this.#returned],
      [layout.delayed, this.#delayed],
      [layout.takers, this.#takers],
      [layout.keys, this.#keys],
    ])
    for (const name of entries) this.#updateKeyOf(name)
    for (const hash of keys) this.#updateKey(hash)
  }

  isFree(id: string): boolean {
    return !this.#isPaused && this.#free.has(id)
  }

  /** The items that can be taken, in order. */
  get free(): readonly string[] {
    return this.#isPaused ? [] : this.#free.sorted
  }

  /** Moves the retries among the free items to their positions. Call it before a choice of items. */
  async placeRetries(context: QueueContext, signal: AbortSignal): Promise<void> {
    if (this.free.length < 2 || this.#unplaced.size === 0) return
    const marks = new Map(this.#unplaced)
    const place = (id: string, position: RecordedPosition): void => {
      if (!this.#free.has(id)) return
      this.#free.delete(id)
      this.#order.place(id, position)
      this.#free.add(id)
    }
    await readPositions(context, [...marks.keys()], place, signal)
    for (const [id, mark] of marks) if (this.#unplaced.get(id) === mark) this.#unplaced.delete(id)
  }

  /** False for an item that has come back since `placeRetries` began. It may belong behind the others. */
  isPlaced(id: string): boolean {
    return this.free.length < 2 || !this.#unplaced.has(id)
  }

  itemsOf(hash: string): string[] {
    return [...(this.#itemsOfKeys.get(hash) ?? [])]
  }

  /** Ordered by due time. */
  get delayed(): readonly string[] {
    return this.#delayed.sorted
  }

  /** The length of the wait queue. */
  get waiting(): number {
    return this.#takers.sorted.length
  }

  get firstWaiter(): string | undefined {
    return this.#takers.sorted[0]
  }

  /** Returns false for an event that cannot change the view. */
  apply({ type, path }: ZnodeEvent): boolean {
    if (path === this.#pausePath && type !== 'dataChanged') {
      this.#isPaused = type === 'created'
      return true
    }
    const slash = path.lastIndexOf('/')
    const names = this.#folders.get(path.slice(0, slash))
    if (names === undefined || type === 'dataChanged') return false
    const name = path.slice(slash + 1)
    if (type === 'created') names.add(name)
    else names.delete(name)
    if (this.#entries.has(name) && !this.#taken.has(name)) this.#free.add(name)
    else this.#free.delete(name)
    if (this.#returned.has(name) && !this.#entries.has(name)) this.orphans.add(name)
    else this.orphans.delete(name)
    if (names === this.#keys) this.#updateKey(name)
    else if (names === this.#entries || names === this.#taken || names === this.#returned) this.#updateKeyOf(name)
    if (this.#free.has(name) && this.#returned.has(name)) this.#unplaced.set(name, Symbol())
    else this.#unplaced.delete(name)
    if (names === this.#entries && type === 'created') this.#order.added(name)
    else if (names === this.#entries) this.#order.removed(name, this.#entries.size === 0)
    else if (names === this.#delayed && type === 'deleted') this.#delayEnded(delayOf(name).id)
    return true
  }

  #delayEnded(id: string): void {
    if (this.#entries.has(id) && this.#returned.has(id)) this.#order.delayEnded(id)
  }

  #updateKeyOf(id: string): void {
    const hash = hashOf(id)
    if (hash === undefined) return
    const items = this.#itemsOfKeys.get(hash) ?? new Set()
    if (this.#entries.has(id)) items.add(id)
    else items.delete(id)
    if (items.size === 0) this.#itemsOfKeys.delete(hash)
    else this.#itemsOfKeys.set(hash, items)
    this.#updateKey(hash)
  }

  /** Only the first item of a key is free, and only while none is locked. */
  #updateKey(hash: string): void {
    const items = this.itemsOf(hash).sort(compareEntries)
    const isLocked = items.some(id => this.#taken.has(id))
    for (const id of items)
      if (isLocked || id !== items[0]) this.#free.delete(id)
      else this.#free.add(id)
    if (items.length > 1 || (items.length === 0 && this.#keys.has(hash))) this.untidyKeys.add(hash)
    else this.untidyKeys.delete(hash)
  }
}

/** The view now and after every change, always the same object until the folders are listed again. */
export function followQueue(context: QueueContext): Observable<QueueView> {
  const { zk, layout } = context
  const { clock } = internalsOf(zk)
  const name = `${layout.root}\0${JSON.stringify(context.folders.aclOption)}`
  let hasEnded = false
  const views = new Observable<QueueView>(subscriber => {
    subscriber.add(followed.offer(zk, name, own))
    hasEnded = false
    const fail = (error: unknown): void => {
      hasEnded ||= !subscriber.closed
      subscriber.error(error)
    }
    const over = new AbortController()
    let view: QueueView | undefined
    /** Events since the current listing began. The listing may include them; applying them twice is harmless. */
    let recent: ZnodeEvent[] = []
    let isSweeping = false
    const publish = (changed: QueueView): void => {
      subscriber.next(changed)
      sweep()
    }
    const sweep = (): void => {
      if (isSweeping || over.signal.aborted || view === undefined || view.orphans.size + view.untidyKeys.size === 0)
        return
      isSweeping = true
      void deleteOrphans(context, view, over.signal).then(() => {
        isSweeping = false
        sweep()
      })
    }
    const list = async (): Promise<void> => {
      const events: ZnodeEvent[] = []
      recent = events
      view = undefined
      const lists = await readLists(context, over.signal)
      if (recent !== events || subscriber.closed) return
      view = new QueueView(layout, lists)
      for (const event of events) view.apply(event)
      publish(view)
    }
    const start = (): void => {
      list().catch(fail)
    }
    const events = zk.events$(layout.root, { recursive: true }).subscribe({
      next: event => {
        if (event.type === 'gap') start()
        else if (view === undefined) recent.push(event)
        else if (view.apply(event)) publish(view)
      },
      error: fail,
      complete: () => {
        hasEnded = true
        subscriber.complete()
      },
    })
    start()
    return () => {
      over.abort()
      events.unsubscribe()
    }
  })
  // RxJS also asks after the view has ended, and that timer would outlive the client.
  const kept = () => (hasEnded ? NEVER : after(clock, KEPT_MS))
  const own: Observable<QueueView> = views.pipe(
    share({ connector: () => new ReplaySubject(1), resetOnRefCountZero: kept }),
  )
  return defer(() => followed.get(zk, name) ?? own)
}

/** If a deletion fails, the next listing finds the record again. */
async function deleteOrphans(context: QueueContext, view: QueueView, signal: AbortSignal): Promise<void> {
  const { zk, layout } = context
  const { orphans, untidyKeys } = view
  // A taker of this release deletes the record itself, and that event comes just after the item's.
  await sleep(internalsOf(zk), SWEEP_AFTER_MS, signal)
  for (const id of orphans) {
    orphans.delete(id)
    await zk.delete(layout.record(id), { ifExists: true, signal }).catch(() => undefined)
  }
  const hashes = [...untidyKeys]
  untidyKeys.clear()
  if (hashes.length > 0)
    await sweepKeys(
      context,
      hashes,
      hashes.flatMap(hash => view.itemsOf(hash)),
      signal,
    )
}

const followed = new InUse<Observable<QueueView>>()

/** Emits once. */
export function after(clock: ClientClock, ms: number): Observable<undefined> {
  return new Observable(subscriber => clock.schedule(ms, () => subscriber.next(undefined)))
}

/** One request for each folder, because the names of a full queue do not fit into one answer. */
async function readLists(context: QueueContext, signal: AbortSignal): Promise<string[][]> {
  const { zk, layout, folders } = context
  const internals = internalsOf(zk)
  const list = (path: string) => answered(internals, signal, () => zk.getChildren(path, { signal }))
  for (const retry = new Retry(internals, signal); ;) {
    try {
      const returned = list(layout.returned).catch(async error => {
        if (hasCode(error, 'NO_NODE')) await createRecordFolder(context, signal)
        else if (!hasCode(error, 'NO_AUTH')) throw error
        return []
      })
      const usual = [layout.entries, layout.taken, layout.delayed, layout.takers].map(list)
      const paused = answered(internals, signal, () => zk.exists(layout.paused, { signal }))
      const keys = childrenOf(zk, layout.keys, signal)
      return await Promise.all([returned, ...usual, keys, paused.then(stat => (stat ? [layout.paused] : []))])
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      await retry.after(error)
      await folders.restore(signal)
    }
  }
}
