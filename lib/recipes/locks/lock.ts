/**
 * A distributed mutex, granted in FIFO order.
 * The layout is that of Curator's InterProcessMutex. kazoo's `Lock` takes part with `extra_lock_patterns=['-lock-']`.
 */

import { contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import type { AnyClient } from '../lease/znodes.js'
import { FairLock } from './fair-lock.js'

/** Curator's label, and kazoo's. */
export const LOCK = '-lock-'
export const KAZOO_LOCK = '__lock__'

/**
 * @example
 * await using lease = await new Lock(zk, '/locks/report').acquire({ timeout: 5_000 })
 * await writeReport({ signal: lease.signal, fence: lease.fence })
 */
export class Lock extends FairLock {
  /** @param path of the lock. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: RecipeOptions = {}) {
    const name = contenderName('Lock', path, options)
    super(zk, { path, label: LOCK, labels: [LOCK, KAZOO_LOCK], blocker: earlier => earlier.at(-1) }, name)
  }
}
