/** Plays one story of a fleet with a store. The peers have their default timeouts. */
import { beginNewSlab } from '../../host/new-slab.ts'
import { watchForUncaught } from '../../host/uncaught.ts'
import type { Outcome } from '../../outcome.ts'
import type { FleetResult, FleetRunOptions } from '../fleet-run.ts'
import { type Setting, USUAL } from './setting.ts'
import { StoredFleet } from './stored-fleet.ts'

export interface Story {
  /** Begins with the row of the guarantees that it is about. */
  readonly name: string
  readonly setting?: Partial<Setting>
  /** Patches code for the run, and returns the function that undoes it. */
  readonly prepare?: () => () => void
  play(fleet: StoredFleet): Promise<void>
}

export type StoreResult = FleetResult & Outcome

/** No story takes this long, unless a call hangs. */
const RUN_MAX_MS = 3_600_000

export async function storeRun(
  story: Story,
  seed: number,
  { apply, trace }: FleetRunOptions = {},
): Promise<StoreResult> {
  beginNewSlab()
  const fleet = new StoredFleet({ ...USUAL, ...story.setting, seed }, trace)
  const { time, verdict, writes, ensemble, application } = fleet
  const undo = [apply?.(), story.prepare?.(), watchForUncaught(verdict, () => undefined)]
  let isOver = false
  writes.row = story.name.split(':')[0]!
  try {
    void story
      .play(fleet)
      .catch(verdict.fail)
      .then(() => (isOver = true))
    if (!(await time.run(RUN_MAX_MS, () => isOver || verdict.violation !== undefined)))
      verdict.report('R1', 'a call hangs')
  } catch (error) {
    verdict.fail(error)
  } finally {
    // RxJS reports errors of subscribers by a timer of the process. This timer runs after it.
    await new Promise(resolve => setTimeout(resolve, 0))
    for (const each of undo) each?.()
  }
  const counts = {
    writes: writes.acknowledged.length,
    'lost writes': writes.lost,
    ensembles: writes.ensembles.length,
    'tie-breaks': fleet.warnings.filter(message => message.includes('won the tie-break')).length,
    ...Object.fromEntries(fleet.counts),
    turns: application.turns,
    seconds: Math.round(time.now() / 1000),
  }
  return {
    violation: verdict.violation && { ...verdict.violation, event: time.events },
    ...{ traceHash: ensemble.traceHash, events: time.events, virtualMs: time.now(), counts },
    ...{ commits: fleet.spans?.commits ?? 0, answered: fleet.spans?.answered ?? 0 },
    faults: new Map(Object.entries(counts)),
    caused: new Map(),
  }
}
