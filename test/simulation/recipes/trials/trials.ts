/** The trial of each recipe, by the name that `--recipe` takes. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.js'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.js'
import { Store, type StoreDependencies } from '../store.js'
import { barrierTrial } from './barrier-trial.js'
import { busOwnersTrial } from './bus-owners-trial.js'
import { busTrial } from './bus-trial.js'
import { counterTrial } from './counter-trial.js'
import { doubleBarrierTrial } from './double-barrier-trial.js'
import { expiringMapTrial } from './expiring-map-trial.js'
import { groupTrial } from './group-trial.js'
import { latchTrial } from './latch-trial.js'
import { leadStreamTrial } from './lead-stream-trial.js'
import { leadTrial } from './lead-trial.js'
import { lockTrial } from './lock-trial.js'
import { memoryLimiterTrial } from './memory-limiter-trial.js'
import { multiLockTrial } from './multi-lock-trial.js'
import { partitionTrial } from './partition-trial.js'
import { queueKeysTrial } from './queue-keys-trial.js'
import { queueTrial } from './queue-trial.js'
import { queueWorkersTrial } from './queue-workers-trial.js'
import { rateLimiterTrial } from './rate-limiter-trial.js'
import { readWriteLockTrial } from './read-write-lock-trial.js'
import { liveScheduleTrial } from './schedules/live-schedule-trial.js'
import { scheduleTrial } from './schedules/schedule-trial.js'
import { semaphoreTrial } from './semaphore-trial.js'
import { sharedTrial } from './shared-trial.js'
import { topicTrial } from './topic-trial.js'
import type { MakeTrial, Trial, TrialWorld } from './trial.js'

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
}

export const trials = { ...drawnTrials, ...separateTrials }

/**
 * A crash of a worker closes its client, which in a fleet would stop a member. The expiring map sets clocks, on which
 * the trials beside it rely. `lead-stream` has the znodes of `lead`, and would change what recorded seeds stand for.
 * So would `live-schedule` and `queue-keys`.
 */
export const fleetTrials = Object.keys(trials).filter(
  name => !['queue-workers', 'expiring-map', 'lead-stream', 'live-schedule', 'queue-keys'].includes(name),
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
