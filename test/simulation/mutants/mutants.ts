/** Every mutant of the core. run/kills.json has the seeds that kill each one. */
import { accessMutants } from './access.js'
import { diskMutants } from './disks.js'
import { durabilityMutants } from './durability.js'
import { electionMutants } from './elections.js'
import { emptyDiskMutants } from './empty-disks.js'
import { failoverMutants } from './failover.js'
import { historyMutants } from './history.js'
import { lifetimeMutants } from './lifetimes.js'
import { localSessionMutants } from './local-sessions.js'
import { memberMutants } from './members.js'
import type { Mutant } from './mutant.js'
import { quotaMutants } from './quotas.js'
import { requestMutants } from './requests.js'
import { sessionMutants } from './sessions.js'
import { slownessMutants } from './slowness.js'
import { stateMutants } from './states.js'
import { steadyStateMutants } from './steady-state.js'
import { synchronizationMutants } from './synchronization.js'
import { treeMutants } from './tree.js'
import { watchMutants } from './watches.js'
import { weightMutants } from './weights.js'

export const mutants: readonly Mutant[] = [
  ...durabilityMutants,
  ...electionMutants,
  ...historyMutants,
  ...synchronizationMutants,
  ...requestMutants,
  ...sessionMutants,
  ...treeMutants,
  ...watchMutants,
  ...stateMutants,
  ...slownessMutants,
  ...failoverMutants,
  ...diskMutants,
  ...emptyDiskMutants,
  ...accessMutants,
  ...localSessionMutants,
  ...lifetimeMutants,
  ...quotaMutants,
  ...weightMutants,
  ...memberMutants,
  ...steadyStateMutants,
]
