/**
 * Mutants of the conditions of an early commit. scripted/cases/early-commit.test.ts has those of C20, and
 * fleet/store/last-upload.test.ts those of A30.
 */
import { EarlyCommit } from '../../../lib/core/zab/early-commit.ts'
import { Learner } from '../../../lib/core/zab/learner.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { changingMembers } from '../members/member-scenario.ts'
import type { ScenarioChange } from '../scenario.ts'
import { type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

const three: ScenarioChange = { world: { voters: 3 } }

export const earlyCommitMutants: readonly Mutant[] = [
  {
    name: "a follower commits early without the leader's acknowledgement",
    rows: ['Z21'],
    scenario: three,
    apply: () =>
      replaceMethod(Learner.prototype, 'onMessage', onMessage => {
        return function (this: Learner, message, now) {
          onMessage.call(this, message, now)
          if (message.kind !== 'proposal' || !this.established) return
          onMessage.call(this, { kind: 'leaderAck', zxid: message.proposal.zxid, committed: ZERO }, now)
        }
      }),
  },
  {
    name: 'a follower commits early without its own log',
    rows: ['Z21'],
    scenario: three,
    apply: () =>
      replaceMethod(Learner.prototype, 'onMessage', onMessage => {
        return function (this: Learner, message, now) {
          onMessage.call(this, message.kind === 'leaderAck' ? { ...message, committed: message.zxid } : message, now)
        }
      }),
  },
  {
    name: 'a follower commits early although it is no quorum with its leader',
    rows: ['Z21'],
    scenario: { world: { voters: 5 } },
    apply: () => replaceMethod(EarlyCommit.prototype, 'mayCommitEarly', () => () => true),
  },
  {
    name: 'a follower commits early while the members change',
    rows: ['Z28'],
    scenario: changingMembers,
    apply: () => replaceGetter(EarlyCommit.prototype, 'isPaused', () => () => false),
  },
]
