/**
 * Takes the items of a queue.
 * - A taker that finds no free item joins the wait queue. Only the first waiter watches items, so a new item wakes one.
 * - A new taker leaves one free item for each waiter. So it overtakes none, and a busy queue has no waiters.
 * - Takers that collide choose among more items of the same priority, so throughput grows with the number of takers.
 */
import { merge, NEVER, type Observable } from 'rxjs'
import { op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { text } from '../../client/values/codec.js'
import { hasCode } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { jitter, onAbort } from '../../platform/waits.js'
import { READING_MS_MAX } from '../lease/leader-time.js'
import { once } from '../lease/once.js'
import { answered, stateWhere, unlessAborted, untilEnd } from '../lease/scope.js'
import { type WaitQueue, waitForGrant } from '../lease/wait-queue.js'
import { uuid } from '../lease/znodes.js'
import { giveBack, type QueueContext, QueueItem } from './queue-item.js'
import { delayOf, deliveriesOf, priorityOf } from './queue-layout.js'
import { after, followQueue, type QueueView } from './queue-view.js'

const TAKER = '-taker-'
/** The most delays that one pass ends. */
const DELAYS_AT_ONCE = 100
/** How much `#choice` grows after a collision. It shrinks by 1 after a success, so one attempt in five fails. */
const CHOICE_GROWS = 4

export class QueueTaker<T> {
  readonly #context: QueueContext
  readonly #waiters: WaitQueue
  readonly #views: Observable<QueueView>
  /** The items that this process is claiming. */
  readonly #trying = new Set<string>()
  /** The number of items to choose among. */
  #choice = 1

  constructor(context: QueueContext) {
    const { zk, layout } = context
    this.#context = context
    this.#waiters = { path: layout.takers, label: TAKER, labels: [TAKER], blocker: earlier => earlier.at(-1) }
    this.#views = followQueue(zk, layout)
  }

  /** Rejects with the reason of `signal`, and when the client has ended. */
  async take(signal: AbortSignal): Promise<QueueItem<T>> {
    for (;;) {
      try {
        const item = (await this.#takeFree(false, signal)) ?? (await this.#waitAndTake(signal))
        if (item !== undefined) return item
      } catch (error) {
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
        await internalsOf(this.#context.zk).nextSession({ signal })
      }
    }
  }

  /** Resolves with undefined if the taker loses its position in the wait queue. */
  async #waitAndTake(signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    const { zk, name } = this.#context
    const contender = await waitForGrant(zk, this.#waiters, name, { signal })
    const leave = (): void => {
      contender.release().catch(() => undefined)
    }
    const unlisten = onAbort(signal, leave)
    try {
      while (!contender.signal.aborted) {
        const item = await this.#takeFree(true, signal)
        if (item !== undefined) return item
        await this.#change(contender.signal).catch(error => {
          if (!contender.signal.aborted) throw error
        })
      }
      signal.throwIfAborted()
      return undefined
    } finally {
      unlisten()
      leave()
    }
  }

  /** Resolves when there is an item to take or a delay to end. Rejects when `signal` aborts. */
  async #change(signal: AbortSignal): Promise<void> {
    const { zk, time } = this.#context
    const [next] = (await this.#view(signal)).delayed
    const delayMs = next === undefined ? undefined : delayOf(next).until - (await time.now(signal)).earliest
    // The leader's clock may step meanwhile, so a long wait ends early for a new reading.
    const waitMs = delayMs === undefined ? undefined : Math.min(READING_MS_MAX + 1, Math.max(0, delayMs))
    const due = waitMs === undefined ? NEVER : after(internalsOf(zk).clock, waitMs)
    const changed = (view: QueueView | undefined): boolean =>
      view === undefined || view.delayed[0] !== next || this.#candidates(view, 0, 1).length > 0
    await stateWhere(merge(this.#views, due), changed, signal)
  }

  /** Takes the first free item. Resolves with undefined if there is none. */
  async #takeFree(isFirstWaiter: boolean, signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    for (;;) {
      await this.#endDelays(signal)
      const view = await this.#view(signal)
      const candidates = this.#candidates(view, isFirstWaiter ? 0 : view.waiting, this.#choice)
      if (candidates.length === 0) return undefined
      // Squaring favours the first items, so that none waits long.
      const fraction = jitter(1, internalsOf(this.#context.zk).random) ** 2
      const id = candidates[Math.floor(fraction * candidates.length)]!
      this.#trying.add(id)
      try {
        const item = await this.#claim(id, signal)
        if (item !== undefined) return item
      } finally {
        this.#trying.delete(id)
      }
    }
  }

  async #view(signal: AbortSignal): Promise<QueueView> {
    return (await stateWhere(this.#views, () => true, signal))!
  }

  /**
   * The first free items, all of one priority.
   * @param left how many free items to leave for other takers
   */
  #candidates({ free }: QueueView, left: number, most: number): string[] {
    const candidates: string[] = []
    let rank = 0
    for (const id of free) {
      if (this.#trying.has(id) || rank++ < left) continue
      if (candidates.length >= most || priorityOf(id) !== priorityOf(candidates[0] ?? id)) break
      candidates.push(id)
    }
    return candidates
  }

  /** Frees the items whose delay is over. */
  async #endDelays(signal: AbortSignal): Promise<void> {
    const { delayed } = await this.#view(signal)
    if (delayed.length === 0) return
    const { earliest } = await this.#context.time.now(signal)
    const over = delayed.slice(0, DELAYS_AT_ONCE).filter(name => delayOf(name).until <= earliest)
    await Promise.all(over.map(name => this.#endDelay(name, signal)))
  }

  async #endDelay(name: string, signal: AbortSignal): Promise<void> {
    const { zk, layout } = this.#context
    const internals = internalsOf(zk)
    const delay = joinPath(layout.delayed, name)
    const steps = [op.delete(delay), op.delete(layout.lock(delayOf(name).id))]
    try {
      await answered(internals, signal, () => zk.multi(steps, { signal }))
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      // Another taker was faster, or the lock was deleted by hand.
      await answered(internals, signal, () => zk.delete(delay, { ifExists: true, signal }))
    }
  }

  /** Resolves with undefined if the item is gone, is held by another taker, or has become a dead letter. */
  async #claim(id: string, signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    const { zk, layout, name } = this.#context
    const internals = internalsOf(zk)
    const path = joinPath(layout.entry(id), uuid(internals.random))
    const steps = [
      op.create(path, undefined, { ephemeral: true }),
      op.create(layout.lock(id), name, { ephemeral: true }),
    ]
    try {
      await once(internals, signal, 'NODE_EXISTS', () => zk.withCodec(text).multi(steps, { signal }))
      this.#choice = Math.max(1, this.#choice - 1)
      return await this.#deliver(id, path, signal)
    } catch (error) {
      if (hasCode(error, 'NODE_EXISTS')) {
        this.#choice += CHOICE_GROWS
        return undefined
      }
      const { session } = internals
      if (session !== undefined)
        untilEnd(session, over => giveBack(this.#context, id, path, over)).catch(() => undefined)
      if (hasCode(error, 'NO_NODE') || hasCode(error, 'LEASE_LOST')) return undefined
      throw error
    }
  }

  async #deliver(id: string, path: string, signal: AbortSignal): Promise<QueueItem<T> | undefined> {
    const { zk, layout, deliveriesMax } = this.#context
    const internals = internalsOf(zk)
    const entry = layout.entry(id)
    let unreadable: unknown
    const [stat, item, value] = await Promise.all([
      answered(internals, signal, () => zk.exists(path, { signal })),
      answered(internals, signal, () => zk.exists(entry, { signal })),
      answered(internals, signal, () => zk.get(entry, { signal })).catch(error => {
        if (!hasCode(error, 'CODEC_ERROR') && !hasCode(error, 'INVALID_DATA')) throw error
        unreadable = error
      }),
    ])
    const { session } = internals
    // If the taker's znodes are gone or belong to an earlier session, the item is delivered again.
    if (stat === undefined || item === undefined || stat.ephemeralOwner !== session?.id) return undefined
    const deliveries = deliveriesOf(item)
    const taken = new QueueItem<T>(this.#context, { id, value: value?.value, deliveries, path, stat, session })
    if (unreadable === undefined && deliveries <= deliveriesMax) return taken
    await unlessAborted(signal, taken.fail(unreadable ?? `not done in ${deliveriesMax} deliveries`)).catch(error => {
      // `#claim` must not give back an item that is becoming a dead letter.
      if (!signal.aborted) throw error
    })
    return undefined
  }
}
