/**
 * The names in a queue's folders, kept up to date by events, so that finding the next item needs no listing.
 * - The folders are listed once, and again after a gap in the events.
 * - All takers of one `Queue` share a view. It is kept for KEPT_MS after the last taker.
 */
import { Observable, ReplaySubject, share } from 'rxjs'
import { op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import type { ZnodeEvent } from '../../client/streams/streams.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'
import { answered } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import type { QueueLayout } from './queue-layout.js'

const KEPT_MS = 10_000

/** The names of one folder, sorted. */
class Names {
  readonly sorted: string[]

  constructor(names: readonly string[]) {
    this.sorted = [...names].sort()
  }

  has(name: string): boolean {
    return this.sorted[this.#indexOf(name)] === name
  }

  set(name: string, present: boolean): void {
    const index = this.#indexOf(name)
    const found = this.sorted[index] === name
    if (present && !found) this.sorted.splice(index, 0, name)
    else if (!present && found) this.sorted.splice(index, 1)
  }

  #indexOf(name: string): number {
    let low = 0
    let high = this.sorted.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.sorted[middle]! < name) low = middle + 1
      else high = middle
    }
    return low
  }
}

export class QueueView {
  readonly #entries: Names
  readonly #taken: Names
  readonly #delayed: Names
  readonly #takers: Names
  /** The entries that are not taken. */
  readonly #free: Names
  readonly #folders: ReadonlyMap<string, Names>

  constructor(layout: QueueLayout, [entries = [], taken = [], delayed = [], takers = []]: readonly string[][]) {
    const locked = new Set(taken)
    this.#entries = new Names(entries)
    this.#taken = new Names(taken)
    this.#delayed = new Names(delayed)
    this.#takers = new Names(takers)
    this.#free = new Names(entries.filter(name => !locked.has(name)))
    this.#folders = new Map([
      [layout.entries, this.#entries],
      [layout.taken, this.#taken],
      [layout.delayed, this.#delayed],
      [layout.takers, this.#takers],
    ])
  }

  /** The items that can be taken, in order. */
  get free(): readonly string[] {
    return this.#free.sorted
  }

  /** Ordered by due time. */
  get delayed(): readonly string[] {
    return this.#delayed.sorted
  }

  /** The number of waiting takers. */
  get waiting(): number {
    return this.#takers.sorted.length
  }

  apply({ type, path }: ZnodeEvent): void {
    const slash = path.lastIndexOf('/')
    const names = this.#folders.get(path.slice(0, slash))
    if (names === undefined || type === 'dataChanged') return
    const name = path.slice(slash + 1)
    names.set(name, type === 'created')
    this.#free.set(name, this.#entries.has(name) && !this.#taken.has(name))
  }
}

/** The view now and after every change, always the same object until the folders are listed again. */
export function followQueue(zk: AnyClient, layout: QueueLayout): Observable<QueueView> {
  const { clock } = internalsOf(zk)
  const views = new Observable<QueueView>(subscriber => {
    const over = new AbortController()
    let view: QueueView | undefined
    /** Events since the current listing began. The listing may include them; applying them twice is harmless. */
    let recent: ZnodeEvent[] = []
    const list = async (): Promise<void> => {
      const events: ZnodeEvent[] = []
      recent = events
      view = undefined
      const lists = await readLists(zk, layout, over.signal)
      if (recent !== events || subscriber.closed) return
      view = new QueueView(layout, lists)
      for (const event of events) view.apply(event)
      subscriber.next(view)
    }
    const start = (): void => {
      list().catch(error => subscriber.error(error))
    }
    const events = zk.events$(layout.root, { recursive: true }).subscribe({
      next: event => {
        if (event.type === 'gap') start()
        else if (view === undefined) recent.push(event)
        else {
          view.apply(event)
          subscriber.next(view)
        }
      },
      error: error => subscriber.error(error),
      complete: () => subscriber.complete(),
    })
    start()
    return () => {
      over.abort()
      events.unsubscribe()
    }
  })
  return views.pipe(share({ connector: () => new ReplaySubject(1), resetOnRefCountZero: () => after(clock, KEPT_MS) }))
}

/** Emits once. */
export function after(clock: ClientClock, ms: number): Observable<undefined> {
  return new Observable(subscriber => clock.schedule(ms, () => subscriber.next(undefined)))
}

async function readLists(zk: AnyClient, layout: QueueLayout, signal: AbortSignal): Promise<string[][]> {
  const steps = [layout.entries, layout.taken, layout.delayed, layout.takers].map(op.getChildren)
  for (;;) {
    const lists: string[][] = []
    for (const list of await answered(internalsOf(zk), signal, () => zk.multiRead(steps, { signal }))) {
      if (!(list instanceof ZooKeeperError)) lists.push([...list.children])
      else if (!hasCode(list, 'NO_NODE')) throw list
    }
    if (lists.length === steps.length) return lists
    await layout.create(zk, signal)
  }
}
