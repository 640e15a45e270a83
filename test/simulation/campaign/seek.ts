/**
 * Makes a scenario that looks for one cell of coverage.ts, which random runs hit once in ten thousand seeds.
 * - For a cell, only this fault waits for its moment, in an ensemble that elects and synchronises all the time.
 * - For a named point, the first peer that passes it crashes there.
 */

import { moments } from '../faults/aim.ts'
import { type ClockFault, clockFaultKinds } from '../faults/clock-faults.ts'
import { type NetworkFault, networkFaultKinds } from '../faults/network-faults.ts'
import { type ProcessFault, processFaultKinds } from '../faults/process-faults.ts'
import type { FamilyPlan } from '../faults/strikes.ts'
import { diskFaultKinds, type FaultKind, faultKinds, type ScenarioChange } from '../scenario.ts'
import { crashPoints } from '../world/crash-points.ts'
import { requiredCells } from './coverage.ts'

/** @throws if the cell is not a required one. */
export function seek(cell: string): ScenarioChange {
  if (!requiredCells().includes(cell)) throw new Error(`no cell that is required is called ${cell}`)
  const world = { voters: 3, observers: 1, checkpointEntries: 4, networkMs: 0.3, diskMs: 1 }
  const restless: readonly FaultKind[] = ['crash', 'resetLink', 'flapLearner', 'isolateLeader']
  if (crashPoints.includes(cell)) {
    const process: FamilyPlan<ProcessFault> = { everyMs: 200, kinds: ['crashAtPoint'] }
    // Some messages are sent only when the states of peers differ.
    const faults = [...restless, 'falseState'] as const
    return { world, faults, faultEveryMs: 300, families: { crashesAt: [cell], process }, durationMs: 12_000 }
  }
  const [fault, phase, role] = cell.split(' ') as [string, string, string]
  const moment = moments.find(each => each.role === role && each.phase === phase)
  const plan = <Kind extends string>(kinds: readonly Kind[], others: readonly Kind[] = []) => {
    const sought = kinds.filter(each => each === fault)
    return sought.length + others.length > 0 ? { everyMs: 150, kinds: [...sought, ...others] } : undefined
  }
  return {
    world,
    faults: [...restless, ...faultKinds.filter(each => each === fault && !restless.includes(each))],
    faultEveryMs: 200,
    families: {
      seeks: moment && { fault, moment },
      network: plan<NetworkFault>(networkFaultKinds),
      process: plan<ProcessFault>(processFaultKinds, ['crashLeaders']),
      clock: plan<ClockFault>(clockFaultKinds),
    },
    diskFaultEveryMs: 80,
    diskFaults: diskFaultKinds.filter(each => each === fault),
    durationMs: 12_000,
  }
}
