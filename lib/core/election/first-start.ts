/**
 * Detects the bootstrap of an ensemble: its first start, when no voter has synced with a leader yet (Z29).
 * - An unsynced voter (`fresh` in its notification) has a new or wiped disk, so it may have lost earlier promises.
 * - Its vote therefore counts only at bootstrap: when every voter is reachable and has an empty log (`blank`).
 * - An operator may declare one voter the `origin`, to restart the ensemble from its data. All voters must then be
 *   unsynced, but may hold data from an earlier attempt. Two origins block the bootstrap.
 */
import type { PeerId } from '../../model/ids.js'
import type { Notification } from '../../model/messages/messages.js'
import type { FirstStartWait } from '../peer-status.js'
import { isDamaged } from './damaged-voter.js'

/** The disk state that a voter announces. */
export type DiskState = Pick<Notification, 'fresh' | 'blank' | 'origin' | 'promised'>

/** All combinations, allocated once, because every step reads the disk state. */
const DISK_STATES: readonly DiskState[] = Array.from({ length: 8 }, (_, announced) => ({
  ...(announced & 1 ? { fresh: true } : {}),
  ...(announced & 2 ? { blank: true } : {}),
  ...(announced & 4 ? { origin: true } : {}),
}))

export function diskStateOf(fresh: boolean, blank: boolean, origin: boolean): DiskState {
  return DISK_STATES[(fresh ? 1 : 0) + (blank ? 2 : 0) + (origin ? 4 : 0)]!
}

type Announced = Pick<Notification, 'role' | 'fresh' | 'blank' | 'origin'>

/**
 * A restarted voter hears from the others over new links, so their notifications are newer than the loss of its disk.
 * If a commit counted the lost disk, another voter still has the entry and reports a non-empty log.
 *
 * @param voters in ascending order.
 * @param announced the last notification of each voter, this peer included.
 */
export function waitsForFirstStart(
  voters: readonly PeerId[],
  announced: (voter: PeerId) => Announced | undefined,
): FirstStartWait {
  const origins = voters.filter(id => announced(id)?.origin)
  const passed = origins.length === 0 ? isEmpty : isUnsynced
  return {
    unheard: voters.filter(id => announced(id) === undefined),
    holding: voters.filter(id => {
      const heard = announced(id)
      return heard !== undefined && (isDamaged(heard) || !passed(heard))
    }),
    origins,
  }
}

export function isFirstStart({ unheard, holding, origins }: FirstStartWait): boolean {
  return unheard.length + holding.length === 0 && origins.length < 2
}

/** The log line of an unsynced voter whose vote does not count. */
export function describeWait(self: PeerId, { unheard, holding, origins }: FirstStartWait): string {
  if (origins.length > 1)
    return `${named(origins)} were declared the origin of the ensemble, and only one member can be: choose the member whose data to keep`
  const own = origins.includes(self) ? 'declared the origin of the ensemble' : 'no history on this disk'
  if (holding.length === 0) return `${own}: a first start waits for ${named(unheard)}`
  if (origins.length > 0) return `${own}, but these others are not empty: ${named(holding)}`
  return `${own}, and this is no first start: its vote does not count until it has synced with a leader (not empty: ${named(holding)})`
}

function named(ids: readonly PeerId[]): string {
  return `${ids.length === 1 ? 'voter' : 'voters'} ${ids.join(', ')}`
}

/**
 * A looking voter with an empty log may have adopted an epoch in an attempt that failed before the first commit. A
 * voter that follows or leads may have committed entries since its notification, unless it is unsynced.
 */
function isEmpty({ role, fresh, blank }: Announced): boolean {
  return blank === true && (role === 'looking' || fresh === true)
}

function isUnsynced({ fresh }: Announced): boolean {
  return fresh === true
}
