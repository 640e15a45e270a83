/** Mutants of elections and epochs that only scripts use. Most reproduce the bug of a ticket. */
import { FastLeaderElection } from '../../../lib/core/election/fast-leader-election.ts'
import type { PeerCore } from '../../../lib/core/peer.ts'
import { AttachmentLifecycle } from '../../../lib/core/pipeline/attachments.ts'
import { Roles } from '../../../lib/core/roles.ts'
import { Heartbeat } from '../../../lib/core/zab/heartbeat.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import { LearnerProgress } from '../../../lib/core/zab/learner-progress.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { changeEffects, replaceGetter, replaceMethod } from '../mutants/mutant.ts'
import type { Bug } from './played.ts'

export const roundForEpoch: Bug = {
  name: 'who is settled says its round where its epoch should be',
  rows: ['L1'],
  apply: () =>
    replaceMethod(FastLeaderElection.prototype, 'onNotification', onNotification => {
      return function (this: FastLeaderElection, from, heard, now) {
        const settled = heard.role !== 'looking' && heard.role !== 'repairing'
        return onNotification.call(this, from, settled ? { ...heard, epoch: heard.round } : heard, now)
      }
    }),
}

export const notifiedTooEarly: Bug = {
  name: 'a leader says its epoch before its learners know it',
  rows: ['L1'],
  apply: () =>
    changeEffects((effects, _input, core) => {
      const { role, phase, epoch } = core.status
      if (role !== 'leading' || phase !== 'broadcast') return effects
      return effects.map(effect =>
        effect.kind === 'send' && effect.message.kind === 'notification'
          ? { ...effect, message: { ...effect.message, epoch } }
          : effect,
      )
    }),
}

export const mindChanged: Bug = {
  name: 'who has decided looks again when a better vote comes',
  rows: ['L6', 'L1'],
  apply: () =>
    replaceMethod(Roles.prototype, 'onMessage', onMessage => {
      return function (this: Roles, peer, link, message, now) {
        const { leaderId } = this
        const looks = message.kind === 'notification' && message.role === 'looking'
        if (looks && leaderId !== undefined && !this.serving && message.leader > leaderId)
          this.look('a better vote', now)
        onMessage.call(this, peer, link, message, now)
      }
    }),
}

export const observersCount: Bug = {
  name: 'whoever follows counts for a quorum',
  rows: ['C14', 'E5', 'Z15'],
  apply: () => {
    const undoCounts = replaceGetter(LearnerProgress.prototype, 'counts', () => {
      return function (this: LearnerProgress) {
        return this.has('accepted')
      }
    })
    const undoStart = replaceMethod(Leader.prototype, 'start', start => {
      return function (this: Leader) {
        const { voters } = this.quorum
        const isQuorum = (ids: Iterable<PeerId>): boolean => new Set(ids).size > voters.size / 2
        Object.defineProperty(this, 'quorum', { value: { voters, isQuorum } })
        start.call(this)
      }
    })
    return () => {
      undoStart()
      undoCounts()
    }
  },
}

export const runsOver: Bug = {
  name: 'a counter that is used up runs over into the epoch, and nobody is elected',
  rows: ['Z5', 'Z6'],
  apply: () =>
    replaceMethod(Leader.prototype, 'nextZxid', nextZxid => {
      return function (this: Leader) {
        return nextZxid.call(this) ?? zxid(this.epoch + 1, 1)
      }
    }),
}

export const waitsForStreams: Bug = {
  name: 'while one is given the history nothing is sent to the others',
  rows: ['L4', 'L6', 'L1'],
  apply: () => {
    const streaming = new WeakSet<PeerCore>()
    return changeEffects((effects, input, core) => {
      if (input.kind === 'message' && input.message.kind === 'ackNewLeader') streaming.delete(core)
      const stuck = streaming.has(core)
      const begins = effects.some(
        each => each.kind === 'sendHistory' || (each.kind === 'send' && each.message.kind === 'diff'),
      )
      if (begins && core.status.serving) streaming.add(core)
      return stuck ? effects.filter(each => each.kind !== 'send') : effects
    })
  },
}

export const leasesForGood: Bug = {
  name: 'a peer never looks how long its clients have been away',
  rows: ['C14', 'C16'],
  apply: () => replaceMethod(AttachmentLifecycle.prototype, 'tick', () => () => undefined),
}

export const latePongsCount: Bug = {
  name: 'a ping confirms a pong however late it came',
  rows: ['S15'],
  apply: () =>
    replaceMethod(Heartbeat.prototype, 'heardFrom', () => {
      return function (this: Heartbeat, learner) {
        return Math.min(learner.pong, this.confirmed)
      }
    }),
}
