/** Every suite that runs over every channel. */
import { accessSuite } from './client/access.ts'
import { callsSuite } from './client/calls.ts'
import { hiddenStreamsSuite } from './client/hidden-streams.ts'
import { membersSuite } from './client/members.ts'
import { readsSuite } from './client/reads.ts'
import { sessionsSuite } from './client/sessions.ts'
import { startingSuite } from './client/starting.ts'
import { streamsSuite } from './client/streams.ts'
import { transactionsSuite } from './client/transactions.ts'
import { viewsSuite } from './client/views.ts'
import { writesSuite } from './client/writes.ts'
import { pastSuite } from './client/znode-history.ts'
import { contractSuite } from './contract/contract.ts'
import { consistencySuite } from './mirrors/consistency.ts'
import { hiddenRootSuite } from './mirrors/hidden-root.ts'
import { mirrorSuite } from './mirrors/mirror.ts'
import { settingsSuite } from './mirrors/settings.ts'
import { sharedSuite } from './mirrors/shared.ts'
import { barrierSuite } from './recipes/barrier.ts'
import { busSuite } from './recipes/bus.ts'
import { counterSuite, idAllocatorSuite } from './recipes/counter.ts'
import { doubleBarrierSuite } from './recipes/double-barrier.ts'
import { groupSuite } from './recipes/group.ts'
import { latchSuite } from './recipes/latch.ts'
import { leadSuite } from './recipes/lead.ts'
import { lockSuite } from './recipes/lock.ts'
import { multiLockSuite } from './recipes/multi-lock.ts'
import { observableWorkSuite } from './recipes/observable-work.ts'
import { partitionSuite } from './recipes/partition.ts'
import { permissionsSuite } from './recipes/permissions.ts'
import { persistentNodeSuite } from './recipes/persistent-node.ts'
import { queueSuite } from './recipes/queue.ts'
import { queueFaultsSuite } from './recipes/queue-faults.ts'
import { queueKeysSuite } from './recipes/queue-keys.ts'
import { rateLimiterSuite } from './recipes/rate-limiter.ts'
import { readWriteLockSuite } from './recipes/read-write-lock.ts'
import { scheduleSuite } from './recipes/schedule.ts'
import { semaphoreSuite } from './recipes/semaphore.ts'
import { topicSuite } from './recipes/topic.ts'

export const suites = [
  accessSuite,
  callsSuite,
  membersSuite,
  pastSuite,
  readsSuite,
  sessionsSuite,
  startingSuite,
  streamsSuite,
  transactionsSuite,
  viewsSuite,
  writesSuite,
  contractSuite,
  consistencySuite,
  mirrorSuite,
  settingsSuite,
  sharedSuite,
  hiddenRootSuite,
  hiddenStreamsSuite,
  barrierSuite,
  busSuite,
  counterSuite,
  idAllocatorSuite,
  doubleBarrierSuite,
  groupSuite,
  latchSuite,
  leadSuite,
  lockSuite,
  multiLockSuite,
  observableWorkSuite,
  partitionSuite,
  permissionsSuite,
  persistentNodeSuite,
  queueFaultsSuite,
  queueKeysSuite,
  queueSuite,
  rateLimiterSuite,
  readWriteLockSuite,
  scheduleSuite,
  semaphoreSuite,
  topicSuite,
]
