/**
 * Decides whether this is the first start of an ensemble, when no voter has a leader's history yet (Z29).
 * - A `fresh` voter has never taken a leader's history. Its disk is new or wiped, so earlier promises may be lost.
 * - So it does not count, except at a first start: every voter was heard, and none of them has anything.
 * - An operator may declare one voter the `origin`: the ensemble starts again with its data. Then all voters must be
 *   fresh, but they may hold data from an earlier attempt. Two origins contradict each other.
 */
import type { PeerId } from '../../model/ids.js'
import type { Notification } from '../../model/messages/messages.js'
import type { FirstStartWait } from '../peer-status.js'
import { isDamaged } from './damaged-voter.js'

/** What a voter says of its disk. */
export type DiskStanding = Pick<Notification, 'fresh' | 'blank' | 'origin' | 'promised'>

/** All possible values, made once: a peer is asked for its standing in every step. */
const STANDINGS: readonly DiskStanding[] = Array.from({ length: 8 }, (_, said) => ({
  ...(said & 1 ? { fresh: true } : {}),
  ...(said & 2 ? { blank: true } : {}),
  ...(said & 4 ? { origin: true } : {}),
}))

export function standingOf(fresh: boolean, blank: boolean, origin: boolean): DiskStanding {
  return STANDINGS[(fresh ? 1 : 0) + (blank ? 2 : 0) + (origin ? 4 : 0)]!
}

type Said = Pick<Notification, 'role' | 'fresh' | 'blank' | 'origin'>

/**
 * A restarted voter hears the others over new links, so everything in `said` is newer than the loss of its disk. If a
 * commit needed the lost disk, another voter still has it and says so.
 *
 * @param voters in ascending order.
 * @param said the last notification of each voter, this peer included.
 */
export function waitsForFirstStart(
  voters: readonly PeerId[],
  said: (voter: PeerId) => Said | undefined,
): FirstStartWait {
  const origins = voters.filter(id => said(id)?.origin)
  const passed = origins.length === 0 ? hasNothing : isFresh
  return {
    unheard: voters.filter(id => said(id) === undefined),
    holding: voters.filter(id => {
      const heard = said(id)
      return heard !== undefined && (isDamaged(heard) || !passed(heard))
    }),
    origins,
  }
}

export function isFirstStart({ unheard, holding, origins }: FirstStartWait): boolean {
  return unheard.length + holding.length === 0 && origins.length < 2
}

/** The message for the operator of a voter with a fresh disk. */
export function describeWait(self: PeerId, { unheard, holding, origins }: FirstStartWait): string {
  if (origins.length > 1)
    return `${named(origins)} were declared the origin of the ensemble, and only one member can be: decide whose data it is to have`
  const own = origins.includes(self) ? 'declared the origin of the ensemble' : 'no history on this disk'
  if (holding.length === 0) return `${own}: a first start waits for ${named(unheard)}`
  if (origins.length > 0) return `${own}, but not all others begin with nothing: ${named(holding)}`
  return `${own}, and this is no first start: it does not count until an ensemble has brought it up to date (not empty: ${named(holding)})`
}

function named(ids: readonly PeerId[]): string {
  return `${ids.length === 1 ? 'voter' : 'voters'} ${ids.join(', ')}`
}

/**
 * A voter that is looking may have adopted an epoch: with an empty log, its earlier attempt failed before anything was
 * committed. A voter that follows or leads may have committed something since it said this, unless its disk is fresh.
 */
function hasNothing({ role, fresh, blank }: Said): boolean {
  return blank === true && (role === 'looking' || fresh === true)
}

function isFresh({ fresh }: Said): boolean {
  return fresh === true
}
