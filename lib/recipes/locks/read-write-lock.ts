/**
 * A lock for many readers or one writer. Fair: a reader does not overtake a writer that waits.
 * - The layout is that of Curator's InterProcessReadWriteLock.
 * - kazoo takes part with `WriteLock(path, extra_lock_patterns=['__READ__', '__WRIT__'])` and
 *   `ReadLock(path, extra_lock_patterns=['__WRIT__'])`.
 */

import { contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import type { Contender, Line } from '../lease/wait-queue.js'
import type { AnyClient } from '../lease/znodes.js'
import { FairLock } from './fair-lock.js'
import { KAZOO_LOCK } from './lock.js'

const READERS = ['-__READ__', '__rlock__']
const WRITERS = ['-__WRIT__', KAZOO_LOCK]

/**
 * Both sides have the methods of `Lock`. A holder that asks again, on either side, waits for itself.
 *
 * @example
 * const { read, write } = new ReadWriteLock(zk, '/locks/catalogue')
 * await using lease = await read.acquire({ timeout: 5_000 })
 */
export class ReadWriteLock {
  /** Many may hold it at once, while nobody holds `write`. */
  readonly read: FairLock
  /** One may hold it, while nobody holds `read`. */
  readonly write: FairLock

  /** @param path of the lock. It is created when it is needed, and disappears some time after its last use. */
  constructor(zk: AnyClient, path: string, options: RecipeOptions = {}) {
    const name = contenderName('ReadWriteLock', path, options)
    const line = (label: string): Line => ({ path, label, labels: [...READERS, ...WRITERS], blocker })
    this.read = new FairLock(zk, line(READERS[0]!), name, READERS)
    this.write = new FairLock(zk, line(WRITERS[0]!), name, WRITERS)
  }
}

/**
 * A reader waits for the last writer before it. A writer waits for the last contender before it, whatever that is. When
 * that one has gone, it looks again, so it begins only after the last of several readers.
 */
function blocker(earlier: readonly Contender[], mine: Contender): Contender | undefined {
  return READERS.includes(mine.label) ? earlier.findLast(({ label }) => WRITERS.includes(label)) : earlier.at(-1)
}
