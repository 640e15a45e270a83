/** Mutants of how sessions are held, given up and renewed. */
import { LiveAttachment } from '../../../../lib/client/session/live-attachment.ts'
import { PendingCalls } from '../../../../lib/client/session/pending-calls.ts'
import { LocalLeases } from '../../../../lib/core/session/local-leases.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { renewing } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

export const renewalMutants: readonly HostMutant[] = [
  {
    name: 'a peer holds a session for longer than the leader',
    rows: ['S12', 'C16'],
    scenario: renewing,
    apply: () =>
      replaceMethod(LocalLeases.prototype, 'hold', hold => {
        return function (this: LocalLeases, session, timeoutMs, from) {
          hold.call(this, session, 1.2 * timeoutMs, from)
        }
      }),
  },
  {
    name: 'a call that waits when its session expires goes on with the next one',
    rows: ['C16'],
    scenario: renewing,
    apply: () => replaceMethod(PendingCalls.prototype, 'endWaiting', () => () => undefined),
  },
  {
    name: 'a client that renews its session leaves the former one to expire',
    rows: ['S11'],
    scenario: renewing,
    apply: () =>
      replaceMethod(LiveAttachment.prototype, 'send', send => {
        return function (this: LiveAttachment, cxid, request) {
          send.call(this, cxid, request.kind === 'closeSession' ? { kind: 'sync', path: '/' } : request)
        }
      }),
  },
]
