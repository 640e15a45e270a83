/**
 * Mutants that count members instead of their weight. Three members may then pass for a quorum although their weight is
 * too small.
 */
import { FastLeaderElection } from '../../../lib/core/election/fast-leader-election.ts'
import type { Quorum } from '../../../lib/core/quorum/quorum.ts'
import { majority } from '../../../lib/core/quorum/quorum.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Notification, PeerMessage } from '../../../lib/model/messages/messages.ts'
import { weights } from '../scenario.ts'
import { type Mutant, replaceMethod } from './mutant.ts'

function withQuorum(leader: Leader, quorum: Quorum, act: () => void): void {
  Object.defineProperty(leader, 'quorum', { value: quorum, configurable: true })
  try {
    act()
  } finally {
    Reflect.deleteProperty(leader, 'quorum')
  }
}

/** While a leader handles one of these messages, all of its voters have equal weight. */
function headsCount(...kinds: readonly PeerMessage['kind'][]): () => void {
  const counting = (leader: Leader, act: () => void) => withQuorum(leader, majority(leader.quorum.voters), act)
  const undoHeard = replaceMethod(Leader.prototype, 'onMessage', onMessage => {
    return function (this: Leader, peer, message, now) {
      if (kinds.includes(message.kind)) counting(this, () => onMessage.call(this, peer, message, now))
      else onMessage.call(this, peer, message, now)
    }
  })
  const undoLogged = replaceMethod(Leader.prototype, 'onLogged', onLogged => {
    return function (this: Leader) {
      if (kinds.includes('ack')) counting(this, () => onLogged.call(this))
      else onLogged.call(this)
    }
  })
  return () => {
    undoLogged()
    undoHeard()
  }
}

/** The majority of the voters of that scenario, which have a weight above 0. */
const HEADS = 3
const VOTERS: ReadonlySet<number> = new Set([1, 2, 3, 5, 6])

export const weightMutants: readonly Mutant[] = [
  {
    name: 'a leader commits what most voters have, whatever they weigh',
    rows: ['Z15', 'Z21'],
    scenario: weights,
    apply: () => headsCount('ack'),
  },
  {
    name: 'a leader takes the answers of most voters for a proof that it leads',
    rows: ['C8', 'Z24', 'C14', 'Z33', 'S15'],
    // Partitions that last long enough for the other side to elect a leader.
    scenario: {
      ...weights,
      faults: ['partition'],
      faultEveryMs: 1500,
      diskFaultEveryMs: undefined,
      durationMs: 20_000,
    },
    // A weighted quorum counts, too. Otherwise a legitimate leader would step down, and the ensemble would stall.
    apply: () =>
      replaceMethod(Leader.prototype, 'onMessage', onMessage => {
        return function (this: Leader, peer, message, now) {
          const handle = () => onMessage.call(this, peer, message, now)
          if (message.kind !== 'pong' || !this.established) return handle()
          const { quorum } = this
          const heads = majority(quorum.voters)
          const isQuorum = (ids: Iterable<PeerId>) => {
            const all = [...ids]
            return quorum.isQuorum(all) || heads.isQuorum(all)
          }
          withQuorum(this, { ...heads, isQuorum }, handle)
        }
      }),
  },
  {
    name: 'a leader is established when most voters have its history',
    rows: ['Z2', 'Z15', 'Z21'],
    scenario: weights,
    apply: () => headsCount('ackNewLeader'),
  },
  {
    name: 'most voters elect a leader, whatever they weigh',
    rows: ['E4', 'E3'],
    scenario: weights,
    apply: () => {
      const said = new WeakMap<FastLeaderElection, Map<PeerId, Notification>>()
      return replaceMethod(FastLeaderElection.prototype, 'onNotification', onNotification => {
        return function (this: FastLeaderElection, from, heard, now) {
          const decision = onNotification.call(this, from, heard, now)
          const all = said.get(this) ?? new Map<PeerId, Notification>()
          said.set(this, all.set(from, heard))
          const own = this.notification()
          const backs = ({ role, round, leader }: Notification): boolean =>
            role === 'looking' && round === own.round && leader === own.leader
          const heads = [...all].filter(([peer, each]) => VOTERS.has(peer) && backs(each)).length
          if (decision !== undefined || own.role !== 'looking' || heads + 1 < HEADS) return decision
          return { vote: { leader: own.leader, zxid: own.zxid, epoch: own.epoch }, round: own.round }
        }
      })
    },
  },
]
