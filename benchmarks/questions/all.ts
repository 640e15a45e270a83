/** The questions, in the order in which they run. */
import type { FreshQuestion, Question } from '../question.ts'
import { blocking } from './application/blocking.ts'
import { blocks } from './application/blocks.ts'
import { http } from './application/http.ts'
import { installedPackage } from './application/package.ts'
import { restart } from './application/restart.ts'
import { sparse } from './application/sparse.ts'
import { start } from './application/start.ts'
import { clients } from './client/clients.ts'
import { localReads } from './client/local-reads.ts'
import { mirrorReads } from './client/mirror-reads.ts'
import { counting } from './counting.ts'
import { memory } from './ensemble/memory.ts'
import { sizes } from './ensemble/sizes.ts'
import { confirmed } from './everyday/confirmed.ts'
import { everyday } from './everyday/everyday.ts'
import { members } from './everyday/members.ts'
import { resident } from './everyday/resident.ts'
import { smallHeap } from './everyday/small-heap.ts'
import { cutOff, failover } from './failover/failover.ts'
import { fleet } from './fleet/fleet.ts'
import { instruments } from './instruments.ts'
import { mixed } from './mixed.ts'
import { reads } from './reads.ts'
import { bus } from './redis/bus.ts'
import { rateLimiter } from './redis/rate-limiter.ts'
import { topic } from './redis/topic.ts'
import { roundTrip } from './round-trip/round-trip.ts'
import { sessions } from './sessions.ts'
import { transports } from './transports.ts'
import { visibility } from './visibility.ts'
import { watches } from './watches.ts'
import { moreWrites, writes } from './writes.ts'

export const questions: readonly (Question | FreshQuestion)[] = [
  members,
  confirmed,
  roundTrip,
  everyday,
  resident,
  smallHeap,
  transports,
  sizes,
  start,
  installedPackage,
  sparse,
  http,
  blocks,
  blocking,
  restart,
  bus,
  writes,
  moreWrites,
  reads,
  localReads,
  mirrorReads,
  mixed,
  watches,
  sessions,
  clients,
  visibility,
  topic,
  rateLimiter,
  failover,
  cutOff,
  memory,
  fleet,
  counting,
  instruments,
]
