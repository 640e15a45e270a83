/** Creates all checkers of a run. */
import type { World } from '../world/world.js'
import { AdmissionChecker } from './admission.js'
import { AttachmentChecker } from './attachments.js'
import { BroadcastChecker } from './broadcast.js'
import { CallHistory } from './calls/call-history.js'
import { CallChecker } from './calls/calls.js'
import { StatChecker } from './calls/stats.js'
import { CommitPointChecker } from './commit-point.js'
import { DamageChecker } from './damage.js'
import { DeposedChecker } from './deposed.js'
import { EmptyDiskChecker } from './empty-disks.js'
import { EpochChecker } from './epochs.js'
import { FailStopChecker } from './fail-stop.js'
import { LeaseChecker } from './leases.js'
import { Ledger } from './ledger.js'
import { LinkChecker } from './links.js'
import { OwnerChecker } from './owners.js'
import { ReconfigurationChecker } from './reconfiguration.js'
import { RecoveryChecker } from './recovery.js'
import { SessionChecker } from './sessions.js'
import { Silences } from './silences.js'
import { StallChecker } from './stalls.js'
import { StateChecker } from './state.js'
import { checkSteadyStep } from './steady/steady-steps.js'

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
    ...(world.options.spares === undefined ? [] : [new ReconfigurationChecker(ledger), new AdmissionChecker(ledger)]),
    // The tree of the search starts its versions at 0.
    ...(world.options.seed % SEARCHED_EVERY === 0 && !world.options.nearEnds ? [new CallHistory(world)] : []),
  ] as Check[]
  world.observe({ stepped: ({ id, core }, input, now) => core && checkSteadyStep(id, core, input, now) })
  return { all, ledger }
}
