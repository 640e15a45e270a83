/** Mutants of the rule for steps without housekeeping. */
import { Checkpoints } from '../../../lib/core/checkpoints.ts'
import { FailureDetector } from '../../../lib/core/liveness/failure-detector.ts'
import { Liveness } from '../../../lib/core/liveness/liveness.ts'
import { Handover } from '../../../lib/core/zab/handover.ts'
import { quickElections, slowLeader } from '../scenario.ts'
import { type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

export const steadyStateMutants: readonly Mutant[] = [
  {
    name: 'a peer is steady while a checkpoint is due',
    rows: ['R8'],
    apply: () => replaceGetter(Checkpoints.prototype, 'isDue', () => () => false),
  },
  {
    name: 'a leader is steady while it hands over',
    rows: ['R8'],
    scenario: slowLeader,
    apply: () => replaceMethod(Handover.prototype, 'steadyUntil', () => () => Number.POSITIVE_INFINITY),
  },
  {
    name: 'a learner is steady while it probes its leader',
    rows: ['R8'],
    scenario: quickElections,
    apply: () => replaceGetter(FailureDetector.prototype, 'isProbing', () => () => false),
  },
  {
    name: 'a request of a steady learner does not bring its probe forward',
    rows: ['R8'],
    scenario: { probeTimeoutMs: 60 },
    apply: () => replaceMethod(Liveness.prototype, 'recordStep', () => () => {}),
  },
]
