/** Creates all checkers of a run. */
import type { World } from '../world/world.ts'
import { AdmissionChecker } from './admission.ts'
import { AttachmentChecker } from './attachments.ts'
import { BroadcastChecker } from './broadcast.ts'
import { CallHistory } from './calls/call-history.ts'
import { CallChecker } from './calls/calls.ts'
import { StatChecker } from './calls/stats.ts'
import { CommitPointChecker } from './commit-point.ts'
import { DamageChecker } from './damage.ts'
import { DeposedChecker } from './deposed.ts'
import { EmptyDiskChecker } from './empty-disks.ts'
import { EpochChecker } from './epochs.ts'
import { FailStopChecker } from './fail-stop.ts'
import { LeaseChecker } from './leases.ts'
import { Ledger } from './ledger.ts'
import { LinkChecker } from './links.ts'
import { OwnerChecker } from './owners.ts'
import { ReconfigurationChecker } from './reconfiguration.ts'
import { RecoveryChecker } from './recovery.ts'
import { SessionChecker } from './sessions.ts'
import { Silences } from './silences.ts'
import { EarlyCommitChecker } from './staleness/early-commit.ts'
import { StallChecker } from './staleness/stalls.ts'
import { StateChecker } from './state.ts'
import { checkSteadyStep } from './steady/steady-steps.ts'

export interface Check {
  atEnd?(): void
}

/** One in this many seeds also runs the linearizability search, which is slow. */
const SEARCHED_EVERY = 4

export function makeCheckers(world: World): { readonly all: readonly Check[]; readonly ledger: Ledger } {
  const ledger = new Ledger(world)
  world.observe(ledger)
  const calls = new CallChecker(ledger)
  const silences = new Silences(ledger)
  const all: Check[] = [
    calls,
    calls.lifetimes,
    new EpochChecker(ledger),
    new DamageChecker(ledger),
    new RecoveryChecker(ledger),
    new CommitPointChecker(ledger),
    new FailStopChecker(ledger),
    new EmptyDiskChecker(ledger),
    new BroadcastChecker(ledger),
    new LinkChecker(ledger),
    new StateChecker(ledger),
    new AttachmentChecker(ledger, calls.model),
    new SessionChecker(ledger, silences),
    new OwnerChecker(ledger),
    new LeaseChecker(ledger, silences),
    new DeposedChecker(ledger),
    new StatChecker(ledger),
    new StallChecker(ledger),
    new EarlyCommitChecker(ledger),
    ...(world.options.spares === undefined ? [] : [new ReconfigurationChecker(ledger), new AdmissionChecker(ledger)]),
    // The tree of the search starts its versions at 0.
    ...(world.options.seed % SEARCHED_EVERY === 0 && !world.options.nearEnds ? [new CallHistory(world)] : []),
  ] as Check[]
  world.observe({ stepped: ({ id, core }, input, now) => core && checkSteadyStep(id, core, input, now) })
  return { all, ledger }
}
