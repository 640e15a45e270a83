/** Every suite that runs over every channel. */
import { accessSuite } from './client/access.js'
import { callsSuite } from './client/calls.js'
import { hiddenStreamsSuite } from './client/hidden-streams.js'
import { membersSuite } from './client/members.js'
import { readsSuite } from './client/reads.js'
import { sessionsSuite } from './client/sessions.js'
import { startingSuite } from './client/starting.js'
import { streamsSuite } from './client/streams.js'
import { transactionsSuite } from './client/transactions.js'
import { viewsSuite } from './client/views.js'
import { writesSuite } from './client/writes.js'
import { pastSuite } from './client/znode-history.js'
import { contractSuite } from './contract/contract.js'
import { consistencySuite } from './mirrors/consistency.js'
import { hiddenRootSuite } from './mirrors/hidden-root.js'
import { mirrorSuite } from './mirrors/mirror.js'
import { settingsSuite } from './mirrors/settings.js'
import { sharedSuite } from './mirrors/shared.js'
import { barrierSuite } from './recipes/barrier.js'
import { busSuite } from './recipes/bus.js'
import { counterSuite, idAllocatorSuite } from './recipes/counter.js'
import { doubleBarrierSuite } from './recipes/double-barrier.js'
import { groupSuite } from './recipes/group.js'
import { latchSuite } from './recipes/latch.js'
import { leadSuite } from './recipes/lead.js'
import { lockSuite } from './recipes/lock.js'
import { multiLockSuite } from './recipes/multi-lock.js'
import { observableWorkSuite } from './recipes/observable-work.js'
import { partitionSuite } from './recipes/partition.js'
import { permissionsSuite } from './recipes/permissions.js'
import { persistentNodeSuite } from './recipes/persistent-node.js'
import { queueSuite } from './recipes/queue.js'
import { queueFaultsSuite } from './recipes/queue-faults.js'
import { queueKeysSuite } from './recipes/queue-keys.js'
import { rateLimiterSuite } from './recipes/rate-limiter.js'
import { readWriteLockSuite } from './recipes/read-write-lock.js'
import { scheduleSuite } from './recipes/schedule.js'
import { semaphoreSuite } from './recipes/semaphore.js'
import { topicSuite } from './recipes/topic.js'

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
