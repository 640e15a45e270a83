/** Mutants of the batches and suspects of a queue. */
import { ZooKeeperError } from '../../../lib/model/errors.js'
import { isUnknown } from '../../../lib/recipes/lease/scope.js'
import { QueueItem } from '../../../lib/recipes/queue/queue-item.js'
import { QueueWriter } from '../../../lib/recipes/queue/queue-writer.js'
import { RunningItems } from '../../../lib/recipes/queue/running-items.js'
import { SharedFinishes } from '../../../lib/recipes/queue/shared-finishes.js'
import { replaceMethod } from '../mutants/mutant.js'
import type { RecipeMutant, RecipeScenarioChange } from './recipe-scenario.js'

const workers: RecipeScenarioChange = { recipes: ['queue-workers'] }
const lostAnswers: RecipeScenarioChange = { ...workers, diskMs: 5, faultEveryMs: 30, faults: ['moveSession'] }

export const queueMutants: readonly RecipeMutant[] = [
  {
    name: 'a suspect runs beside other items',
    rows: ['K18'],
    scenario: workers,
    apply: () => replaceMethod(RunningItems.prototype, 'waitMs', () => () => 0),
  },
  {
    name: 'a graceful stop counts as a failure of its items',
    rows: ['K18'],
    scenario: workers,
    apply: () => replaceMethod(QueueItem.prototype, 'noteStop', () => async () => undefined),
  },
  {
    name: 'a shared write has the items of a put that has given up',
    rows: ['K7'],
    scenario: lostAnswers,
    apply: () =>
      replaceMethod(QueueWriter.prototype, 'put', put => {
        return function (this: QueueWriter<unknown>, puts, signal) {
          return put.call(
            this,
            puts.map(each => ({ ...each, signal })),
            signal,
          )
        }
      }),
  },
  {
    name: 'a shared finish without an answer counts as refused',
    rows: ['K7'],
    scenario: lostAnswers,
    apply: () =>
      replaceMethod(SharedFinishes.prototype, 'write', write => {
        return function (this: SharedFinishes, steps, signal) {
          return write.call(this, steps, signal).catch(error => {
            throw isUnknown(error)
              ? new ZooKeeperError('CONNECTION_LOSS', 'refused', { outcome: 'not-applied' })
              : error
          })
        }
      }),
  },
]
