/**
 * A lock for many readers or one writer. Fair: a reader does not overtake a writer that waits.
 * - The layout is that of Curator's InterProcessReadWriteLock.
 * - kazoo takes part with `WriteLock(path, extra_lock_patterns=['__READ__', '__WRIT__'])` and
 *   `ReadLock(path, extra_lock_patterns=['__WRIT__'])`.
 */

import { aclOption, contenderName, type RecipeOptions } from '../lease/recipe-options.ts'
import type { WaitQueue } from '../lease/wait-queue.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { ANY_LOCK, FairLock, READERS, WRITERS } from './lock.ts'

/**
 * A lock that many readers hold together, or one writer alone.
 * Both sides have the methods of `Lock`. It is not reentrant: a holder that acquires either side may wait for itself.
 * A `Lock` or `MultiLock` at the same path counts as a writer.
 *
 * @example
 * const { read, write } = new ReadWriteLock(zk, '/locks/catalogue')
 * await using lease = await read.acquire({ timeout: 5_000 })
 */
export class ReadWriteLock {
  /** The znode of the lock. */
  readonly path: string
  /** The shared side: any number of holders, while `write` has none. */
  readonly read: FairLock
  /** The exclusive side: one holder, while `read` has none. */
  readonly write: FairLock

  /** @param path of the lock. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: RecipeOptions = {}) {
    const name = contenderName(zk, 'ReadWriteLock', path, options)
    const acl = aclOption('ReadWriteLock', options)
    const queue = (label: string): WaitQueue => ({ path, label, ...ANY_LOCK, acl })
    this.path = path
    this.read = new FairLock(zk, queue(READERS[0]!), name, READERS)
    this.write = new FairLock(zk, queue(WRITERS[0]!), name, WRITERS)
  }
}
