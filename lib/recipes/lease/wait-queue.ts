/**
 * The wait for a grant. Contenders are served in order, and each watches one other.
 * - A contender whose session ends rejoins at the end of the queue, if its client renews sessions.
 * - The znodes of kazoo and Curator count too: each recipe lists their labels.
 */
import { internalsOf } from '../../client/session/client-internals.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { createContender, createContenders, type OwnContender } from './contender.ts'
import { admitsFreshly } from './fresh-refusal.ts'
import { KnownContenders, type WaitQueue } from './known-contenders.ts'
import { Lease } from './lease.ts'
import { PerPath } from './per-path.ts'
import {
  Retry,
  type ScopeOptions,
  unlessAborted,
  untilDone,
  type WaitOptions,
  withClientTimeout,
  withLimits,
} from './scope.ts'
import type { AnyClient } from './znodes.ts'

export type { WaitQueue }

/**
 * Joins the wait queue and waits for the grant.
 * Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with SESSION_EXPIRED or CLOSED when the client ends.
 *
 * @param beforeLeaving awaited between the end of the lease and the deletion of its znode
 */
export function waitForGrant(
  zk: AnyClient,
  queue: WaitQueue,
  data: string,
  options: ScopeOptions,
  beforeLeaving?: () => Promise<void>,
): Promise<Lease> {
  return withLimits(internalsOf(zk), `waiting for ${queue.path}`, options, signal =>
    contend(zk, queue, data, signal, contender => {
      const { path, stat, session } = contender
      const leave = beforeLeaving === undefined ? contender.leave : () => leaveAfter(beforeLeaving, contender)
      const grant = { zk, path, stat, session, leave }
      if (contender.isAlone) return Promise.resolve(new Lease(grant))
      return reachFront(zk, queue, contender, signal).then(isFirst => (isFirst ? new Lease(grant) : undefined))
    }),
  )
}

/** Joins the wait queue until `wait` resolves with a lease. It resolves with undefined if its contender is gone. */
export async function contend(
  zk: AnyClient,
  queue: WaitQueue,
  data: string,
  signal: AbortSignal,
  wait: (contender: OwnContender) => Promise<Lease | undefined>,
): Promise<Lease> {
  const joining = { parents: [queue.path], label: queue.label, data, acl: queue.acl }
  for (const retry = new Retry(internalsOf(zk), signal); ;) {
    try {
      const contenders = await createContenders(zk, joining, signal)
      const lease = await leaseOrLeave(contenders[0]!, signal, wait)
      if (lease !== undefined) return lease
      await retry.after(new ZooKeeperError('NO_NODE', `${queue.path}: the znode of this contender was deleted`))
    } catch (error) {
      if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      await internalsOf(zk).nextSession({ signal })
    }
  }
}

/** Joins the wait queue, and leaves it again unless `wait` resolves with a lease. */
export async function contendOnce(
  zk: AnyClient,
  queue: WaitQueue,
  data: string,
  signal: AbortSignal,
  wait: (contender: OwnContender) => Promise<Lease | undefined>,
): Promise<Lease | undefined> {
  return leaseOrLeave(await createContender(zk, queue.path, queue.label, data, signal, queue.acl), signal, wait)
}

/** Deletes the contender unless `wait` resolves with a lease. */
export async function leaseOrLeave(
  contender: OwnContender,
  signal: AbortSignal,
  wait: (contender: OwnContender) => Promise<Lease | undefined>,
): Promise<Lease | undefined> {
  try {
    const lease = await wait(contender)
    if (lease !== undefined) return lease
  } catch (error) {
    contender.abandon()
    throw signal.reason ?? error
  }
  await unlessAborted(signal, contender.leave())
  return undefined
}

/** Resolves with true when this contender has the grant, and with false if its znode is gone. */
export function reachFront(
  zk: AnyClient,
  queue: WaitQueue,
  contender: OwnContender,
  signal: AbortSignal,
): Promise<boolean> {
  if (contender.isAlone) return Promise.resolve(true)
  return withKnown(zk, contender.session, queue, known => known.reachFront(contender, signal))
}

/** Whether this contender has the grant now. */
export function isFirst(
  zk: AnyClient,
  queue: WaitQueue,
  contender: OwnContender,
  signal: AbortSignal,
): Promise<boolean> {
  if (contender.isAlone) return Promise.resolve(true)
  return withKnown(zk, contender.session, queue, known => known.isFirst(contender, signal))
}

/** Whether a new contender would have the grant. */
export function admits(zk: AnyClient, owner: object, queue: WaitQueue, signal: AbortSignal): Promise<boolean> {
  return withKnown(zk, owner, queue, known => known.admits(queue.label, signal))
}

async function leaveAfter(beforeLeaving: () => Promise<void>, contender: OwnContender): Promise<void> {
  await beforeLeaving()
  await contender.leave()
}

/** Takes the grant if it has no holder or waiter. Otherwise resolves with undefined and leaves no znode behind. */
export function tryGrant(
  zk: AnyClient,
  queue: WaitQueue,
  data: string,
  options: WaitOptions,
): Promise<Lease | undefined> {
  const internals = internalsOf(zk)
  const attempt = async (signal: AbortSignal): Promise<Lease | undefined> => {
    const session = await internals.nextSession({ signal })
    if (!(await admitsFreshly(zk, [queue.path], session, signal, owner => admits(zk, owner, queue, signal))))
      return undefined
    return contendOnce(zk, queue, data, signal, async contender =>
      (await isFirst(zk, queue, contender, signal)) ? new Lease({ zk, ...contender }) : undefined,
    )
  }
  return withClientTimeout(internals, `trying ${queue.path}`, options, signal =>
    untilDone(internals, signal, () => attempt(signal)),
  )
}

const knownContenders = new PerPath<KnownContenders>()

function withKnown<R>(
  zk: AnyClient,
  session: object,
  queue: WaitQueue,
  work: (known: KnownContenders) => Promise<R>,
): Promise<R> {
  // Recipes of different kinds on one path see different contenders.
  const path = `${queue.path}\0${queue.labels}`
  return knownContenders.use({ zk, owner: session, path }, unused => new KnownContenders(zk, queue, unused), work)
}
