/**
 * Takes the items of a queue.
 * - Takers that find no free item wait in their order. The first of this process joins the wait queue in `takers/`.
 * - The first waiter there takes the next item. Other takers leave one free item for each waiter.
 * - A first waiter that leaves items lying may be dead. Then all takers ignore the wait queue until it has gone.
 * - Takers that collide choose among more items of the same priority, so throughput grows with the number of takers.
 */
import { merge, NEVER, type Observable, Subject } from 'rxjs'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { jitter } from '../../platform/waits.js'
import { ConcurrencyLimit } from '../lease/concurrency-limit.js'
import { createContender, type OwnContender } from '../lease/contender.js'
import { READING_MS_MAX } from '../lease/leader-time.js'
import { beforeWaiting, Retry, stateWhere, unlessAborted } from '../lease/scope.js'
import { claim } from './queue-claim.js'
import { QueueDelays } from './queue-delays.js'
import type { QueueContext, QueueItem } from './queue-item.js'
import { priorityOf, TAKER } from './queue-layout.js'
import { after, followQueue, type QueueView } from './queue-view.js'

/** How much `#choice` grows after a collision. It shrinks by 1 after a success, so one attempt in five fails. */
const CHOICE_GROWS = 4
/** How long the first waiter has to take a free item, or to end a delay. */
const TAKE_WITHIN_MS = 1000

/** A taker that has just come, the first of this process that waits, or that one with its znode in `takers/`. */
type TakerState = 'new' | 'first' | OwnContender

export class QueueTaker<T> {
  readonly #context: QueueContext
  readonly #internals: ClientInternals
  readonly #views: Observable<QueueView>
  readonly #delays: QueueDelays
  readonly #waiting = new ConcurrencyLimit(1)
  /** The items that this process is claiming. */
  readonly #trying = new Set<string>()
  /** Emits when a claim has failed, which may leave no trace in the tree. */
  readonly #failures = new Subject<undefined>()
  /** Settles when the last waiter of this process has left `takers/`. No item must be left for that one. */
  #leaving: Promise<void> | undefined
  /** The number of items to choose among. */
  #choice = 1
  /** The first waiter, and when its time to take a free item is up. */
  #expected: { readonly waiter: string | undefined; readonly by: number } | undefined

  constructor(context: QueueContext) {
    this.#context = context
    this.#internals = internalsOf(context.zk)
    this.#views = followQueue(context)
    this.#delays = new QueueDelays(context)
  }

  /** Rejects with the reason of `signal`, and when the client has ended. */
  async take(signal: AbortSignal): Promise<QueueItem<T>> {
    for (;;) {
      try {
        const free = await this.#takeFree('new', signal)
        if (free !== undefined) return free
        beforeWaiting(signal)
        const item = await this.#waiting.run(signal, () => this.#waitAndTake(signal))
        if (item !== undefined) return item
      } catch (error) {
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
        await this.#internals.nextSession({ signal })
      }
    }
  }

  /** Resolves with undefined if the session ends. */
  async #waitAndTake(signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    const { zk, layout, folders, name } = this.#context
    const free = await this.#takeFree('first', signal)
    if (free !== undefined) return free
    const waiter = await createContender(zk, layout.takers, TAKER, name, signal, await folders.acl(signal))
    try {
      while (this.#internals.session === waiter.session) {
        const item = await this.#takeFree(waiter, signal)
        if (item !== undefined) return item
        await this.#change(waiter, signal)
      }
      return undefined
    } finally {
      this.#leaving = waiter.leave().catch(() => undefined)
    }
  }

  /** Resolves when there may be an item to take or a delay to end, and when the session ends. */
  async #change(waiter: OwnContender, signal: AbortSignal): Promise<void> {
    const { clock } = this.#internals
    const before = await this.#view(signal)
    const [delay] = before.delayed
    const turnAt = this.#turnAt(before, waiter)
    const hasTurn = turnAt <= clock.now()
    const delayMs = await this.#nextDelayInMs(before, waiter, signal)
    const waitMs = Math.min(
      hasTurn ? Number.POSITIVE_INFINITY : turnAt - clock.now(),
      // The leader's clock may step meanwhile, so a long wait ends early for a new reading.
      delay === undefined ? delayMs : Math.min(delayMs, READING_MS_MAX + 1),
    )
    const due = Number.isFinite(waitMs) ? after(clock, Math.max(0, waitMs)) : NEVER
    const changed = (view: QueueView | undefined): boolean =>
      view === undefined ||
      view.delayed[0] !== delay ||
      this.#turnAt(view, waiter) !== turnAt ||
      this.#candidates(view, waiter, 1).length > 0
    await stateWhere(merge(this.#views, this.#failures, due), changed, signal, waiter.session)
  }

  /** Takes the first free item. Resolves with undefined if there is none for this taker. */
  async #takeFree(taker: TakerState, signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    if (this.#leaving !== undefined) await unlessAborted(signal, this.#leaving)
    const retry = new Retry(this.#internals, signal)
    for (let former: string | undefined; ; ) {
      const view = await this.#view(signal)
      if ((await this.#nextDelayInMs(view, taker, signal)) <= 0) await this.#delays.endDue(signal)
      const candidates = this.#candidates(view, taker, this.#choice)
      if (candidates.length === 0) return undefined
      // Squaring favours the first items, so that none waits long.
      const id = candidates[Math.floor(jitter(1, this.#internals.random) ** 2 * candidates.length)]!
      const item = await this.#claim(view, id, signal)
      if (item !== undefined) return item
      // The view is behind the tree.
      if (id === former) await retry.after(new ZooKeeperError('NODE_EXISTS', `${id} seems free, but cannot be taken`))
      former = id
    }
  }

  async #claim(view: QueueView, id: string, signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    let item: QueueItem<T> | undefined
    this.#trying.add(id)
    try {
      const claimed = await claim<T>(this.#context, id, () => view.isFree(id), signal)
      this.#choice = Math.max(1, this.#choice + (claimed === 'collision' ? CHOICE_GROWS : -1))
      if (claimed !== 'collision') item = claimed
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      if (view.isFree(id)) await this.#context.folders.restore(signal)
    } finally {
      this.#trying.delete(id)
      if (item === undefined) this.#failures.next(undefined)
    }
    return item
  }

  async #view(signal: AbortSignal): Promise<QueueView> {
    return (await stateWhere(this.#views, () => true, signal))!
  }

  /** Other waiters leave the end of a delay to the first one. */
  async #nextDelayInMs(view: QueueView, taker: TakerState, signal: AbortSignal): Promise<number> {
    const defers = typeof taker === 'object' && this.#turnAt(view, taker) > this.#internals.clock.now()
    return (await this.#delays.nextInMs(view.delayed, signal)) + (defers ? TAKE_WITHIN_MS : 0)
  }

  /** The time from which this taker leaves nothing for the waiters in `takers/`, on the client's clock. */
  #turnAt({ firstWaiter, free }: QueueView, taker: TakerState): number {
    if (firstWaiter === undefined || (typeof taker === 'object' && taker.name === firstWaiter))
      return Number.NEGATIVE_INFINITY
    const now = this.#internals.clock.now()
    const expected = this.#expected
    if (expected?.waiter !== firstWaiter || (free.length === 0 && expected.by > now))
      this.#expected = free.length === 0 ? undefined : { waiter: firstWaiter, by: now + TAKE_WITHIN_MS }
    return this.#expected?.by ?? Number.POSITIVE_INFINITY
  }

  /** The first free items that this taker may take, all of one priority. */
  #candidates(view: QueueView, taker: TakerState, most: number): string[] {
    const inTree = this.#turnAt(view, taker) > this.#internals.clock.now() ? view.waiting : 0
    let left = Math.max(inTree, taker === 'new' ? this.#waiting.calls : 0)
    const candidates: string[] = []
    if (view.free.length <= left) return candidates
    for (const id of view.free) {
      if (this.#trying.has(id) || left-- > 0) continue
      if (candidates.length >= most || priorityOf(id) !== priorityOf(candidates[0] ?? id)) break
      candidates.push(id)
    }
    return candidates
  }
}
