/** Reads the status of a peer (peer-status.ts) from the parts of its core. It changes nothing. */
import type { PeerId } from '../model/ids.ts'
import type { LeadershipStatus, PeerStatus } from './peer-status.ts'
import type { MemberLists } from './quorum/member-lists.ts'
import type { Roles } from './roles.ts'
import type { Service } from './service.ts'
import type { ZabLog } from './zab/zab-log.ts'

export interface StatusParts {
  readonly self: PeerId
  readonly roles: Roles
  readonly service: Service
  readonly log: ZabLog
  readonly members: MemberLists
}

export function statusOf(parts: StatusParts, replaying: boolean, now: number): PeerStatus {
  const { self, roles, log, members } = parts
  const { attachments } = parts.service.clients
  const { shownName, phase, leaderId, epoch, serving, diverged, candidacy } = roles
  const { repairing, abstainsAsCopy, voterStates } = candidacy
  const { last, committed, applied, commitPoint } = log
  const confirming = attachments.confirmation.open
  return {
    peer: self,
    role: shownName,
    phase,
    leader: leaderId,
    epoch,
    serving: serving && !confirming,
    confirming: serving && confirming,
    readOnly: attachments.local.readOnly,
    diverged,
    repairing,
    damagedVoters: voterStates.damaged,
    abstainsAsCopy,
    isIneligible: roles.handoverPause.isIneligible(now),
    handoverCause: roles.handoverPause.cause,
    unsyncedVoters: voterStates.unsynced,
    firstStartWait: serving ? undefined : candidacy.firstStartWait,
    listChangeWait: candidacy.listChangeWait,
    silentLinks: roles.liveness.silentLinks(now),
    list: members.inForce,
    appliedList: members.applied,
    logged: last,
    committed,
    applied,
    commitPoint,
    replaying,
  }
}

/** Undefined unless the peer is an established leader. */
export function leadershipOf({ roles: { leader }, service }: StatusParts): LeadershipStatus | undefined {
  if (leader?.establishedAt === undefined) return undefined
  const { pendingSyncs = 0, deadlines = [] } = service.leaderRequests ?? {}
  const { voters } = leader.quorum
  const all = [...leader.learners.values()]
  const active = all.filter(({ stage }) => stage === 'active')
  const followers = active.filter(({ votes, peer }) => votes && voters.has(peer)).length
  return {
    followers,
    observers: active.length - followers,
    learners: all.map(({ peer, acked, pong }) => ({ peer, acked, pong })),
    ping: leader.lastPing,
    pendingSyncs,
    since: leader.establishedAt,
    deadlines,
  }
}
