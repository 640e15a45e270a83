/**
 * The contenders for a grant, ordered by sequence number. Each watches one other, so a release wakes one waiter.
 * - A contender whose session ends rejoins at the end of the queue, if its client renews sessions.
 * - The znodes of kazoo and Curator count too: each recipe lists their labels.
 */
import { internalsOf } from '../../client/session/client-internals.js'
import { hasCode } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { joinPath } from '../../model/tree/path.js'
import { createContender, type OwnContender } from './contender.js'
import { Lease } from './lease.js'
import { type ScopeOptions, stateWhere, unlessAborted, untilDone, type WaitOptions, within } from './scope.js'
import { compareSequence, sequenceOf } from './sequence.js'
import { type AnyClient, childrenOf } from './znodes.js'

export interface Contender {
  readonly name: string
  /** The text before the sequence number. */
  readonly label: string
  readonly number: number
}

export interface WaitQueue {
  /** The parent of the contenders' znodes. */
  readonly path: string
  /** The label of znodes that this client creates. */
  readonly label: string
  /** The labels of all contenders. */
  readonly labels: readonly string[]
  /** The recipe's option `acl`. */
  readonly acl?: Acl | undefined
  /** The contender among the earlier ones that `mine` waits for. Undefined if `mine` has the grant. */
  readonly blocker: (earlier: readonly Contender[], mine: Contender) => Contender | undefined
}

/** The contenders among these children, in order. Other znodes are ignored. */
export function contendersIn(names: readonly string[], labels: readonly string[]): Contender[] {
  const contenders: Contender[] = []
  for (const name of names)
    for (const label of labels) {
      const at = name.lastIndexOf(label)
      const number = at < 0 ? undefined : sequenceOf(name.slice(at + label.length))
      if (number !== undefined) contenders.push({ name, label, number })
    }
  return contenders.sort((a, b) => compareSequence(a.number, b.number))
}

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
  return within(internalsOf(zk), `waiting for ${queue.path}`, options, async signal => {
    for (;;) {
      const contender = await createContender(zk, queue.path, queue.label, data, signal, queue.acl)
      try {
        if (await reachFront(zk, queue, contender, signal))
          return new Lease({ zk, ...contender, leave: () => leaveAfter(beforeLeaving, contender) })
        await unlessAborted(signal, contender.leave())
      } catch (error) {
        contender.leave().catch(() => undefined)
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
  })
}

/** Resolves with true when this contender has the grant, and with false if its znode is gone. */
export async function reachFront(
  zk: AnyClient,
  queue: WaitQueue,
  contender: OwnContender,
  signal: AbortSignal,
): Promise<boolean> {
  for (;;) {
    const now = await positionOf(zk, queue, contender, signal)
    if (typeof now !== 'object') return now === 'granted'
    await gone(zk, now.waitsFor, contender, signal)
  }
}

async function leaveAfter(beforeLeaving: (() => Promise<void>) | undefined, contender: OwnContender): Promise<void> {
  await beforeLeaving?.()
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
    const present = contendersIn(await childrenOf(zk, queue.path, signal), queue.labels)
    if (queue.blocker(present, { name: '', label: queue.label, number: Number.POSITIVE_INFINITY })) return undefined
    const contender = await createContender(zk, queue.path, queue.label, data, signal, queue.acl)
    try {
      if ((await positionOf(zk, queue, contender, signal)) === 'granted') return new Lease({ zk, ...contender })
    } catch (error) {
      contender.leave().catch(() => undefined)
      throw error
    }
    await unlessAborted(signal, contender.leave())
    return undefined
  }
  return within(internals, `trying ${queue.path}`, options, signal =>
    untilDone(internals, signal, () => attempt(signal)),
  )
}

/** `lost`: the contender's znode was deleted, or its session has ended. */
type Position = 'granted' | 'lost' | { readonly waitsFor: string }

async function positionOf(
  zk: AnyClient,
  queue: WaitQueue,
  contender: OwnContender,
  signal: AbortSignal,
): Promise<Position> {
  const contenders = contendersIn(await childrenOf(zk, queue.path, signal), queue.labels)
  const index = contenders.findIndex(({ name }) => name === contender.name)
  const mine = contenders[index]
  if (mine === undefined) return 'lost'
  const blocker = queue.blocker(contenders.slice(0, index), mine)
  return blocker === undefined ? 'granted' : { waitsFor: joinPath(queue.path, blocker.name) }
}

/** Resolves when this znode is deleted, or when the waiting session has ended. */
async function gone(zk: AnyClient, path: string, { session }: OwnContender, signal: AbortSignal): Promise<void> {
  await stateWhere(zk.exists$(path), ({ exists }) => !exists, signal, session)
}
