import { LOGGED_LISTS_SINCE } from '../model/messages/peer-protocol.js'
import type { Random } from '../model/random.js'
import { isAfter, ZERO } from '../model/zxid.js'
import type { LinkTable } from './link-table.js'
import type { LeaderMembers } from './operations/operation.js'
import type { Outbox } from './outbox.js'
import type { LeaderHandle } from './pipeline/leader/leader-requests.js'
import type { MemberLists } from './quorum/member-lists.js'
import { quorumOf } from './quorum/quorum-of.js'
import type { Leader } from './zab/leader.js'
import type { History } from './zab/zab-log.js'

export function leaderHandle(leader: Leader, history: History, outbox: Outbox): LeaderHandle {
  return {
    nextZxid() {
      const place = leader.nextZxid()
      if (place === undefined) leader.stepDown('the zxids of this epoch are used up')
      return place
    },
    propose: leader.propose.bind(leader),
    report: outbox.report.bind(outbox),
    audit: outbox.audit.bind(outbox),
    proof: leader.proof.bind(leader),
    get confirmedPing() {
      return leader.confirmedPing
    },
    get lastProposed() {
      return history.last
    },
    get committed() {
      return history.committed
    },
  }
}

export function leaderMembers(leader: Leader, lists: MemberLists, links: LinkTable, random: Random): LeaderMembers {
  return {
    get list() {
      return lists.inForce
    },
    get isChanging() {
      return isAfter(lists.inForce.version, leader.history.applied)
    },
    get isVoter() {
      return leader.quorum.voters.has(leader.self)
    },
    hasQuorumOf: members => quorumOf({ members }).isQuorum(leader.responsive),
    mayLog(members) {
      const { version, members: present } = lists.inForce
      if (links.lowestProtocol([]) < LOGGED_LISTS_SINCE) return false
      if (isAfter(version, ZERO)) return true
      const staying = present.filter(({ id }) => id !== leader.self && members.some(each => each.id === id))
      return staying.every(({ id }) => links.linkTo(id) !== undefined)
    },
    newFounding: () => Array.from(random.bytes(8), byte => byte.toString(16).padStart(2, '0')).join(''),
  }
}
