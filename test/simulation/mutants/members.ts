/** The known mistakes of protocols that change their members (Z28). */
import type { LeaderMembers } from '../../../lib/core/operations/operation.ts'
import { reconfig } from '../../../lib/core/operations/writes/reconfig.ts'
import { PrepareStage } from '../../../lib/core/pipeline/leader/prepare.ts'
import { MemberLists } from '../../../lib/core/quorum/member-lists.ts'
import type { Quorum } from '../../../lib/core/quorum/quorum.ts'
import { quorumOf } from '../../../lib/core/quorum/quorum.ts'
import { Roles } from '../../../lib/core/roles.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { sameZxid } from '../../../lib/model/zxid.ts'
import { changingMembers } from '../members/member-scenario.ts'
import { type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

type Undo = () => void

const both =
  (first: Undo, second: Undo): Undo =>
  () => {
    second()
    first()
  }

/** Overrides the facts against which the leader validates a reconfiguration. */
const believe = (facts: Partial<LeaderMembers>): Undo =>
  replaceMethod(reconfig, 'prepare', prepare => (request, context) => {
    const { limits } = context
    return prepare(request, { ...context, limits: { ...limits, members: { ...limits.members!, ...facts } } })
  })

/** Under a joint configuration, a quorum of one half is enough. */
const countOnly = (half: (list: DynamicConfig) => readonly Member[]): Undo =>
  replaceGetter(Leader.prototype, 'quorum', quorum => {
    return function (this: Leader): Quorum {
      const right = quorum.call(this) as Quorum
      const list = this.log.lists.at(-1)
      if (!this.established || list?.former === undefined) return right
      return { voters: right.voters, isQuorum: ids => quorumOf({ members: half(list) }).isQuorum(ids) }
    }
  })

/** Changes the quorum system of a leader that is no voter. */
const whenRemoved = (change: (right: Quorum, leader: Leader) => Quorum): Undo =>
  replaceGetter(Leader.prototype, 'quorum', quorum => {
    return function (this: Leader): Quorum {
      const right = quorum.call(this) as Quorum
      return right.voters.has(this.self) || !this.established ? right : change(right, this)
    }
  })

function electByApplied(): Undo {
  let electing = false
  return both(
    replaceMethod(Roles.prototype, 'tick', tick => {
      return function (this: Roles, now) {
        electing = this.name === 'looking'
        tick.call(this, now)
        electing = false
      }
    }),
    replaceGetter(MemberLists.prototype, 'inForce', inForce => {
      return function (this: MemberLists) {
        return electing ? this.applied : inForce.call(this)
      }
    }),
  )
}

function endOwnChangesOnly(): Undo {
  const begun = new WeakSet<LeaderMembers>()
  return both(
    replaceMethod(reconfig, 'prepare', prepare => (request, context) => {
      const { members } = context.limits
      const txn = members?.list.former
        ? ({ kind: 'error', code: 'RECONFIG_IN_PROGRESS' } as const)
        : prepare(request, context)
      if (txn.kind === 'reconfig') begun.add(members!)
      return txn
    }),
    replaceMethod(PrepareStage.prototype, 'logList', logList => {
      return function (this: PrepareStage, members, now) {
        if (members.list.former === undefined || begun.has(members)) logList.call(this, members, now)
      }
    }),
  )
}

const all: readonly Mutant[] = [
  {
    name: 'two changes of members overlap',
    rows: ['Z28'],
    apply: () => believe({ isChanging: false }),
  },
  {
    name: 'a list is proposed although its voters are not there',
    rows: ['Z28'],
    apply: () => believe({ hasQuorumOf: () => true }),
  },
  {
    name: 'the version of a change of members is ignored',
    rows: ['Z28'],
    apply: () =>
      replaceMethod(reconfig, 'prepare', prepare => (request, context) => {
        const { version: _, ...change } = request.change!
        return prepare({ ...request, change }, context)
      }),
  },
  {
    name: 'the voters change in one step, so the new quorum need not meet the old',
    rows: ['Z28'],
    apply: () =>
      replaceMethod(reconfig, 'prepare', prepare => (request, context) => {
        const txn = prepare(request, context)
        if (txn.kind !== 'reconfig') return txn
        const { former: _, ...list } = txn.list
        return { ...txn, list }
      }),
  },
  {
    name: 'a joint list is committed by the new voters alone',
    rows: ['Z15', 'Z21', 'Z28'],
    apply: () => countOnly(list => list.members),
  },
  {
    name: 'a joint list is committed by the old voters alone',
    rows: ['Z15', 'Z21', 'Z28'],
    apply: () => countOnly(list => list.former!),
  },
  {
    name: 'a removed leader counts itself',
    rows: ['Z15', 'Z21'],
    apply: () =>
      whenRemoved((right, { self, log }) => ({
        voters: right.voters,
        isQuorum(ids) {
          const present = [...ids]
          const missing = [...right.voters].find(id => !present.includes(id)) ?? self
          return right.isQuorum(sameZxid(log.durable, log.last) ? [...present, missing] : present)
        },
      })),
  },
  {
    name: 'a removed leader goes on to commit writes',
    rows: ['Z28'],
    apply: () =>
      whenRemoved((right, { self }) => ({
        voters: new Set([...right.voters, self]),
        isQuorum: ids => right.isQuorum(ids),
      })),
  },
  {
    name: 'an election goes by the applied list',
    rows: ['E4', 'Z2', 'Z4'],
    apply: electByApplied,
  },
  {
    name: 'a list that is cut off the log stays in force',
    rows: ['Z28'],
    apply: () =>
      replaceMethod(ZabLog.prototype, 'truncate', truncate => {
        return function (this: ZabLog, after) {
          const before = [...this.lists]
          truncate.call(this, after)
          Object.assign(this.lists, before)
        }
      }),
  },
  {
    name: 'a wiped peer without a vote is taken in without a proof of leadership',
    rows: ['Z29'],
    apply: () =>
      replaceMethod(Leader.prototype, 'start', start => {
        return function (this: Leader) {
          const { isUnsynced } = this
          const ofVoters: typeof isUnsynced = peer => this.quorum.voters.has(peer) && isUnsynced(peer)
          start.call(Object.assign(this, { isUnsynced: ofVoters }))
        }
      }),
  },
  {
    name: 'a voter does not stand for election once it has logged its removal',
    rows: ['L1'],
    liveness: true,
    apply: () =>
      replaceMethod(MemberLists.prototype, 'mayLead', mayLead => {
        return function (this: MemberLists, peer) {
          return this.quorum.voters.has(peer) && mayLead.call(this, peer)
        }
      }),
  },
  {
    name: 'a new leader does not end the change of its predecessor',
    rows: ['L2', 'Z28'],
    liveness: true,
    apply: endOwnChangesOnly,
  },
  {
    name: 'empty peers found a second ensemble by an old list',
    rows: ['Z1', 'Z2', 'Z4', 'Z29', 'E4'],
    scenario: {
      ...changingMembers,
      world: { ...changingMembers.world, voters: 1 },
      members: { ...changingMembers.members, changes: ['disjoint', 'add'], switchedOff: 0.8 },
    },
    apply: () =>
      replaceGetter(MemberLists.prototype, 'isFixed', () => {
        return function (this: MemberLists) {
          return this.logged === undefined
        }
      }),
  },
]

export const memberMutants: readonly Mutant[] = all.map(each => ({ scenario: changingMembers, ...each }))
