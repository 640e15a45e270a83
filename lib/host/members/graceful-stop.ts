/**
 * Graceful stop: before a member closes, the leader may give its vote to a standby, or need it for a change of voters.
 *
 * - A voter does not wait at all if the list has no standby, and no other change needs it.
 * - A standby waits for the leader's answer, so no change that is in flight can give it a vote after it has closed.
 * - A voter whose leave is unfinished waits while it has links to a quorum, because its vote would be lost for good.
 * - A leader of release 0.2, or one without autopilot, sends no notices. A member that only stops does not wait for it.
 */
import { quorumAmong } from '../../core/quorum/quorum.js'
import type { PeerId } from '../../model/ids.js'
import { voterSetOf, votersOf } from '../../model/members/ensemble-config.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { Clock } from '../../platform/clock.js'
import type { Answer, DepartureNotices } from './departure-notices.js'
import { type MemberHost, nextChange } from './member-changes.js'
import { isStandby } from './voter-safety.js'

export interface Stop {
  readonly self: PeerId
  readonly isLeaving: boolean
  /** The newest committed list, and the last one in the log. */
  readonly lists: readonly [committed: DynamicConfig, logged: DynamicConfig]
  readonly notices: DepartureNotices['notices']
  readonly linked: DepartureNotices['linked']
  /** Undefined while this peer does not serve. */
  readonly leader: PeerId | undefined
  readonly answer: Answer | undefined
}

/** How long a member that is probably not needed waits for the first answer of a leader, which may be frozen. */
const ANSWER_MS = 250
/** How long a voter waits for an election. */
const ELECTION_MS = 1000

/** Resolves when this member may close, when `current` returns undefined, or at `deadline`. */
export async function released(
  host: MemberHost,
  clock: Clock,
  deadline: number,
  current: () => Stop | undefined,
): Promise<void> {
  let [waitMs, since] = [0, 0]
  for (let stop = current(); stop !== undefined; stop = current()) {
    const [before, now] = [waitMs, clock.now()]
    waitMs = waitMsIn(stop)
    if (waitMs !== before) since = now
    const leftMs = Math.min(since + waitMs, deadline) - now
    if (leftMs <= 0) return
    await nextChange(host, clock, Math.ceil(leftMs))
  }
}

/** For how long a stopping member waits while its state stays the same. Zero means that it closes. */
function waitMsIn(stop: Stop): number {
  const { self, isLeaving, lists, notices, leader, answer } = stop
  const [, list] = lists
  const own = list.members.find(({ id }) => id === self)
  const isChanging = lists.some(({ former }) => former !== undefined)
  const votes = isChanging ? lists.some(each => hasVote(each, self)) : votersOf(list).has(self)
  if (sameZxid(list.version, ZERO)) return 0
  if (isLeaving) return votes && mayElect(list, stop) ? Number.POSITIVE_INFINITY : 0
  if (own === undefined || !(votes || own.standby)) return 0
  const isNeeded = votes && (isChanging || mayBeNeeded(list, stop))
  // A standby may follow the leader before it has a link to this voter.
  if (!isNeeded && !list.members.some(isStandby)) return 0
  if (leader === undefined) return isNeeded && mayElect(list, stop) ? ELECTION_MS : 0
  if (!notices.has(leader) || answer === 'go') return 0
  return isNeeded || answer === 'wait' ? Number.POSITIVE_INFINITY : ANSWER_MS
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
    return voters.has(id) ? isPermanent && stay === 'temporary' : standby && linked.has(id) && !intent
  })
}

function mayElect({ members }: DynamicConfig, { notices, linked }: Stop): boolean {
  return quorumAmong(voterSetOf({ members })).isQuorum([...linked].filter(id => notices.get(id)?.intent !== 'closing'))
}
