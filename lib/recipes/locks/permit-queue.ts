/**
 * Finds out when the permits of a semaphore suffice for the waiters of one session, and for all contenders before them.
 * - The contenders are read before the holders. One that gets its permits in between counts twice, which is safe.
 * - Waiters are served in the order of their znodes, so only the session's first waiter needs a watch.
 * - The first contender watches the holders (permits.ts). Any other watches a contender halfway to the front. So a
 *   release wakes one session, and each round of grants wakes twice as many as the last, while permits are free.
 */
import { type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import type { Stat } from '../../client/values/stat.ts'
import { SHORT_LIST_MAX } from '../../model/messages/watch-event.ts'
import { joinPath } from '../../model/tree/path.ts'
import { onAbort } from '../../platform/waits.ts'
import type { OwnContender } from '../lease/contender.ts'
import { contendersIn, inOrderOfCreation } from '../lease/contender-order.ts'
import { warnOfForeignFences } from '../lease/foreign-fences.ts'
import { answered } from '../lease/scope.ts'
import { untilGone } from '../lease/until-gone.ts'
import type { WaitQueue } from '../lease/wait-queue.ts'
import { type AnyClient, childrenOf } from '../lease/znodes.ts'
import { LOCK } from './lock.ts'

/** `x` is not a hexadecimal digit, so the number cannot be mistaken for the end of the UUID. */
export const MARK = /-x(\d{1,4})-lock--?\d+$/

/** The label of a contender that wants this many permits. */
export function labelOf(wanted: number): string {
  return `-x${wanted}${LOCK}`
}

/** How many permits this contender wants. Clients of Curator and kazoo take one at a time. */
export function wantedBy(name: string): number {
  return Number(MARK.exec(name)?.[1] ?? 1)
}

export interface SemaphoreLayout {
  readonly queue: WaitQueue
  /** The parent of the permits' znodes. */
  readonly leases: string
  readonly total: number
}

/** `served`: the permits suffice. `first`: no contender is before it. `lost`: its znode or its session is gone. */
export type Reached = 'served' | 'first' | 'lost'

interface Waiter {
  readonly resolve: (reached: Reached) => void
  readonly reject: (error: unknown) => void
}

export class PermitQueue {
  readonly #zk: AnyClient
  readonly #session: HeldSession
  readonly #layout: SemaphoreLayout
  readonly #unused: AbortSignal
  /** By the names of their znodes. */
  readonly #waiters = new Map<string, Waiter>()
  /** The contenders of the last list, in order, without some that have left. All others are behind them. */
  #known = new Set<string>()
  /** The permits that no holder had at the last read. */
  #free = 0
  /** The last own waiter that has reached the front. It waits for its permits outside this class. */
  #first: string | undefined
  /** Ends the wait between two reads. Undefined while there is no waiter. */
  #waking: AbortController | undefined

  /** @param unused aborts when no call of the session uses the semaphore */
  constructor(zk: AnyClient, session: HeldSession, layout: SemaphoreLayout, unused: AbortSignal) {
    this.#zk = zk
    this.#session = session
    this.#layout = layout
    this.#unused = unused
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0
  }

  async wait({ name, isAlone }: OwnContender, signal: AbortSignal): Promise<Reached> {
    signal.throwIfAborted()
    if (isAlone) {
      this.#first = name
      return 'first'
    }
    let unlisten!: () => void
    try {
      return await new Promise<Reached>((resolve, reject) => {
        this.#waiters.set(name, { resolve, reject })
        unlisten = onAbort(signal, () => reject(signal.reason))
        if (this.#waking === undefined) void this.#run()
        // It may be before the waiter that has the watch.
        else if (this.#known.has(name)) this.wake()
      })
    } finally {
      unlisten()
      // The last waiter that gives up ends the watch.
      if (this.#waiters.delete(name) && !this.hasWaiters) this.wake()
    }
  }

  /** Reads again, without waiting for the watch. */
  wake(): void {
    this.#waking?.abort('the wait queue has changed')
  }

  /** Rejects all waiters. */
  fail(error: unknown): void {
    for (const name of this.#waiters.keys()) this.#remove(name)?.reject(error)
  }

  async #run(): Promise<void> {
    while (this.hasWaiters) {
      this.#waking = new AbortController()
      const { signal } = this.#waking
      try {
        await this.#read()
        const change = this.#serve(signal)
        if (change !== undefined && (await change) === undefined) this.#lose(this.#waiters.keys())
      } catch (error) {
        if (error !== signal.reason) this.fail(error)
      }
    }
    this.#waking = undefined
  }

  /** Reads the contenders that matter, by a list or one by one, whichever costs less. Then it reads the holders. */
  async #read(): Promise<void> {
    const front = this.#front()
    if (front === undefined || front.length > this.#known.size / SHORT_LIST_MAX) await this.#list()
    else await Promise.all(front.map(name => this.#forgetIfGone(name)))
    const holders = await this.#statOf(this.#layout.leases)
    this.#free = this.#layout.total - (holders?.numChildren ?? 0)
  }

  /** The known contenders up to the session's first waiter, and as many more as permits were free. */
  #front(): string[] | undefined {
    const front: string[] = []
    let end: number | undefined
    for (const name of this.#known) {
      front.push(name)
      if (this.#waiters.has(name)) end ??= front.length + this.#free
      if (end !== undefined && front.length >= end) break
    }
    return end === undefined ? undefined : front
  }

  async #list(): Promise<void> {
    const [zk, signal, { path, labels }] = [this.#zk, this.#unused, this.#layout.queue]
    const joined = [...this.#waiters.keys()]
    const names = await childrenOf(zk, path, signal)
    const contenders = await inOrderOfCreation(zk, path, contendersIn(names, labels), signal)
    this.#known = new Set(contenders.map(({ name }) => name))
    this.#lose(joined.filter(name => !this.#known.has(name)))
    void warnOfForeignFences(zk, path, names)
  }

  async #forgetIfGone(name: string): Promise<void> {
    if ((await this.#statOf(this.#pathOf(name))) !== undefined) return
    this.#known.delete(name)
    this.#lose([name])
  }

  /**
   * Serves the waiters that the permits suffice for. Returns the wait for a change that may serve the next one, which
   * resolves with undefined if the session ends. Returns undefined if no known waiter is left.
   */
  #serve(signal: AbortSignal): Promise<unknown> | undefined {
    const watch = (name: string) => untilGone(this.#zk, this.#pathOf(name), signal, this.#session)
    const earlier: string[] = []
    let wanted = 0
    for (const name of this.#known) {
      wanted += wantedBy(name)
      if (wanted > this.#free && earlier.length === 0 && this.#waiters.has(name)) {
        this.#first = name
        this.#remove(name)!.resolve('first')
      }
      // The session's later calls must not overtake that one.
      if (name === this.#first && this.hasWaiters) return watch(name)
      if (wanted <= this.#free) this.#remove(name)?.resolve('served')
      // With `total` contenders before it, a waiter cannot be served.
      else if (this.#waiters.has(name))
        return watch(earlier[Math.max(earlier.length >>> 1, earlier.length - this.#layout.total)]!)
      if (!this.hasWaiters) break
      earlier.push(name)
    }
    return undefined
  }

  #lose(names: Iterable<string>): void {
    for (const name of names) this.#remove(name)?.resolve('lost')
  }

  #remove(name: string): Waiter | undefined {
    const waiter = this.#waiters.get(name)
    this.#waiters.delete(name)
    return waiter
  }

  #statOf(path: string): Promise<Stat | undefined> {
    const signal = this.#unused
    return answered(internalsOf(this.#zk), signal, () => this.#zk.exists(path, { signal }))
  }

  #pathOf(name: string): string {
    return joinPath(this.#layout.queue.path, name)
  }
}
