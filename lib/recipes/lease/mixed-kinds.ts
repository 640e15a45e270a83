/**
 * Refuses a lock and a semaphore that are in use at one path. Their znodes differ, so both would be granted.
 * Each creates its znode first, and then looks for those of the other. So at least one of two is refused.
 */
import { except } from '../../client/session/reply-error.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { joinPath } from '../../model/tree/path.ts'
import { contendersIn } from './contender-order.ts'
import { type AnyClient, childrenOf } from './znodes.ts'

/** The folder of a semaphore's permits, and their label. */
export const LEASES = 'leases'
export const LEASE = '-lease-'

/** For a lock or an election at `path` that has a child `leases`. That may also be the path of another recipe. */
export async function refuseBesidePermits(zk: AnyClient, path: string, signal: AbortSignal): Promise<void> {
  if (await hasContender(zk, joinPath(path, LEASES), [LEASE], signal))
    throw badArguments(`${path} is in use as a Semaphore, which a lock does not exclude. Use one kind for a path`, path)
}

/** For a semaphore at `path`. @param labels those of all locks */
export async function refuseBesideLock(
  zk: AnyClient,
  path: string,
  labels: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (await hasContender(zk, path, labels, signal))
    throw badArguments(`${path} is in use as a lock, which a Semaphore does not exclude. Use one kind for a path`, path)
}

/** False if an ACL hides the children, because a recipe needs no right above its own znodes. */
async function hasContender(zk: AnyClient, path: string, labels: readonly string[], signal: AbortSignal) {
  return contendersIn((await except('NO_AUTH', childrenOf(zk, path, signal))) ?? [], labels).length > 0
}
