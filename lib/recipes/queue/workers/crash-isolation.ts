/**
 * Decides which free items a worker may claim, so that a suspect runs alone (K18). running-items.ts has the limits.
 * - For the running items of its own queue, the worker waits, and claims nothing meanwhile.
 * - An item that must wait for another queue is skipped, and the items behind it go on.
 */
import { filter, merge, NEVER, type Observable } from 'rxjs'
import { type ClientInternals, internalsOf } from '../../../client/session/client-internals.ts'
import { stateWhere } from '../../lease/scope.ts'
import { isSuspect, type Suspicion, suspicionOf } from '../delivery-record.ts'
import type { FreeItem } from '../queue-claim.ts'
import type { QueueContext } from '../queue-context.ts'
import { after, type QueueView } from '../queue-view.ts'
import type { RunningItems } from './running-items.ts'

export class CrashIsolation {
  readonly #context: QueueContext
  readonly #internals: ClientInternals
  readonly #views: Observable<QueueView>
  /** The items with losses that are left to other processes, while this client runs another one. */
  readonly #skipped = new Map<string, Suspicion>()
  /** Since when such items have had to wait without a break. */
  #skippingSince: number | undefined

  constructor(context: QueueContext, views: Observable<QueueView>) {
    this.#context = context
    this.#internals = internalsOf(context.zk)
    this.#views = views
  }

  /** Call it before a choice of items. It waits while a suspect of this queue runs, and ends the skips that are due. */
  async waitForSuspects(running: RunningItems, signal: AbortSignal): Promise<void> {
    if (running.waitMs(false) > 0) await this.#holdBack(running, undefined, signal)
    if (this.skipMs(running) <= 0) this.#skipped.clear()
  }

  /** Waits for an item that `admit` has refused, unless it is skipped. */
  async waitForAdmission(id: string, running: RunningItems, signal: AbortSignal): Promise<void> {
    if (!this.skips(id)) await this.#holdBack(running, id, signal)
  }

  skips(id: string): boolean {
    return this.#skipped.has(id)
  }

  /** Emits when a running item has ended, and a skipped one may begin. */
  skipEnds(running: RunningItems | undefined): Observable<undefined> {
    return running?.ends.pipe(filter(() => this.skipMs(running) <= 0)) ?? NEVER
  }

  /** The items that a worker may claim now: one suspect, or those before the first suspect. */
  admit(free: readonly FreeItem[], running: RunningItems): readonly FreeItem[] {
    if (running.waitMs(false) > 0) return []
    const blocked = free
      .map(({ id, earlier }) => ({ id, suspicion: suspicionOf(earlier, this.#context) }))
      .filter(({ suspicion }) => running.skipMs(suspicion) > 0)
    if (blocked.length > 0) this.#skippingSince ??= this.#internals.clock.now()
    else if (this.#skipped.size === 0) this.#skippingSince = undefined
    for (const { id, suspicion } of blocked)
      if (running.skipMs(suspicion, this.#skippingSince) > 0) this.#skipped.set(id, suspicion)
    const items = free.filter(({ id }) => !this.#skipped.has(id))
    const suspectAt = items.findIndex(({ earlier }) => isSuspect(earlier, this.#context))
    if (suspectAt === -1) return items
    if (suspectAt > 0) return items.slice(0, suspectAt)
    return running.waitMs(true) > 0 ? [] : items.slice(0, 1)
  }

  /** The time until one of the skipped items may begin at the latest. */
  skipMs(running: RunningItems | undefined): number {
    const suspicions = [...new Set(this.#skipped.values())]
    return Math.min(...suspicions.map(suspicion => running!.skipMs(suspicion, this.#skippingSince)))
  }

  /** Waits until this suspect may begin or is taken. Without one, waits until other items may begin. */
  async #holdBack(running: RunningItems, suspect: string | undefined, signal: AbortSignal): Promise<void> {
    const { clock, session } = this.#internals
    const isTaken = (view: QueueView): boolean => suspect !== undefined && !view.isFree(suspect)
    const waitMs = (): number => running.waitMs(suspect !== undefined)
    const ends = running.ends.pipe(filter(() => waitMs() <= 0))
    running.heldBackUntil = Number.POSITIVE_INFINITY
    try {
      await stateWhere(
        merge(this.#views.pipe(filter(isTaken)), ends, after(clock, waitMs())),
        () => true,
        signal,
        session,
      )
    } finally {
      running.heldBackUntil = clock.now()
    }
  }
}
