/**
 * Whether this member can stop without costing the quorum, and whether a rolling update may go on to the next one.
 *
 * - Every member answers by itself, from the records of its core (core/liveness/liveness.ts).
 * - A voter that is stopping counts as stopped already. During a change, the former and the new voters need a quorum.
 * - A rollout from disks to memory waits while the leader's store cannot take the tree (members/disk-votes.ts).
 * - The answer reserves nothing: two members that ask at the same time may both get a yes.
 */
import { voterSetsOf } from '../../core/quorum/member-lists.ts'
import { type Quorum, quorumInEach, quorumOf } from '../../core/quorum/quorum.ts'
import type { HealthCause, StopSafety } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import type { InspectedQuorum } from '../../model/messages/inspection.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import type { AutopilotNotice } from '../../platform/transport/autopilot-notice.ts'
import { votersAfterStop } from '../members/decide.ts'
import { noVoteInMemory } from '../members/disk-votes.ts'
import { hasDisk, isStandby } from '../members/voter-safety.ts'
import { namedVoters } from './quorum-causes.ts'
import type { StatusSource } from './status-report.ts'

/** @param causes a member that one of them is about does not count. */
export function stopSafety(host: StatusSource, causes: readonly HealthCause[]): StopSafety {
  const { core, lifecycle, options } = host
  if (lifecycle.ended) return {}
  if (lifecycle.state !== 'running') return { whyNotSafeToStop: `the peer is ${lifecycle.state}` }
  const { list, leader } = core.status
  const quorum = quorumInEach(voterSetsOf(list))
  const caughtUp = caughtUpMembers(host, causes)
  const settling = whyUnsettled(host, quorum, caughtUp)
  const rest = settling === undefined ? {} : { settling }
  if (!quorum.voters.has(options.id)) return rest
  const { lacksTree } = treeInStore(host)
  const own = list.members.find(({ id }) => id === options.id)
  const isOnDisk = lacksTree !== undefined && own !== undefined && hasDisk(own)
  if (isOnDisk && isReplacedInMemory(host, own)) return { whyNotSafeToStop: noVoteInMemory(lacksTree), ...rest }
  if (survives(quorum, caughtUp, options.id) || keepsQuorumByHandover(host, caughtUp)) return rest
  const lagging = [...quorum.voters].filter(id => id !== options.id && !caughtUp.includes(id))
  const why = !survives(quorum, quorum.voters, options.id)
    ? 'the other voters are no quorum without this one'
    : leader === undefined
      ? 'this voter has no leader, and the next election may need it'
      : `the quorum needs this voter while it lacks ${namedVoters(lagging)}`
  const isHeldBack = isOnDisk && !list.members.every(hasDisk)
  return { whyNotSafeToStop: isHeldBack ? `${why}, and ${noVoteInMemory(lacksTree)}` : why, ...rest }
}

/** As the leader sees it. Both are undefined if it has no store, or has not told. */
function treeInStore({ core, store, departure }: StatusSource): Pick<AutopilotNotice, 'takesTree' | 'lacksTree'> {
  const { leader, peer } = core.status
  if (leader !== peer) return (leader && departure?.notices.get(leader)) ?? {}
  if (store === undefined) return {}
  const { lacksTree } = store
  return lacksTree === undefined ? { takesTree: true } : { lacksTree }
}

/**
 * Whether a rollout seems to take the disks from this service, and no other disk could take a vote.
 * Another service in memory says nothing about the return of these disks.
 */
function isReplacedInMemory({ core, departure }: StatusSource, { service }: Member): boolean {
  // Only the leader knows whether a standby is caught up.
  const running = core.status.list.members.filter(({ id }) => departure?.linked.has(id) && !departure.departs(id))
  if (running.some(member => isStandby(member) && hasDisk(member))) return false
  return running.some(member => member.service === service && !hasDisk(member))
}

/**
 * Which voters keep up, and whose crash would cost the quorum. Unlike a stop, a crash hands no vote over.
 * Undefined if this member knows of no quorum, as for a moment after an election.
 */
export function inspectQuorum(host: StatusSource, causes: readonly HealthCause[]): InspectedQuorum | undefined {
  const quorum = quorumInEach(voterSetsOf(host.core.status.list))
  const voters = [...quorum.voters].sort((a, b) => a - b)
  const members = caughtUpMembers(host, causes)
  const caughtUp = voters.filter(id => members.includes(id))
  if (!quorum.isQuorum(caughtUp)) return undefined
  const breaksTie = host.store?.breaksTies && host.store.canPromote && voters.length === 2
  return { voters, caughtUp, needed: breaksTie ? [] : caughtUp.filter(id => !survives(quorum, caughtUp, id)) }
}

function caughtUpMembers({ core, options, departure }: StatusSource, causes: readonly HealthCause[]): PeerId[] {
  const leaving = core.status.list.members.map(each => each.leaving && each.id)
  const gone = new Set([...causes.map(({ member }) => member), ...leaving])
  const liveness = core.liveness(options.clock.now())
  return [...liveness.keys()].filter(id => liveness.get(id)!.caughtUp && !gone.has(id) && !departure?.departs(id))
}

/** Whether `close()` would hand the vote over or leave, so that the new voters have a quorum. */
function keepsQuorumByHandover(host: StatusSource, caughtUp: readonly PeerId[]): boolean {
  const { core, options, departure, store } = host
  const { list } = core.status
  if (options.autopilot === undefined || !departure?.isHeard || sameZxid(list.version, ZERO)) return false
  const tree = treeInStore(host)
  const takesTree = tree.lacksTree === undefined && tree.takesTree
  const members = votersAfterStop(list, options.id, new Set(caughtUp), options.autopilot, store, takesTree)
  return members !== undefined && quorumOf({ members }).isQuorum(caughtUp)
}

function survives(quorum: Quorum, present: Iterable<PeerId>, stopped: PeerId): boolean {
  return quorum.isQuorum([...present].filter(id => id !== stopped))
}

/**
 * Why the stop of some voter would cost a quorum that it need not cost, for a while after this member's start.
 * The time is limited, or a rolling update could never reach a member that is down.
 */
function whyUnsettled(host: StatusSource, quorum: Quorum, caughtUp: readonly PeerId[]): string | undefined {
  const { id, clock, protocol, autopilot } = host.options
  const { list } = host.core.status
  const own = list.members.find(member => member.id === id)
  const mayGetVote = autopilot !== undefined && own?.standby && !quorum.voters.has(id) && !sameZxid(list.version, ZERO)
  const isPromoting = mayGetVote || (autopilot !== undefined && list.former !== undefined)
  const promotionMs = isPromoting ? autopilot.replaceAfterMs + autopilot.promoteAfterMs : 0
  const limitMs = protocol.syncLimitTicks * protocol.tickMs + promotionMs
  if (host.firstServedAt === undefined || clock.now() - host.firstServedAt >= limitMs) return undefined
  const voters = [...quorum.voters]
  const { lacksTree } = treeInStore(host)
  if (mayGetVote && lacksTree !== undefined && !hasDisk(own)) {
    const replaces = (voter: Member) => voters.includes(voter.id) && hasDisk(voter) && voter.service === own.service
    if (list.members.some(replaces)) return noVoteInMemory(lacksTree)
  }
  const breaksTies = host.store?.breaksTies && autopilot?.voters !== 1
  if (mayGetVote && voters.length === 1 && breaksTies) return 'this standby has not become the second voter yet'
  if (mayGetVote && voters.length === 2 && !breaksTies)
    return 'two voters survive no stop, and this standby has no vote yet'
  if (voters.every(voter => survives(quorum, caughtUp, voter) || !survives(quorum, voters, voter))) return undefined
  const lagging = voters.filter(voter => !caughtUp.includes(voter))
  return `the quorum survives no further stop while it lacks ${namedVoters(lagging)}`
}
