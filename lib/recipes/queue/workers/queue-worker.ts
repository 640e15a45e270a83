/**
 * `Queue.work`: takes items in a loop, and ends each by the result of its handler.
 * - After the caller's signal, no handler begins, and those in progress get time to finish their items (K30).
 * - An item is never done by a handler that the lease's signal may have cut short.
 * - The slot of a removed item is free at once, whatever its handler does (K32).
 * - A graceful stop is no failure of the items in progress. A stop after an uncaught error counts as a crash.
 */

import { NEVER, type Observable } from 'rxjs'
import { Callback, type CallbackSite, WORK_SLOW_MS } from '../../../client/session/callback.ts'
import { type ClientInternals, internalsOf } from '../../../client/session/client-internals.ts'
import { badArguments } from '../../../client/values/client-options.ts'
import { hasCode } from '../../../model/errors.ts'
import { TIMER_MS_MAX } from '../../../model/timing.ts'
import { currentContext } from '../../../platform/async-context.ts'
import { isWhole } from '../../../platform/option-checks.ts'
import { isObservable, isToAwait, refuseGenerator } from '../../../platform/returned-work.ts'
import { onAbort } from '../../../platform/waits.ts'
import type { Lease } from '../../lease/lease.ts'
import { PerPath } from '../../lease/per-path.ts'
import { checkNames } from '../../lease/recipe-options.ts'
import { checkWait, stateWhere, type WaitOptions } from '../../lease/scope.ts'
import { lacksSpace, pauseAfterRefusal } from '../../refused-writes.ts'
import { afterTimeToFinish, endsByStop, isAbortOfJob, isGracefulStop, untilClosed } from '../../work/graceful-stop.ts'
import { keepOpen } from '../../work/keep-open.ts'
import { followOption } from '../../work/live-option.ts'
import { withRunTimeout } from '../../work/run-timeout.ts'
import { noteUncaughtErrors, watchUncaughtErrors } from '../../work/uncaught-errors.ts'
import { noticedAbortOf, runToEnd } from '../../work/work-result.ts'
import type { WorkerActivity } from '../../worker-activity.ts'
import type { QueueContext } from '../queue-context.ts'
import type { QueueItem } from '../queue-item.ts'
import { RunningItems } from './running-items.ts'
import { type Turn, WorkerSlots } from './worker-slots.ts'

/** Options of `Queue.work`. */
export interface WorkOptions {
  /**
   * Stops taking items. Those in progress get time to finish, 4 s by default, and then their `lease.signal` aborts.
   * In a service, pass `zk.signal`, so that a stop waits for them.
   */
  readonly signal?: AbortSignal | undefined
  /**
   * Limits each wait for an item, in ms. The call then finishes the items in progress, and rejects with
   * OPERATION_TIMEOUT. @default no limit
   */
  readonly timeout?: number | undefined
  /**
   * How many items are processed at once, from 1 to 1000. It may be an observable, such as a setting. A lower value
   * interrupts nothing, and 0 takes no item. An invalid value is logged, and the last valid one stays. No item is taken
   * before the first valid one. @default 1
   */
  readonly concurrency?: number | Observable<number> | undefined
  /**
   * The longest time of one call of the handler, in ms from 1. `lease.signal` then aborts, and the delivery fails with
   * OPERATION_TIMEOUT. The next item does not wait for a handler that ignores the signal. @default no limit
   */
  readonly runTimeoutMs?: number | undefined
}

/** With this key in its options, `take` serves a worker. A subclass of `Queue` may override that method. */
export const RUNNING = Symbol('the running items of a worker')

export interface TakeOptions extends WaitOptions {
  readonly [RUNNING]?: RunningItems
}

interface Worker<T> {
  readonly internals: ClientInternals
  readonly site: CallbackSite & { readonly path: string }
  readonly handle: Handle<T>
  readonly signal: AbortSignal | undefined
  readonly runTimeoutMs: number | undefined
}

interface Slot {
  /** Tells the item of a stop. Undefined while no handler runs. */
  noteStop?: (() => Promise<void>) | undefined
}

type Handle<T> = (item: QueueItem<T>) => unknown

const CONCURRENCY_MAX = 1000

const runningItems = new PerPath<RunningItems>()

/** Resolves when `signal` has aborted and no item is in progress, or when the client closes gracefully. */
export async function workOn<T>(
  { zk, layout }: QueueContext,
  take: (options: TakeOptions) => Promise<QueueItem<T>>,
  handle: Handle<T>,
  options: WorkOptions,
  activity: WorkerActivity,
): Promise<void> {
  checkNames('work', options, ['signal', 'timeout', 'concurrency', 'runTimeoutMs'])
  const { signal, timeout, concurrency = 1, runTimeoutMs } = options
  checkWait('work', signal, timeout)
  if (typeof handle !== 'function') throw badArguments('work: handle must be a function')
  refuseGenerator('work', handle, layout.root)
  const isLive = isObservable(concurrency)
  const least = isLive ? 0 : 1
  const check = (value: unknown): number => {
    if (isWhole(value, least, CONCURRENCY_MAX)) return value as number
    const given = typeof value === 'number' ? value : typeof value
    throw badArguments(`work: concurrency must be a whole number from ${least} to ${CONCURRENCY_MAX}, not ${given}`)
  }
  if (!isLive) check(concurrency)
  if (runTimeoutMs !== undefined && !isWhole(runTimeoutMs, 1, TIMER_MS_MAX))
    throw badArguments(`work: runTimeoutMs must be a whole number from 1 to ${TIMER_MS_MAX}`)
  const internals = internalsOf(zk)
  const site = { what: 'the handler of a queue', path: layout.root, slowMs: WORK_SLOW_MS + (runTimeoutMs ?? 0) }
  const inContext = currentContext()
  const worker: Worker<T> = { internals, site, handle, signal, runTimeoutMs }
  const stopSite = { what: 'the stop of a worker', path: layout.root }
  let timedOut: unknown
  const turnsOf = (running: RunningItems, stop: () => void): Turn => {
    const slot: Slot = {}
    const onStop = () => slot.noteStop?.()
    let workedAt = internals.clock.now()
    return async (wait, taken) => {
      const began = internals.clock.now()
      let item: QueueItem<T> | undefined
      const turn = async (limitMs: number): Promise<void> => {
        item = await take({ signal: wait, timeout, [RUNNING]: running })
        taken()
        await activity.during(workOnOne(item, worker, slot, limitMs))
      }
      try {
        // The stop also waits for a claim in flight, so that its item is given back.
        await inContext(keepOpen, internals, { ...site, signal, onStop, isIdle: () => item === undefined }, turn)
        workedAt = internals.clock.now()
      } catch (error) {
        if ((wait.aborted && hasCode(error, 'ABORTED')) || endsByStop(internals, stopSite, signal, error)) return
        // An item whose lease is lost is delivered again.
        if (hasCode(error, 'LEASE_LOST')) return
        if (lacksSpace(error) && began - workedAt <= (timeout ?? Number.POSITIVE_INFINITY))
          return pauseAfterRefusal(internals, layout.root, error, wait)
        if (!hasCode(error, 'OPERATION_TIMEOUT')) throw error
        // The slot has waited because of a suspect, so the queue may have items.
        if (running.heldBackUntil > began) return
        timedOut ??= error
        stop()
      }
    }
  }
  const work = async (running: RunningItems): Promise<void> => {
    activity.nextJobInMs = () => running.nextDueAt - internals.clock.now()
    const slots: WorkerSlots = new WorkerSlots(() => turnsOf(running, () => slots.stop()))
    const over = new AbortController()
    const cleanUps = [signal && onAbort(signal, () => slots.stop()), watchUncaughtErrors(), () => over.abort()]
    try {
      if (signal?.aborted === true) slots.stop()
      // The observable may end with the stop, and the client may close before the handlers have ended.
      const fail = (error: unknown) => void (isGracefulStop(signal) || slots.fail(error))
      // Without a slot, no call of `take` reports the end of the client.
      if (isLive) untilClientEnds(internals, over.signal).catch(error => over.signal.aborted || fail(error))
      const what = 'the concurrency of a worker'
      const next = (limit: number) => slots.resize(limit)
      cleanUps.push(followOption(internals, concurrency, { what, path: layout.root, check, next, fail }))
      await untilClosed(internals, stopSite, signal, () => slots.ended)
    } finally {
      // After a close, a slot may still run its item. Nothing else would end it when the signal is no longer heard.
      slots.stop()
      for (const cleanUp of cleanUps) cleanUp?.()
    }
  }
  await runningItems.use({ zk, owner: internals, path: layout.root }, () => new RunningItems(internals), work)
  if (timedOut !== undefined && !isGracefulStop(signal) && !internals.stop.hasClosedGracefully) throw timedOut
}

/** Rejects with the error that ends the client, or with ABORTED. */
async function untilClientEnds(internals: ClientInternals, signal: AbortSignal): Promise<never> {
  for (;;) {
    const session = await internals.nextSession({ signal })
    await stateWhere(NEVER, () => false, signal, session)
  }
}

/** Returns the clean-up. A stop after an uncaught error counts as a crash. */
function watchStops<T>(item: QueueItem<T>, { signal }: Worker<T>, slot: Slot, limitMs: number): () => void {
  const { lease } = item
  const hadUncaughtError = noteUncaughtErrors()
  const noteStop = () => item.noteStop(!hadUncaughtError())
  slot.noteStop = noteStop
  const unlisten = signal && onAbort(signal, noteStop)
  let forgetSignal: (() => void) | undefined
  const cancel = afterTimeToFinish(lease, signal, limitMs, () => {
    forgetSignal = lease.abortWith(signal)
  })
  return () => {
    slot.noteStop = undefined
    unlisten?.()
    cancel()
    forgetSignal?.()
  }
}

/** Settles as the handler does. Resolves earlier if the item is removed, because its handler may hang. */
function unlessRemoved(lease: Lease, handling: Promise<undefined>): Promise<undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<undefined>()
  handling.then(resolve, reject)
  void lease.lost.then(() => lease.loss === 'deleted' && resolve(undefined))
  return promise
}

async function workOnOne<T>(item: QueueItem<T>, worker: Worker<T>, slot: Slot, limitMs: number): Promise<void> {
  const { internals, site, signal, runTimeoutMs } = worker
  // The stop has begun in the microtasks since the claim. A postponement counts under no limit.
  if (signal?.aborted) return item.postpone(0)
  const handler = new Callback(internals, site, worker.handle)
  const { lease } = item
  const noticed = noticedAbortOf(lease)
  const unwatch = watchStops(item, worker, slot, limitMs)
  const fields = { item: item.id, deliveries: item.deliveries }
  const call = async (): Promise<undefined> => {
    try {
      const result = await handler.call(item)
      if (isToAwait(result)) await handler.finish(() => runToEnd(result, lease, site.path))
    } catch (error) {
      if (!isAbortOfJob(error, lease.ownSignal, signal)) handler.failed(error, fields)
      throw error
    }
  }
  let failure: { readonly reason: unknown } | undefined
  try {
    const run = { runTimeoutMs, lease, site, fields }
    const reason = await withRunTimeout(internals, run, () => unlessRemoved(lease, call()))
    failure = reason && { reason }
  } catch (reason) {
    failure = { reason }
  }
  unwatch()
  // The handler may have ended the item itself.
  if (lease.whyEnded !== undefined) return
  // A handler that has read the lease's signal and returns after its abort may have ended early.
  if (signal?.aborted && noticed() !== undefined) await lease.release()
  else if (failure) await item.retry({ delay: signal?.aborted ? 0 : item.retryDelay, ...failure })
  else await item.done()
}
