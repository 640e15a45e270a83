/**
 * Quorum systems: a plain majority, or a weighted one if any member has a weight or a group. Election, discovery,
 * synchronisation, broadcast and sync all use the same interface.
 * - Any two quorums of one system intersect.
 * - Ids of non-voters, and repeated ids, change no answer (E5).
 */
import type { PeerId } from '../../model/ids.js'

export interface Quorum {
  readonly voters: ReadonlySet<PeerId>
  /** `ids` may name a voter twice, and may name observers and unknown peers. Each voter counts once. */
  isQuorum(ids: Iterable<PeerId>): boolean
}
