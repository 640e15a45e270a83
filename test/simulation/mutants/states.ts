/** Mutants of how a peer treats a diverged state (Z31). Only runs with corrupted states kill them. */
import { Roles } from '../../../lib/core/roles.ts'
import { Divergence } from '../../../lib/core/zab/divergence.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import { StateChecksums } from '../../../lib/core/zab/state-checksums.ts'
import { falseStates } from '../scenario.ts'
import { type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

export const stateMutants: readonly Mutant[] = [
  {
    name: 'nobody compares states',
    rows: ['Z31'],
    scenario: falseStates,
    apply: () => replaceMethod(Divergence.prototype, 'onChecksum', () => () => {}),
  },
  {
    name: 'a state that differs is only reported',
    rows: ['Z31'],
    scenario: falseStates,
    apply: () => replaceGetter(Roles.prototype, 'diverged', () => () => false),
  },
  {
    name: 'a peer whose state is void comes back for a DIFF',
    rows: ['Z31', 'L1'],
    liveness: true,
    scenario: falseStates,
    apply: () => replaceMethod(Divergence.prototype, 'canSpare', () => () => false),
  },
  {
    name: 'a leader that differs from the majority goes on',
    rows: ['Z31', 'S2'],
    scenario: falseStates,
    apply: () =>
      replaceMethod(Leader.prototype, 'stepDown', stepDown => {
        return function (this: Leader, reason) {
          if (reason !== 'its state differs from the majority') stepDown.call(this, reason)
        }
      }),
  },
  {
    name: 'a state that differs passes for right after the next election',
    rows: ['Z31'],
    scenario: falseStates,
    apply: () => replaceMethod(StateChecksums.prototype, 'setAside', () => () => {}),
  },
]
