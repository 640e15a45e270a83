/** Mutants of how slow or stalled peers behave. */
import { RequestPipeline } from '../../../lib/core/pipeline/request-pipeline.ts'
import { Handover, HandoverPause } from '../../../lib/core/zab/handover.ts'
import { LogLatency } from '../../../lib/core/zab/log-latency.ts'
import { evenlySlow, slowLeader, stalls } from '../scenario.ts'
import { type Mutant, replaceMethod } from './mutant.ts'

export const slownessMutants: readonly Mutant[] = [
  {
    name: 'a leader stays in office however slow its log is',
    rows: ['L4'],
    scenario: slowLeader,
    apply: () => replaceMethod(Handover.prototype, 'tick', () => () => {}),
  },
  {
    name: 'who has handed over stands for the next election',
    rows: ['L4', 'L6'],
    scenario: slowLeader,
    apply: () => replaceMethod(HandoverPause.prototype, 'isIneligible', () => () => false),
  },
  {
    name: 'a leader hands over without asking whether the others are any faster',
    rows: ['L6'],
    scenario: evenlySlow,
    apply: () =>
      replaceMethod(LogLatency.prototype, 'times', times => {
        return function (this: LogLatency, now) {
          const measured = times.call(this, now)
          return measured === undefined ? undefined : { ...measured, othersMs: 0 }
        }
      }),
  },
  {
    name: 'a peer that stood still does not ask its leader',
    rows: ['C20'],
    scenario: stalls,
    apply: () => replaceMethod(RequestPipeline.prototype, 'stalled', () => () => {}),
  },
]
