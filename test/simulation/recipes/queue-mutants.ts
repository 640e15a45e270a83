/** Mutants of the batches, suspects, keys and controls of a queue. queue-keys.test.ts has more of the last two. */
import { ClientStop } from '../../../lib/client/session/client-stop.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { Lease } from '../../../lib/recipes/lease/lease.ts'
import { isUnknown } from '../../../lib/recipes/lease/scope.ts'
import { PutSteps } from '../../../lib/recipes/queue/puts/put-steps.ts'
import { QueueWriter } from '../../../lib/recipes/queue/puts/queue-writer.ts'
import { Queue } from '../../../lib/recipes/queue/queue.ts'
import { QueueItem } from '../../../lib/recipes/queue/queue-item.ts'
import { SharedFinishes } from '../../../lib/recipes/queue/shared-finishes.ts'
import { RunningItems } from '../../../lib/recipes/queue/workers/running-items.ts'
import { WorkerSlots } from '../../../lib/recipes/queue/workers/worker-slots.ts'
import { LeadershipEnd } from '../../../lib/recipes/schedule/leadership-end.ts'
import { replaceGetter, replaceMethod } from '../mutants/mutant.ts'
import type { RecipeMutant, RecipeScenarioChange } from './recipe-scenario.ts'

const workers: RecipeScenarioChange = { recipes: ['queue-workers'] }
const keys: RecipeScenarioChange = { recipes: ['queue-keys'] }
const stops: RecipeScenarioChange = { recipes: ['job-stops'] }
const lostAnswers: RecipeScenarioChange = { ...workers, diskMs: 5, faultEveryMs: 30, faults: ['moveSession'] }

export const queueMutants: readonly RecipeMutant[] = [
  {
    name: 'a schedule ends its lease under a run',
    rows: ['K30'],
    scenario: stops,
    apply: () =>
      replaceMethod(
        LeadershipEnd.prototype,
        'during',
        () => (_lease: Lease, _limitMs: number, job: () => unknown) => job() as never,
      ),
  },
  {
    name: 'close() waits for no recipe',
    rows: ['K31'],
    scenario: stops,
    apply: () => replaceMethod(ClientStop.prototype, 'finishWork', () => () => undefined),
  },
  {
    name: 'a removed item keeps its slot',
    rows: ['K32'],
    scenario: stops,
    apply: () => replaceGetter(Lease.prototype, 'loss', () => () => undefined),
  },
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
        return function (this: QueueWriter, puts, signal) {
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
  {
    name: 'a put on a running item leaves the pointer of its key unchanged',
    rows: ['K21'],
    scenario: keys,
    apply: () =>
      replaceMethod(PutSteps.prototype, 'toSend', toSend => {
        return function (this: PutSteps, number) {
          return toSend.call(this, number).filter(({ kind, path }) => kind !== 'set' || !path.includes('/keys/'))
        }
      }),
  },
  {
    name: 'a purge ends after its first item',
    rows: ['K22'],
    scenario: keys,
    apply: () =>
      replaceMethod(Queue.prototype, 'purge', purge => {
        return function (this: Queue<unknown>, options) {
          return purge.call(this, { ...options, limit: 1 })
        }
      }),
  },
  {
    name: 'remove deletes whichever put has the id',
    rows: ['K24'],
    scenario: keys,
    apply: () =>
      replaceMethod(Queue.prototype, 'remove', remove => {
        return async function (this: Queue<unknown>, item, options) {
          const current = (await this.items({ timeout: options?.timeout })).find(({ id }) => id === item.id)
          return remove.call(this, current ?? item, options)
        }
      }),
  },
  {
    name: 'items does not label the value of a later put',
    rows: ['K34'],
    scenario: keys,
    apply: () =>
      replaceMethod(Queue.prototype, 'items', items => {
        return async function (this: Queue<unknown>, options) {
          return (await items.call(this, options)).map(item => ({ ...item, hasLaterPut: false }))
        }
      }),
  },
  {
    name: 'a worker keeps a slot at concurrency 0',
    rows: ['K23'],
    scenario: keys,
    apply: () =>
      replaceMethod(WorkerSlots.prototype, 'resize', resize => {
        return function (this: WorkerSlots, limit) {
          resize.call(this, Math.max(1, limit))
        }
      }),
  },
]
