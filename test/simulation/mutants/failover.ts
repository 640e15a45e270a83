/** Mutants of the two arguments by which a leader may be replaced at any moment: S15 and Z33. */
import { AttachmentLifecycle } from '../../../lib/core/pipeline/attachments.ts'
import { LeaderRequests } from '../../../lib/core/pipeline/leader/leader-requests.ts'
import { Service } from '../../../lib/core/service.ts'
import { ExpiryQueue } from '../../../lib/core/session/expiry-queue.ts'
import { Heartbeat } from '../../../lib/core/zab/heartbeat.ts'
import { quickElections } from '../scenario.ts'
import { type Mutant, replaceMethod } from './mutant.ts'

export const failoverMutants: readonly Mutant[] = [
  {
    name: 'a leader renews its own leases without a quorum',
    rows: ['S15'],
    scenario: quickElections,
    apply: () =>
      replaceMethod(AttachmentLifecycle.prototype, 'takeTouches', takeTouches => {
        return function (this: AttachmentLifecycle, ping, now) {
          const touched = takeTouches.call(this, ping, now)
          if (this.submission instanceof LeaderRequests) this.confirmed(ping, now, false)
          return touched
        }
      }),
  },
  {
    name: 'a new leader gives sessions no extra time',
    rows: ['S15'],
    scenario: quickElections,
    apply: () =>
      replaceMethod(ExpiryQueue.prototype, 'track', track => {
        return function (this: ExpiryQueue, session, timeoutMs, now) {
          track.call(this, session, timeoutMs, now)
        }
      }),
  },
  {
    name: 'a new leader keeps the deadlines of its predecessor',
    rows: ['S2', 'S15', 'C16'],
    scenario: quickElections,
    apply: () => {
      const pingedAt = new WeakMap<AttachmentLifecycle, number>()
      const undoPings = replaceMethod(AttachmentLifecycle.prototype, 'confirmed', confirmed => {
        return function (this: AttachmentLifecycle, ping, now, isAlone) {
          pingedAt.set(this, now)
          confirmed.call(this, ping, now, isAlone)
        }
      })
      const undoLead = replaceMethod(Service.prototype, 'lead', lead => {
        return function (this: Service, leader) {
          const since = pingedAt.get(this.clients.attachments)
          const undoTrack = replaceMethod(ExpiryQueue.prototype, 'track', track => {
            return function (this: ExpiryQueue, session, timeoutMs, now, graceMs = 0) {
              track.call(this, session, timeoutMs, now, graceMs - (now - (since ?? now)))
            }
          })
          lead.call(this, leader)
          undoTrack()
        }
      })
      return () => {
        undoLead()
        undoPings()
      }
    },
  },
  {
    name: 'a leader takes an earlier ping as proof that it still leads',
    rows: ['Z33'],
    scenario: quickElections,
    apply: () =>
      replaceMethod(Heartbeat.prototype, 'proof', () => {
        return function (this: Heartbeat) {
          return this.confirmed
        }
      }),
  },
]
