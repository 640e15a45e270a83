/** The trial of each recipe, by the name that `--recipe` takes. */
import { barrierTrial } from './barrier-trial.js'
import { counterTrial } from './counter-trial.js'
import { doubleBarrierTrial } from './double-barrier-trial.js'
import { groupTrial } from './group-trial.js'
import { latchTrial } from './latch-trial.js'
import { leadTrial } from './lead-trial.js'
import { lockTrial } from './lock-trial.js'
import { partitionTrial } from './partition-trial.js'
import { queueTrial } from './queue-trial.js'
import { readWriteLockTrial } from './read-write-lock-trial.js'
import { scheduleTrial } from './schedule-trial.js'
import { semaphoreTrial } from './semaphore-trial.js'
import type { MakeTrial } from './trial.js'

export const trials: Readonly<Record<string, MakeTrial>> = {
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
