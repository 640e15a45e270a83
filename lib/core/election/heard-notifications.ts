/**
 * The last notification of each linked member, and the voter states derived from them: which voters are damaged (E7),
 * which have never synced, and what blocks the bootstrap (Z29). The derived states are cached, because every step reads
 * them and they seldom change.
 */

import type { PeerId } from '../../model/ids.ts'
import type { Notification } from '../../model/messages/messages.ts'
import { type DiskState, type VoterStates, waitsForFirstStart } from './first-start.ts'
import { isDamaged } from './vote.ts'

export class HeardNotifications {
  readonly #self: PeerId
  #voters: ReadonlySet<PeerId>
  readonly #latest = new Map<PeerId, Notification>()
  #cached: VoterStates | undefined
  /** This peer's own disk state when the cache was filled. */
  #cachedFor: DiskState = {}
  #cachedForDamaged = false

  constructor(self: PeerId, voters: ReadonlySet<PeerId>) {
    this.#self = self
    this.#voters = voters
  }

  changeVoters(voters: ReadonlySet<PeerId>): void {
    this.#voters = voters
    this.#cached = undefined
  }

  hear(peer: PeerId, announced: Notification): void {
    this.#latest.set(peer, announced)
    this.#cached = undefined
  }

  forget(peer: PeerId): void {
    if (this.#latest.delete(peer)) this.#cached = undefined
  }

  get(peer: PeerId): Notification | undefined {
    return this.#latest.get(peer)
  }

  all(): Iterable<readonly [PeerId, Notification]> {
    return this.#latest
  }

  /** `own` and `damaged` describe the disk of this peer. They matter only if it is a voter. */
  voterStates(own: DiskState, damaged: boolean): VoterStates {
    const before = this.#cachedFor
    const same = own.unsynced === before.unsynced && own.empty === before.empty && own.origin === before.origin
    if (this.#cached === undefined || !same || damaged !== this.#cachedForDamaged) {
      this.#cachedFor = own
      this.#cachedForDamaged = damaged
      this.#cached = this.#derive({ role: damaged ? 'repairing' : 'looking', ...own })
    }
    return this.#cached
  }

  #derive(own: Pick<Notification, 'role'> & DiskState): VoterStates {
    const announced = (voter: PeerId) => (voter === this.#self ? own : this.#latest.get(voter))
    const voters = [...this.#voters].sort((a, b) => a - b)
    return {
      damaged: voters.filter(id => isDamaged(announced(id))),
      unsynced: voters.filter(id => announced(id)?.unsynced),
      firstStart: waitsForFirstStart(voters, announced),
    }
  }
}
