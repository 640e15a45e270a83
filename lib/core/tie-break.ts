/**
 * The core's part of a tie-break, in which one of two voters goes on alone. The host claims it in the store.
 * A voter that is in every quorum has every committed write, and nothing more commits without it.
 * docs/internals/store.md shows that at most one voter goes on.
 */
import { nextEpoch } from '../model/fence.ts'
import type { PeerId } from '../model/ids.ts'
import { withOnlyVoter } from '../model/members/changed-members.ts'
import { votersOf } from '../model/members/ensemble-config.ts'
import type { DynamicConfig } from '../model/members/member-list.ts'
import { type Zxid, zxid } from '../model/zxid.ts'
import type { MemberLists } from './quorum/member-lists.ts'
import { quorumOf } from './quorum/quorum.ts'
import type { EpochKeeper } from './zab/epochs.ts'
import type { ZabLog } from './zab/zab-log.ts'

/** The versions of two lists of a voter that may go on alone. */
export interface TieBreakClaim {
  readonly applied: Zxid
  /** Of the last list in its log. */
  readonly logged: Zxid
}

interface TieBreakDependencies {
  readonly self: PeerId
  readonly log: ZabLog
  readonly members: MemberLists
}

/**
 * Undefined if the others may commit without this peer, or if it needs no other. Any list from the applied one on may
 * be in force at a leader. A joint configuration may have ended there, so its new voters count.
 */
export function tieBreakClaim({ self, log, members }: TieBreakDependencies): TieBreakClaim | undefined {
  const { applied, logged } = members
  if (logged === undefined || members.quorum.isQuorum([self])) return undefined
  const needsSelf = (list: DynamicConfig) => !quorumOf(list).isQuorum([...votersOf(list)].filter(id => id !== self))
  return [applied, ...log.lists].every(needsSelf) ? { applied: applied.version, logged: logged.version } : undefined
}

/** The winner's list. Every epoch with entries needed its promise, so the next epoch has none. */
export function tieBreakList({ self, log, members }: TieBreakDependencies, epochs: EpochKeeper): DynamicConfig {
  const { former: _, ...list } = members.inForce
  const version = zxid(nextEpoch(epochs.accepted, log.last), 1)
  return { ...list, version, members: withOnlyVoter(list.members, self) }
}
