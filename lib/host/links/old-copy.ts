/**
 * Notices a data directory that has gone back to a time when its member was the only voter, as a restored snapshot of
 * a volume has. That member elects itself, and its rising epochs would in the end depose the real leader.
 *
 * - The only voter logs every change of the members before it is committed. So a later committed list of its ensemble
 *   with another voter, which it has not logged, proves that its log has lost entries.
 * - A restore, a recovery and a takeover begin an ensemble with another bootstrap id, so their lists prove nothing.
 * - Neither does a list from an epoch after that in which the only voter serves. A clone may have begun that epoch.
 *   That needs epochs from the clock, by which an old copy that has just started has the latest one.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import type { PeerId } from '../../model/ids.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { isAfter } from '../../model/zxid.ts'

export function describeOldCopy(peer: PeerId): string {
  return (
    `the data directory of peer ${peer} is an old copy: it is the only voter there, but its ensemble has since had ` +
    'other voters. The data are kept. Compare them first: if those voters began from a copy, this may be the good ' +
    'one. Otherwise move it aside, and start that peer with an empty directory'
  )
}

export class OldCopyCheck {
  isProven = false
  readonly #self: PeerId
  readonly #hasClockEpochs: boolean
  readonly #status: () => Pick<PeerStatus, 'serving' | 'epoch' | 'list'>
  /** Undefined once this peer has logged another voter. */
  #watched: { readonly list: DynamicConfig; readonly stop: () => void } | undefined

  constructor(self: PeerId, hasClockEpochs: boolean, status: () => Pick<PeerStatus, 'serving' | 'epoch' | 'list'>) {
    this.#self = self
    this.#hasClockEpochs = hasClockEpochs
    this.#status = status
  }

  /** @param list the last one in the log, as the peer has opened it */
  start(list: DynamicConfig, stop: () => void): void {
    this.#watched = { list, stop }
    this.logged(list)
  }

  logged(list: DynamicConfig): void {
    if (this.#watched !== undefined && hasOtherVoter(this.#self, list)) this.#watched = undefined
  }

  /** Whether the list comes from a clone of the directory of the only voter, which still serves. */
  isOfClone(other: DynamicConfig): boolean {
    const { serving, epoch, list } = this.#status()
    const [voter, ...more] = votersIn(list)
    if (!this.#hasClockEpochs || !serving || more.length > 0) return false
    if (other.version.epoch !== epoch) return other.version.epoch > epoch
    // Two copies that start in the same second take the same epoch. The clone then lists the voter at its own address.
    const [own, others] = [list, other].map(({ members }) => members.find(({ id }) => id === voter)?.address)
    return isAfter(other.version, list.version) && others !== undefined && others !== own
  }

  /** Takes a committed list of another peer. Returns true if this peer stops. */
  heard(list: DynamicConfig): boolean {
    if (this.isOfClone(list)) return this.isProven
    if (!this.isProven && this.#watched !== undefined && provesOldCopy(this.#self, this.#watched.list, list)) {
      this.isProven = true
      this.#watched.stop()
    }
    return this.isProven
  }
}

export function provesOldCopy(self: PeerId, logged: DynamicConfig, committed: DynamicConfig): boolean {
  const isLater = bootstrapIdOf(logged) === bootstrapIdOf(committed) && isAfter(committed.version, logged.version)
  return isLater && !hasOtherVoter(self, logged) && hasOtherVoter(self, committed)
}

function hasOtherVoter(self: PeerId, list: DynamicConfig): boolean {
  return [...votersIn(list)].some(voter => voter !== self)
}

function votersIn({ members, former = [] }: DynamicConfig): ReadonlySet<PeerId> {
  return votersOf({ members: members.concat(former) })
}
