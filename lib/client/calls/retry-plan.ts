/** Decides what an `update` or `transact` does between a conflict and its next attempt. turn.ts performs the plan. */

/**
 * - `nested`: the call began while a function of its client held tickets. That function may await it, and the calls
 *   in the queues may wait for that function. So it passes them, except at the znodes of those tickets, and
 *   where the first ticket asks for time.
 * - `racing`: it has no tickets, and yields to calls that have some.
 * - `queued`: it takes tickets before each attempt.
 * - `withoutTickets`: a transient error has cost it its tickets. It passes all queues for one attempt.
 * - `refused`: the ensemble refuses its tickets, as by an ACL or a quota. It passes all queues.
 */
export type TurnState = 'nested' | 'racing' | 'queued' | 'withoutTickets' | 'refused'

export interface RetryFacts {
  /** The attempt has yielded to a lock or to tickets, or lost at a znode that it changes or that it only reads. */
  readonly cause: 'lock' | 'tickets' | 'changed' | 'read'
  /** How many attempts of the call have had this cause, with this one. */
  readonly count: number
  readonly hadTicket: boolean
  /** Few of the znodes that the attempt has read can have changed. So its turn stops few writers. */
  readonly hasFewBusyZnodes: boolean
  /** A call of this client has joined the znode's queue a short time ago. */
  readonly isContended: boolean
  readonly isNextLast: boolean
  readonly serverHasTickets: boolean
}

export interface RetryPlan {
  readonly state: TurnState
  readonly backsOff: boolean
  readonly releasesLock: boolean
  readonly takesLock: boolean
  /** The znodes for which the call takes tickets: those that it changes, or also those that it only reads. */
  readonly tickets: 'none' | 'changed' | 'all'
}

/** After so many losses, a call that normally takes no turn gets one. It could otherwise lose until it fails. */
const STARVED_LOSSES = 6

export function planRetry(state: TurnState, facts: RetryFacts): RetryPlan {
  const { cause, count, hadTicket, hasFewBusyZnodes, isContended, isNextLast, serverHasTickets } = facts
  const hasLost = cause === 'changed' || cause === 'read'
  const isStarved = isNextLast || (hasLost && count % STARVED_LOSSES === 0)
  // A loop at the leader goes on writing during each loss. So under lasting contention, one loss is enough.
  const isDue = count >= (isContended ? 1 : 2)
  const isWideReader = cause === 'read' && !hasFewBusyZnodes && !isStarved
  const needsTurn = hasLost && isDue && !isWideReader
  const wasQueued = state === 'queued' || state === 'withoutTickets'
  const mayQueue = serverHasTickets && state !== 'refused'
  const queues = mayQueue && (wasQueued || cause === 'tickets' || (state === 'racing' && needsTurn) || isStarved)
  const tickets = !queues ? 'none' : cause === 'read' && !isWideReader ? 'all' : 'changed'
  // The lock would run readers one at a time. Without tickets, it is their only way to a turn.
  const takesLock = cause !== 'read' || (!mayQueue && (needsTurn || isStarved))
  // A call that has lost in spite of its ticket is slow, or competes with plain writes. So other calls go first.
  const backsOff = hasLost && (hadTicket || !queues || isWideReader)
  const releasesLock = backsOff && (hadTicket || count > 1)
  return { state: queues ? 'queued' : state, backsOff, releasesLock, takesLock, tickets }
}
