/**
 * Graceful stop: before a member closes, the leader may give its vote to a standby, or need it for a change of voters.
 *
 * - A voter that has no link to a standby, and is needed for no other change, does not wait at all.
 * - A standby waits for the leader's answer, so no change that is in flight can give it a vote after it has closed.
 * - A leader of an earlier release, or one without autopilot, sends no notices. No member waits for it.
 */
import { quorumAmong } from '../../core/quorum/quorum.js'
import type { PeerId } from '../../model/ids.js'
import { voterSetOf, votersOf } from '../../model/members/ensemble-config.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { AutopilotNotice } from '../../platform/transport/autopilot-notice.js'

export interface Stop {
  readonly self: PeerId
  /** The newest committed list, and the last one in the log. */
  readonly lists: readonly [committed: DynamicConfig, logged: DynamicConfig]
  /** Of this peer and of the linked ones. The leader's has its answer to this peer. */
  readonly notices: ReadonlyMap<PeerId, AutopilotNotice>
  /** This peer and the linked ones. A member of an earlier release has a link and no notice. */
  readonly linked: readonly PeerId[]
  /** Undefined while this peer does not serve. */
  readonly leader: PeerId | undefined
}

/** How long a standby waits for the first answer of a leader that may be frozen. */
const ANSWER_MS = 250
/** How long a voter waits for an election. */
const ELECTION_MS = 1000

/** For how long a stopping member waits while its state stays the same. Zero means that it closes. */
export function patienceMs(stop: Stop): number {
  const { self, lists, notices, leader } = stop
  const [, list] = lists
  const own = list.members.find(({ id }) => id === self)
  const isChanging = lists.some(({ former }) => former !== undefined)
  const votes = isChanging ? lists.some(each => hasVote(each, self)) : votersOf(list).has(self)
  if (own === undefined || sameZxid(list.version, ZERO) || !(votes || own.standby)) return 0
  if (votes && !isChanging && !mayBeNeeded(list, stop)) return 0
  if (leader === undefined) return votes && mayElect(list, stop) ? ELECTION_MS : 0
  const notice = notices.get(leader)
  if (notice === undefined || notice.answer === 'go') return 0
  return votes || notice.answer === 'wait' ? Number.POSITIVE_INFINITY : ANSWER_MS
}

function hasVote({ members, former = [] }: DynamicConfig, member: PeerId): boolean {
  return votersOf({ members: [...members, ...former] }).has(member)
}

function mayBeNeeded(list: DynamicConfig, { self, notices, linked }: Stop): boolean {
  const voters = votersOf(list)
  const isPermanent = notices.get(self)?.stay === 'permanent'
  return list.members.some(({ id, standby, leaving }) => {
    const { intent, stay } = notices.get(id) ?? {}
    if (leaving || intent === 'draining' || intent === 'leaving') return true
    return voters.has(id) ? isPermanent && stay === 'temporary' : standby && linked.includes(id) && !intent
  })
}

function mayElect({ members }: DynamicConfig, { notices, linked }: Stop): boolean {
  return quorumAmong(voterSetOf({ members })).isQuorum(linked.filter(id => notices.get(id)?.intent !== 'closing'))
}
