/** Mutants that give a learner another history than the leader's, and elections that count wrongly. */
import { BallotBox } from '../../../lib/core/election/vote.ts'
import { Outbox } from '../../../lib/core/outbox.ts'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { changeEffects, type Mutant, replaceMethod } from './mutant.ts'

export const historyMutants: readonly Mutant[] = [
  {
    name: 'a log is cut one entry too early',
    rows: ['Z14', 'Z19', 'Z20'],
    apply: () =>
      replaceMethod(Outbox.prototype, 'truncate', truncate => {
        return function (this: Outbox, after) {
          return truncate.call(this, after.counter > 1 ? { ...after, counter: after.counter - 1 } : after)
        }
      }),
  },
  {
    name: 'a log is cut in memory only',
    rows: ['Z14', 'Z19', 'E6'],
    apply: () => changeEffects(effects => effects.filter(each => each.kind !== 'truncate')),
  },
  {
    name: 'a DIFF leaves out its first entry',
    rows: ['Z14', 'Z25'],
    apply: () =>
      replaceMethod(ZabLog.prototype, 'after', after => {
        return function (this: ZabLog, zxid) {
          const behind = after.call(this, zxid)
          return behind !== undefined && behind.length > 1 ? behind.slice(1) : behind
        }
      }),
  },
  {
    name: 'a learner changes a proposal that others hold too',
    rows: ['R1'],
    apply: () =>
      replaceMethod(ZabLog.prototype, 'append', append => {
        return function (this: ZabLog, proposal) {
          append.call(this, proposal)
          if (Object.isFrozen(proposal)) (proposal as { time: number }).time += 1
        }
      }),
  },
  {
    name: 'one voter counts as two in an election',
    rows: ['E4'],
    apply: () =>
      replaceMethod(BallotBox.prototype, 'agreeing', agreeing => {
        return function (this: BallotBox, test) {
          const peers = agreeing.call(this, test)
          return peers.length === 0
            ? peers
            : [...peers, ((peers[0]! % 3) + 1) as PeerId, (((peers[0]! + 1) % 3) + 1) as PeerId]
        }
      }),
  },
]
