/** Mutants of clients that start without a quorum. */
import { Session } from '../../../../lib/client/session/session.ts'
import { ReplicaReads } from '../../../../lib/host/clients/replica-reads.ts'
import { replaceGetter, replaceMethod } from '../../mutants/mutant.ts'
import { starting } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

export const startMutants: readonly HostMutant[] = [
  {
    name: 'a client without a session takes an empty replica for an empty tree',
    rows: ['C27'],
    scenario: starting,
    apply: () => replaceGetter(ReplicaReads.prototype, 'hasState', () => () => true),
  },
  {
    name: 'a client without a session gets no state from its replica',
    rows: ['C27'],
    scenario: starting,
    apply: () => replaceMethod(ReplicaReads.prototype, 'read', () => async () => undefined),
  },
  {
    name: 'a client without a session shows its replica as current',
    rows: ['C27'],
    scenario: starting,
    apply: () =>
      replaceGetter(Session.prototype, 'current', current => {
        return function (this: Session) {
          return this.isStarting || current.call(this)
        }
      }),
  },
]
