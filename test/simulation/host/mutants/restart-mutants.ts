/** Mutants of how a peer ends the sessions of its former process. */
import { FormerSessions } from '../../../../lib/core/pipeline/former-sessions.ts'
import { SECRET_BYTES } from '../../../../lib/core/session/session-password.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import type { HostScenarioChange } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

const restarting: HostScenarioChange = { voters: 3, roaming: 1, faults: ['crash'], faultEveryMs: 400, durationMs: 4000 }

export const restartMutants: readonly HostMutant[] = [
  {
    name: 'a peer leaves the sessions of its former process to expire',
    rows: ['S14'],
    scenario: restarting,
    apply: () => replaceMethod(FormerSessions.prototype, 'close', () => () => undefined),
  },
  {
    name: 'a peer that restarts ends the sessions of remote clients too',
    rows: ['S14', 'S9', 'C16'],
    scenario: restarting,
    apply: () =>
      replaceMethod(FormerSessions.prototype, 'isFormer', isFormer => {
        return function (this: FormerSessions, record) {
          return isFormer.call(this, record) || record.password.length === SECRET_BYTES
        }
      }),
  },
  {
    name: 'a peer that restarts ends the embedded sessions of other directories too',
    rows: ['S14', 'S12', 'C16'],
    scenario: restarting,
    apply: () =>
      replaceMethod(FormerSessions.prototype, 'isFormer', () => record => record.password.length > SECRET_BYTES),
  },
]
