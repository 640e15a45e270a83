import type { LinkTable } from './link-table.js'
import type { LeadershipStatus } from './peer-status.js'
import type { Leader } from './zab/leader.js'

type Learners = Pick<LeadershipStatus, 'followers' | 'observers' | 'learners'>

export function learnersOf({ learners, quorum }: Leader, links: LinkTable): Learners {
  const all = [...learners.values()]
  const active = all.filter(({ stage }) => stage === 'active')
  const followers = active.filter(({ votes, peer }) => votes && quorum.voters.has(peer)).length
  return {
    followers,
    observers: active.length - followers,
    learners: all.map(({ peer, link, stage, votes, setAside, differsAt, acked, heardAt }) => ({
      peer,
      inStep: stage === 'active' && votes && !setAside && differsAt === undefined,
      acked,
      heardAt,
      protocol: links.protocolOf(link),
    })),
  }
}
