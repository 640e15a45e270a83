/**
 * Decides with which peers this one needs a link.
 *
 * - A voter needs all of them, because it may have to lead. Any other peer needs the voters only.
 * - A voter is one of the committed list, of a later list in the log, or of a linked peer's last notification. So a
 *   peer reaches the voters of a candidate whose list it lacks.
 * - Until the list is logged, all links are needed.
 */
import type { PeerId } from '../../model/ids.ts'
import type { KnownMembers } from './known-members.ts'
import type { Link } from './link.ts'

export class NeededLinks {
  readonly #self: PeerId
  readonly #known: KnownMembers
  #announced: ReadonlySet<PeerId> = new Set()

  constructor(self: PeerId, known: KnownMembers) {
    this.#self = self
    this.#known = known
  }

  get all(): boolean {
    const { committed, voters, status } = this.#known
    // A leader that has lost its vote still sends the commit of that change.
    return committed === undefined || voters.has(this.#self) || status.role === 'leading'
  }

  /** The peers that this one needs if it has no vote. */
  get voters(): readonly PeerId[] {
    return [...this.#known.voters, ...this.#announced]
  }

  has(peer: PeerId): boolean {
    return this.all || this.#known.voters.has(peer) || this.#announced.has(peer)
  }

  /** Takes the voters from the last notification of each link. */
  follow(links: readonly Link[]): void {
    this.#announced = new Set(this.all ? [] : links.flatMap(link => link.announcedVoters))
  }
}
