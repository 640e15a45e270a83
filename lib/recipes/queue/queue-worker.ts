/** Processes the items of a queue, a limited number at a time, until its signal aborts. */

import { badArguments } from '../../client/values/client-options.js'
import { hasCode } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import { isWhole } from '../../platform/option-checks.js'
import { backOff } from '../../platform/waits.js'
import { checkNames } from '../lease/recipe-options.js'
import { checkWait, type WaitOptions } from '../lease/scope.js'
import type { QueueItem } from './queue-item.js'

export interface WorkOptions {
  /** Stops taking items. Those in progress are finished. */
  readonly signal?: AbortSignal | undefined
  /** How many items are processed at once, from 1 to 1000. @default 1 */
  readonly concurrency?: number | undefined
}

const CONCURRENCY_MAX = 1000
const FIRST_RETRY_MS = 1000
const LONGEST_RETRY_MS = 60_000

/** Resolves when `signal` has aborted and no item is in progress. Rejects when the client has ended. */
export async function workOn<T>(
  take: (options: WaitOptions) => Promise<QueueItem<T>>,
  handle: (item: QueueItem<T>) => unknown,
  options: WorkOptions,
): Promise<void> {
  checkNames('work', options, ['signal', 'concurrency'])
  const { signal, concurrency = 1 } = options
  checkWait('work', signal, undefined)
  if (typeof handle !== 'function') throw badArguments('work: handle must be a function')
  if (!isWhole(concurrency, 1, CONCURRENCY_MAX))
    throw badArguments(`work: concurrency must be a whole number from 1 to ${CONCURRENCY_MAX}`)
  const stop = new AbortController()
  const unlisten = signal && onAbort(signal, () => stop.abort())
  if (signal?.aborted === true) stop.abort()
  const work = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      try {
        await workOnOne(await take({ signal: stop.signal }), handle)
      } catch (error) {
        if (stop.signal.aborted && hasCode(error, 'ABORTED')) return
        // An item whose lease is lost is delivered again.
        if (!hasCode(error, 'LEASE_LOST')) throw error
      }
    }
  }
  try {
    await Promise.all(Array.from({ length: concurrency }, work))
  } finally {
    stop.abort()
    unlisten?.()
  }
}

async function workOnOne<T>(item: QueueItem<T>, handle: (item: QueueItem<T>) => unknown): Promise<void> {
  const { lease, deliveries } = item
  try {
    await handle(item)
  } catch (reason) {
    const delay = backOff(deliveries - 1, FIRST_RETRY_MS, LONGEST_RETRY_MS)
    if (!lease.signal.aborted) await item.retry({ delay, reason })
    return
  }
  // The handler may have ended the item itself.
  if (!lease.signal.aborted) await item.done()
}
