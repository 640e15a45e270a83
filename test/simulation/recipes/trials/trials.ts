/** The trial of each recipe, by the name that `--recipe` takes. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.ts'
import { busOrderTrial } from '../../messages/bus-order-trial.ts'
import { Store, type StoreDependencies } from '../store.ts'
import { barrierTrial } from './barrier-trial.ts'
import { busOwnersTrial } from './bus-owners-trial.ts'
import { busTrial } from './bus-trial.ts'
import { counterTrial } from './counter-trial.ts'
import { doubleBarrierTrial } from './double-barrier-trial.ts'
import { expiringMapTrial } from './expiring-map-trial.ts'
import { groupTrial } from './group-trial.ts'
import { latchTrial } from './latch-trial.ts'
import { leadStreamTrial } from './lead-stream-trial.ts'
import { leadTrial } from './lead-trial.ts'
import { lockTrial } from './lock-trial.ts'
import { memoryLimiterTrial } from './memory-limiter-trial.ts'
import { multiLockTrial } from './multi-lock-trial.ts'
import { partitionTrial } from './partition-trial.ts'
import { queueKeysTrial } from './queue-keys-trial.ts'
import { queueTrial } from './queue-trial.ts'
import { queueWorkersTrial } from './queue-workers-trial.ts'
import { rateLimiterTrial } from './rate-limiter-trial.ts'
import { readWriteLockTrial } from './read-write-lock-trial.ts'
import { awaitedRunTrial } from './schedules/awaited-run-trial.ts'
import { jobStopsTrial } from './schedules/job-stops-trial.ts'
import { liveScheduleTrial } from './schedules/live-schedule-trial.ts'
import { scheduleTrial } from './schedules/schedule-trial.ts'
import { triggeredScheduleTrial } from './schedules/triggered-schedule-trial.ts'
import { semaphoreTrial } from './semaphore-trial.ts'
import { sharedTrial } from './shared-trial.ts'
import { topicTrial } from './topic-trial.ts'
import type { MakeTrial, Trial, TrialWorld } from './trial.ts'

/** Each seed draws three of these. Another entry would change what every recorded seed stands for. */
export const drawnTrials: Readonly<Record<string, MakeTrial>> = {
  barrier: barrierTrial,
  counter: counterTrial,
  'double-barrier': doubleBarrierTrial,
  group: groupTrial,
  latch: latchTrial,
  lead: leadTrial,
  lock: lockTrial,
  partition: partitionTrial,
  queue: queueTrial,
  'read-write-lock': readWriteLockTrial,
  semaphore: semaphoreTrial,
  schedule: scheduleTrial,
}

/** These run alone, in runs of their own. */
export const separateTrials: Readonly<Record<string, MakeTrial>> = {
  'multi-lock': multiLockTrial,
  'memory-limiter': memoryLimiterTrial,
  'rate-limiter': rateLimiterTrial,
  topic: topicTrial,
  bus: busTrial,
  'bus-owners': busOwnersTrial,
  'queue-workers': queueWorkersTrial,
  shared: sharedTrial,
  'expiring-map': expiringMapTrial,
  'lead-stream': leadStreamTrial,
  'live-schedule': liveScheduleTrial,
  'queue-keys': queueKeysTrial,
  'triggered-schedule': triggeredScheduleTrial,
  'awaited-run': awaitedRunTrial,
  'job-stops': jobStopsTrial,
  'bus-order': busOrderTrial,
}

export const trials = { ...drawnTrials, ...separateTrials }

/**
 * A crash of a worker closes its client, which in a fleet would stop a member. The expiring map sets clocks, on which
 * the trials beside it rely. `lead-stream` has the znodes of `lead`, and would change what recorded seeds stand for.
 * So would `live-schedule`, `queue-keys`, `triggered-schedule`, `awaited-run` and `job-stops`.
 * `bus-order` knows no restore that loses writes.
 */
export const fleetTrials = Object.keys(trials).filter(
  name =>
    ![
      'queue-workers',
      'expiring-map',
      'lead-stream',
      'live-schedule',
      'queue-keys',
      'triggered-schedule',
      'awaited-run',
      'job-stops',
      'bus-order',
    ].includes(name),
)

interface Run
  extends Pick<TrialWorld, 'chain' | 'grants' | 'clocksAgree' | 'mayRepeat'>,
    Pick<StoreDependencies, 'verdict' | 'overtaken'> {
  readonly seed: number
  readonly time: Timeline
}

export function makeTrials(names: readonly string[], { seed, time, verdict, overtaken, ...world }: Run): Trial[] {
  const noting = async (work: () => Promise<void>): Promise<void> => {
    try {
      await work()
    } catch (error) {
      verdict.fail(error)
    }
  }
  return Object.entries(trials)
    .filter(([name]) => names.includes(name))
    .map(([name, make]) => {
      const random = new SeededRandom(seed, `recipe ${name}`)
      const store = () => new Store({ timeline: time, random, verdict, grants: world.grants, overtaken })
      return make({ ...world, random, store, noting, now: () => time.now() })
    })
}
