/** Mutants of the failure detector. They cost elections, and break no promise of safety. */

import { FailureDetector } from '../../../lib/core/liveness/failure-detector.ts'
import { Liveness } from '../../../lib/core/liveness/liveness.ts'
import { ProbeTimeout } from '../../../lib/core/liveness/probe-timeout.ts'
import { InFlightBytes } from '../../../lib/core/pipeline/in-flight-bytes.ts'
import { Roles } from '../../../lib/core/roles.ts'
import { Link } from '../../../lib/host/links/link.ts'
import { Links } from '../../../lib/host/links/links.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { replaceGetter, replaceMethod } from '../mutants/mutant.ts'
import type { Bug } from '../scripted/played.ts'

function together(...undos: readonly (() => void)[]): () => void {
  return () => {
    for (const undo of undos) undo()
  }
}

export const noPreVote: Bug = {
  name: 'a learner leaves its leader without a pre-vote',
  rows: ['L12'],
  apply: () => {
    let suspects = false
    return together(
      replaceMethod(FailureDetector.prototype, 'tick', tick => {
        return function (this: FailureDetector, now) {
          tick.call(this, now)
          suspects = this.suspects
        }
      }),
      replaceMethod(Roles.prototype, 'tick', tick => {
        return function (this: Roles, now) {
          suspects = false
          tick.call(this, now)
          if (suspects) this.learner?.leave('it suspects its leader')
        }
      }),
    )
  },
}

export const stalledPeerAccuses: Bug = {
  name: 'a learner counts its own stall as silence of the leader',
  rows: ['L12'],
  apply: () => {
    const steppedAt = new WeakMap<FailureDetector, number>()
    return together(
      replaceMethod(FailureDetector.prototype, 'stalled', () => () => {}),
      replaceMethod(FailureDetector.prototype, 'tick', tick => {
        return function (this: FailureDetector, now) {
          // The detector gets the steps that the stall has left out.
          for (let at = this.nextAt; at < now && at > (steppedAt.get(this) ?? now); at = this.nextAt) {
            steppedAt.set(this, at)
            tick.call(this, at)
          }
          steppedAt.set(this, now)
          tick.call(this, now)
        }
      }),
    )
  },
}

export const returnsTeachNothing: Bug = {
  name: 'a deposed leader that returns does not lengthen the wait',
  rows: ['L16'],
  apply: () => replaceMethod(ProbeTimeout.prototype, 'notified', () => () => {}),
}

export const restartsLengthenTheWait: Bug = {
  name: 'a deposed leader that has restarted lengthens the wait',
  rows: ['L10'],
  apply: () =>
    replaceMethod(ProbeTimeout.prototype, 'notified', notified => {
      return function (this: ProbeTimeout, peer, _hasLed, now) {
        notified.call(this, peer, true, now)
      }
    }),
}

export const onlyMessagesCount: Bug = {
  name: 'only a whole message is a sign of life',
  rows: ['L12', 'L1'],
  apply: () => replaceMethod(Roles.prototype, 'onReceiving', () => () => {}),
}

export const receiverSaysNothing: Bug = {
  name: 'the receiver of a transfer sends no sign of life',
  rows: ['L12', 'L1'],
  apply: () => replaceMethod(Link.prototype, 'repeatNotification', () => () => {}),
}

export const limitIgnoresTheLink: Bug = {
  name: 'the bytes in flight do not follow the speed of the link',
  rows: ['L12'],
  apply: () => replaceMethod(InFlightBytes.prototype, 'begins', () => () => true),
}

export const noLengthening: Bug = {
  name: 'a false suspicion does not lengthen the wait',
  rows: ['L12', 'L10'],
  apply: () =>
    together(
      replaceMethod(ProbeTimeout.prototype, 'heardAfter', () => () => {}),
      replaceMethod(ProbeTimeout.prototype, 'deposed', () => () => {}),
      returnsTeachNothing.apply(),
    ),
}

export const noSecondDial: Bug = {
  name: 'a silent link stays until syncLimitTicks',
  rows: ['L20', 'L11'],
  apply: () => replaceMethod(Liveness.prototype, 'silentLinks', () => () => []),
}

/** @param role keeps its silent links */
export const keepsSilentLinks = (role: 'looking' | 'following' | 'leading'): Bug => ({
  name: `a peer that is ${role} keeps a silent link`,
  rows: ['L20', 'L11'],
  apply: () =>
    replaceMethod(Links.prototype, 'follow', follow => {
      return function (this: Links, status) {
        follow.call(this, status.role === role ? { ...status, silentLinks: [] } : status)
      }
    }),
})

export const firstAnswerReplaces: Bug = {
  name: 'the first answer on a new connection replaces a silent link',
  rows: ['L20'],
  apply: () =>
    replaceMethod(Link.prototype, 'yieldsToAnswer', () => {
      return function (this: Link) {
        return this.isSilent
      }
    }),
}

export const unreadLinkIsReplaced: Bug = {
  name: 'a peer that does not read a link accepts its replacement',
  rows: ['L20'],
  apply: () => replaceGetter(Link.prototype, 'isPaused', () => () => false),
}

/** How long after its start a peer suspects at random. A run must come to rest in the end. */
const RANDOM_FOR_MS = 4000

/** Learners suspect their leader at random moments, and now and then leave it without a pre-vote. */
export function suspectAtRandom(seed: number): () => void {
  const random = new SeededRandom(seed, 'suspicions')
  const startedAt = new WeakMap<Roles, number>()
  let isRandom = false
  return together(
    // This detector may act in any tick, so its peer is never steady.
    replaceMethod(Roles.prototype, 'steadyUntil', () => now => now),
    replaceMethod(ProbeTimeout.prototype, 'ms', ms => {
      return function (this: ProbeTimeout, now) {
        return isRandom && random.withProbability(0.5) ? 0 : ms.call(this, now)
      }
    }),
    replaceMethod(Roles.prototype, 'tick', tick => {
      return function (this: Roles, now) {
        if (!startedAt.has(this)) startedAt.set(this, now)
        isRandom = now - startedAt.get(this)! < RANDOM_FOR_MS
        tick.call(this, now)
        if (isRandom && random.withProbability(0.01)) this.learner?.leave('it suspects its leader at random')
      }
    }),
  )
}
