/**
 * The last notification of each linked member, and the voter states derived from them: which voters are damaged (E7),
 * which have never synced, and what blocks the bootstrap (Z29). The derived states are cached, because every step reads
 * them and they seldom change.
 */
import type { PeerId } from '../../model/ids.js'
import type { Notification } from '../../model/messages/messages.js'
import type { FirstStartWait } from '../peer-status.js'
import { isDamaged } from './damaged-voter.js'
import { type DiskStanding, waitsForFirstStart } from './first-start.js'

/** Ids in ascending order. */
export interface VoterStandings {
  /** They count in no quorum. */
  readonly damaged: readonly PeerId[]
  /** They have never synced with a leader. */
  readonly fresh: readonly PeerId[]
  readonly firstStart: FirstStartWait
}

export class HeardNotifications {
  readonly #self: PeerId
  #voters: ReadonlySet<PeerId>
  readonly #words = new Map<PeerId, Notification>()
  #kept: VoterStandings | undefined
  /** This peer's own disk state when the cache was filled. */
  #keptFor: DiskStanding = {}
  #keptForDamaged = false

  constructor(self: PeerId, voters: ReadonlySet<PeerId>) {
    this.#self = self
    this.#voters = voters
  }

  changeVoters(voters: ReadonlySet<PeerId>): void {
    this.#voters = voters
    this.#kept = undefined
  }

  hear(peer: PeerId, said: Notification): void {
    this.#words.set(peer, said)
    this.#kept = undefined
  }

  forget(peer: PeerId): void {
    if (this.#words.delete(peer)) this.#kept = undefined
  }

  get(peer: PeerId): Notification | undefined {
    return this.#words.get(peer)
  }

  all(): Iterable<readonly [PeerId, Notification]> {
    return this.#words
  }

  /** `own` and `damaged` describe the disk of this peer. They matter only if it is a voter. */
  standings(own: DiskStanding, damaged: boolean): VoterStandings {
    const before = this.#keptFor
    const same = own.fresh === before.fresh && own.blank === before.blank && own.origin === before.origin
    if (this.#kept === undefined || !same || damaged !== this.#keptForDamaged) {
      this.#keptFor = own
      this.#keptForDamaged = damaged
      this.#kept = this.#judge({ role: damaged ? 'repairing' : 'looking', ...own })
    }
    return this.#kept
  }

  #judge(own: Pick<Notification, 'role'> & DiskStanding): VoterStandings {
    const said = (voter: PeerId) => (voter === this.#self ? own : this.#words.get(voter))
    const voters = [...this.#voters].sort((a, b) => a - b)
    return {
      damaged: voters.filter(id => isDamaged(said(id))),
      fresh: voters.filter(id => said(id)?.fresh),
      firstStart: waitsForFirstStart(voters, said),
    }
  }
}
