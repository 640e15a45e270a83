/** Mutants that trust a voter without a history too much (Z29). Only runs with wiped disks find them. */

import { FastLeaderElection } from '../../../lib/core/election/fast-leader-election.ts'
import { Bootstrap } from '../../../lib/core/election/first-start.ts'
import { HeardNotifications } from '../../../lib/core/election/heard-notifications.ts'
import { Heartbeat } from '../../../lib/core/zab/heartbeat.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import { LeaderDiscovery } from '../../../lib/core/zab/leader-discovery.ts'
import { firstSecond, wipes } from '../scenario.ts'
import { type Mutant, replaceMethod } from './mutant.ts'

const countPromises = (): (() => void) =>
  replaceMethod(LeaderDiscovery.prototype, 'onAckEpoch', onAckEpoch => {
    return function (this: LeaderDiscovery, learner, message, now) {
      const isUnsynced = message.currentEpoch === 0 && !message.counted
      const old = isUnsynced ? { ...message, currentEpoch: 1, counted: true } : message
      return onAckEpoch.call(this, learner, old, now)
    }
  })

/** A learner that has disconnected keeps counting until a leader is established. */
export const forgetNothing = (): (() => void) =>
  replaceMethod(Leader.prototype, 'onUnlinked', onUnlinked => {
    return function (this: Leader, peer) {
      if (this.phase !== 'discovery') onUnlinked.call(this, peer)
    }
  })

/** Promises made at different times form a quorum. The leader does not confirm that all of them still hold. */
export const askNobody = (): (() => void) => {
  let promising = false
  const undoPing = replaceMethod(Heartbeat.prototype, 'ping', ping => {
    return function (this: Heartbeat, now) {
      const number = ping.call(this, now)
      return promising ? 0 : number
    }
  })
  const undoAck = replaceMethod(LeaderDiscovery.prototype, 'onAckEpoch', onAckEpoch => {
    return function (this: LeaderDiscovery, learner, message, now) {
      promising = true
      const answer = onAckEpoch.call(this, learner, message, now)
      promising = false
      if (learner.promisedBefore !== undefined) learner.promisedBefore = 0
      return answer
    }
  })
  return () => {
    undoAck()
    undoPing()
  }
}

/** Each disk without a history gets the bootstrap marker, whatever the other voters report. */
const foundAnyTime = (): (() => void) =>
  replaceMethod(Bootstrap.prototype, 'lasts', lasts => {
    return function (this: Bootstrap, voterStates, epoch, now) {
      const firstStart = { ...voterStates.firstStart, unheard: [], holding: [] }
      return lasts.call(this, { ...voterStates, firstStart }, epoch, now)
    }
  })

/** After the first leader, a leader counts only voters with a history. */
const forgetInitialVoters = (): (() => void) =>
  replaceMethod(HeardNotifications.prototype, 'get', get => {
    return function (this: HeardNotifications, peer) {
      const said = get.call(this, peer)
      return said && said.epoch > 0 ? { ...said, unsynced: true } : said
    }
  })

export const emptyDiskMutants: readonly Mutant[] = [
  {
    name: 'a voter with a wiped disk counts like any other',
    rows: ['Z29', 'Z12', 'Z13', 'Z8', 'Z20'],
    scenario: wipes,
    apply: () => {
      const undoPromises = countPromises()
      const undoNotify = replaceMethod(FastLeaderElection.prototype, 'onNotification', onNotification => {
        return function (this: FastLeaderElection, from, { unsynced: _, ...heard }, now) {
          return onNotification.call(this, from, heard, now)
        }
      })
      return () => {
        undoPromises()
        undoNotify()
      }
    },
  },
  {
    name: 'the promise of a wiped disk makes a quorum',
    rows: ['Z29'],
    scenario: wipes,
    apply: countPromises,
  },
  {
    name: 'a promise outlives the link that it came by, and the disk that it was on',
    rows: ['Z29'],
    // Discovery is slow, and hardly anything else happens during it.
    scenario: {
      world: { voters: 5, observers: 0, networkMs: 3, diskMs: 12 },
      faults: ['wipe', 'wipe', 'isolateLeader', 'halfOpenLink', 'slowDisk'],
      faultEveryMs: 150,
      diskFaultEveryMs: undefined,
      clients: 2,
      durationMs: 9000,
    },
    apply: () => {
      const undo = [forgetNothing(), askNobody()]
      return () => {
        for (const each of undo) each()
      }
    },
  },
  {
    name: 'a voter with a wiped disk is made whole by a leader that is not established',
    rows: ['Z29'],
    scenario: wipes,
    apply: () =>
      replaceMethod(LeaderDiscovery.prototype, 'onAckEpoch', onAckEpoch => {
        return function (this: LeaderDiscovery, learner, message, now) {
          const answer = onAckEpoch.call(this, learner, message, now)
          learner.unsynced = false
          return answer
        }
      }),
  },
  {
    name: 'a wiped disk gets the mark of the first start',
    rows: ['Z29', 'Z12', 'Z13', 'Z8', 'Z20', 'Z21'],
    scenario: wipes,
    apply: foundAnyTime,
  },
  {
    name: 'a leader counts no voter without a history, not even one that was at the first start',
    rows: ['L1'],
    liveness: true,
    scenario: firstSecond,
    apply: forgetInitialVoters,
  },
]
