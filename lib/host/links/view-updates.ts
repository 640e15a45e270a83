/**
 * Decides when a linked peer gets this peer's membership view again. A view has the whole list, so one on every link
 * after every change would cost each voter the square of the number of members.
 *
 * - Voters tell each other every change at once.
 * - Any peer learns at once of the first list, of a voter at a new address, and that the link is not needed.
 * - A peer with a leader gets later lists from its log. A peer without one gets them here, after a pause.
 * - A peer that closes tells the removed members in any case (links.ts).
 */
import type { PeerId } from '../../model/ids.ts'
import { compareLists } from '../../model/members/member-list.ts'
import type { MembershipView } from '../../platform/transport/membership-view.ts'
import type { Link } from './link.ts'

type Changing = Pick<MembershipView, 'list' | 'left' | 'moved' | 'unneeded'>

/** When `view` is due on this link. Undefined if the other side lacks nothing of it. */
export function viewDue(
  link: Pick<Link, 'peer' | 'sentView' | 'hasLeader'>,
  view: Changing,
  self: PeerId,
  voters: ReadonlySet<PeerId>,
): 'now' | 'later' | undefined {
  const sent = link.sentView
  if (sent === undefined) return 'now'
  const movedVoters = ({ moved }: Changing) => moved.filter(({ peer }) => voters.has(peer))
  const isUrgent =
    (sent.list === undefined) !== (view.list === undefined) ||
    sent.unneeded !== view.unneeded ||
    differ(sent.left, view.left) ||
    differ(movedVoters(sent), movedVoters(view))
  if (isUrgent) return 'now'
  const isAmongVoters = voters.has(self) && voters.has(link.peer)
  if (link.hasLeader && !isAmongVoters) return undefined
  const hasSameList = sent.list === undefined || compareLists(sent.list, view.list!) === 0
  if (hasSameList && !differ(sent.moved, view.moved)) return undefined
  return isAmongVoters ? 'now' : 'later'
}

function differ(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length !== other.length || (one.length > 0 && JSON.stringify(one) !== JSON.stringify(other))
}
