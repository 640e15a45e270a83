/**
 * A voter whose history was damaged (D3, E7). It has kept its epochs but has lost acknowledged entries.
 * - It does not vote. It learns as an observer from an established leader. Its promises and acknowledgements do not
 *   count.
 * - So only whole voters elect a leader. One of them has each entry that the damaged voter had helped to commit.
 * - While a majority is damaged, no new leader can be elected.
 * - It is whole again when its disk has, in this order, the committed history and the epoch of an established leader.
 */
import type { Notification } from '../../model/messages/messages.js'

/**
 * Why a repaired voter may count again: its log has every entry that it was ever counted for.
 * - Of older epochs: the leader's initial history is committed by then and has all that was committed in them. The
 *   quorum behind the leader lets nothing more be committed in them.
 * - Of the same epoch: what the voter was counted for was committed at that moment. The leader sends all that is
 *   committed.
 *
 * The disk is then like that of a voter that has acknowledged NEWLEADER. The end of the repair is durable only after
 * the history, so a crash before that leaves the voter damaged.
 */

/**
 * True when a voter says that it is damaged: 'repairing' without a leader, 'observing' with one. Not for configured
 * observers, which say 'observing' too.
 */
export function isDamaged(voter: Pick<Notification, 'role'> | undefined): boolean {
  return voter?.role === 'repairing' || voter?.role === 'observing'
}
