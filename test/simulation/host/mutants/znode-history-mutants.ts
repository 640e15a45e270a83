/** Mutants of the znode history. */
import { ZnodeHistoryService } from '../../../../lib/host/feeds/znode-history.ts'
import { MemoryZnodeHistory } from '../../../../lib/storage/memory/memory-history.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import type { HostScenarioChange } from '../host-scenario.ts'
import type { HostMutant } from './host-mutant.ts'

const kept: HostScenarioChange = { historyChanges: 1_000_000, checkpointLogBytes: 1024 }

export const pastMutants: readonly HostMutant[] = [
  {
    name: 'a checkpoint loses the last state that it takes to the disk',
    rows: ['C23'],
    scenario: kept,
    apply: () =>
      replaceMethod(ZnodeHistoryService.prototype, 'take', take => {
        return function (this: ZnodeHistoryService) {
          return take.call(this).slice(0, -1)
        }
      }),
  },
  {
    name: 'a history goes on over a snapshot',
    rows: ['C23'],
    scenario: { ...kept, voters: 3, logEntriesKept: 0, faults: ['crash', 'wipedDisk'], faultEveryMs: 300 },
    apply: () => replaceMethod(MemoryZnodeHistory.prototype, 'restart', () => () => undefined),
  },
]
