/** Every mutant of the core. run/kills.json has the seeds that kill each one. */
import { accessMutants } from './access.ts'
import { diskMutants } from './disks.ts'
import { durabilityMutants } from './durability.ts'
import { earlyCommitMutants } from './early-commit.ts'
import { electionMutants } from './elections.ts'
import { emptyDiskMutants } from './empty-disks.ts'
import { failoverMutants } from './failover.ts'
import { historyMutants } from './history.ts'
import { lifetimeMutants } from './lifetimes.ts'
import { localSessionMutants } from './local-sessions.ts'
import { memberMutants } from './members.ts'
import type { Mutant } from './mutant.ts'
import { quotaMutants } from './quotas.ts'
import { requestMutants } from './requests.ts'
import { sessionMutants } from './sessions.ts'
import { slownessMutants } from './slowness.ts'
import { stateMutants } from './states.ts'
import { steadyStateMutants } from './steady-state.ts'
import { synchronizationMutants } from './synchronization.ts'
import { treeMutants } from './tree.ts'
import { watchMutants } from './watches.ts'
import { weightMutants } from './weights.ts'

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
  ...earlyCommitMutants,
]
