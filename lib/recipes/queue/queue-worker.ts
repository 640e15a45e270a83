/** Works on the items of a queue, some at a time, until its signal aborts. */

import { badArguments } from '../../client/values/client-options.js'
import { hasCode } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import { checkOptions } from '../lease/recipe-options.js'
import { checkWait, type WaitOptions } from '../lease/scope.js'
import type { QueueItem } from './queue-item.js'

export interface WorkOptions {
  /** Ends the work: no item is taken any more, and those in hand are finished. */
  readonly signal?: AbortSignal | undefined
  /** How many items are worked on at once, from 1 to 1000. @default 1 */
  readonly concurrency?: number | undefined
}

const CONCURRENCY_MAX = 1000
const FIRST_RETRY_MS = 1000
const LONGEST_RETRY_MS = 60_000

/** Resolves when `signal` has aborted and no item is in hand. Rejects when the client has ended. */
export async function workOn<T>(
  take: (options: WaitOptions) => Promise<QueueItem<T>>,
  handle: (item: QueueItem<T>) => unknown,
  options: WorkOptions,
): Promise<void> {
  checkOptions('work', options, ['signal', 'concurrency'])
  const { signal, concurrency = 1 } = options
  checkWait('work', signal, undefined)
  if (typeof handle !== 'function') throw badArguments('work: takes a function that handles an item')
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX)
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
    const delay = Math.min(LONGEST_RETRY_MS, FIRST_RETRY_MS * 2 ** Math.min(deliveries - 1, 6))
    if (!lease.signal.aborted) await item.retry({ delay, reason })
    return
  }
  // The handler may have ended the item itself.
  if (!lease.signal.aborted) await item.done()
}
