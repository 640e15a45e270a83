/**
 * A damaged voter has kept its epochs but lost log entries that it had acknowledged (D3, E7).
 * - It does not vote, and its promises and acknowledgements do not count. It syncs as an observer.
 * - So only intact voters elect a leader. One of them has each entry that the damaged voter helped to commit.
 * - While a majority is damaged, no new leader can be elected.
 * - It is repaired once it has persisted the committed log of an established leader, and then that leader's epoch.
 */
import type { Notification } from '../../model/messages/messages.js'

/**
 * A repaired voter may count again, because its log has every entry for which its acknowledgement ever counted.
 * - Older epochs: the leader's initial history is committed by then, and contains all that they committed. The quorum
 *   that follows the leader commits nothing more in them.
 * - The same epoch: an acknowledgement counts at the moment of the commit, and the leader sends all committed entries.
 *
 * The disk then equals that of a voter that has acknowledged NEWLEADER. The damage flag is cleared only after the log
 * is durable, so an earlier crash leaves the voter damaged.
 */

/**
 * True when a voter announces that it is damaged: as 'repairing' without a leader, as 'observing' with one. Call it for
 * voters only, since configured observers announce 'observing' too.
 */
export function isDamaged(voter: Pick<Notification, 'role'> | undefined): boolean {
  return voter?.role === 'repairing' || voter?.role === 'observing'
}
