/**
 * Says what a quorum lacks, and the step that brings it back. Members and joining peers use the same words.
 *
 * A recovery may lose writes, so the words follow the evidence, and never the time that has passed:
 * - Voters are only missing, as in a restart or a partition: start them. No recovery is mentioned.
 * - There are empty peers too: start the voters, and recover only if their data are lost for good.
 * - The voters that may have their data are no quorum: the majority is lost.
 */
import { voterSetsOf } from '../../core/quorum/member-lists.ts'
import { quorumInEach } from '../../core/quorum/quorum.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { namedIds, type PeerId } from '../../model/ids.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'

export interface QuorumFacts {
  readonly list: DynamicConfig
  /** The members that answer. */
  readonly present: readonly PeerId[]
  /** The voters that run without their data, have an empty peer in their place, or have ended in memory. */
  readonly lost: readonly PeerId[]
  /** The ensemble waits for its first start, for which a quorum is not enough. */
  readonly needsAll?: boolean
  /** An empty peer waits to join, perhaps the one that asks. It may be meant to replace a voter. */
  readonly hasSuccessor?: boolean
  /** What a recovery would lose, if a member with `join` has worked that out. */
  readonly loss?: Pick<HealthCause, 'message' | 'next'> | undefined
}

/** What the last query of a member without a leader has shown. */
export interface SignsOfLoss {
  /** The voters whose data are gone. */
  readonly lostVoters: readonly PeerId[]
  /** An empty peer waits to join, and discovery lists no address at which a voter could be starting. */
  readonly hasSuccessor: boolean
}

export const NO_SIGNS_OF_LOSS: SignsOfLoss = { lostVoters: [], hasSuccessor: false }

const SEE_MANUAL = 'If that is impossible, see docs/troubleshooting.md#no-quorum'
const IF_GONE = 'If those data are lost for good, run "vivarium recover": see docs/troubleshooting.md#no-quorum'
const ELECTING =
  'Wait for the election. If this lasts, read the health of each voter, and check the network between them'

/** 'majority-lost' if the voters that may still have their data are no quorum, and else 'no-quorum'. */
export function quorumCause({ list, present, lost, needsAll, hasSuccessor, loss }: QuorumFacts): HealthCause {
  const quorum = quorumInEach(voterSetsOf(list))
  const voters = [...quorum.voters].sort((a, b) => a - b)
  const sound = voters.filter(id => !lost.includes(id))
  if (!quorum.isQuorum(sound)) {
    const named = namedVoters(voters.filter(id => lost.includes(id)))
    const message = `the majority is lost: the data of ${named} are empty, damaged or gone`
    return blockingCause('majority-lost', loss === undefined ? message : `${message}; ${loss.message}`, loss?.next)
  }
  const missing = sound.filter(id => !present.includes(id))
  if (needsAll ? missing.length === 0 : quorum.isQuorum(sound.filter(id => present.includes(id))))
    return blockingCause('no-quorum', 'enough voters answer, and have elected no leader yet', ELECTING)
  const entries = [...list.members, ...(list.former ?? [])]
  const addresses = missing.map(id => entries.find(each => each.id === id)!.address)
  const lacks = `the quorum lacks ${namedVoters(missing)} (last at ${addresses.join(', ')})`
  const start = `Start or reconnect ${namedVoters(missing)}, with the same data as before`
  if (!hasSuccessor && lost.length === 0) return blockingCause('no-quorum', lacks, `${start}. ${SEE_MANUAL}`)
  if (loss === undefined) return blockingCause('no-quorum', lacks, `${start}. ${IF_GONE}`)
  return blockingCause('no-quorum', `${lacks}; ${loss.message}`, loss.next)
}

/** @example namedVoters([2, 3]) // 'voters 2, 3' */
export function namedVoters(ids: readonly PeerId[]): string {
  return namedIds('voter', ids)
}
