/** The questions, in the order in which they run. */
import type { FreshQuestion, Question } from '../question.js'
import { blocking } from './application/blocking.js'
import { blocks } from './application/blocks.js'
import { http } from './application/http.js'
import { installedPackage } from './application/package.js'
import { restart } from './application/restart.js'
import { sparse } from './application/sparse.js'
import { start } from './application/start.js'
import { clients } from './client/clients.js'
import { localReads } from './client/local-reads.js'
import { mirrorReads } from './client/mirror-reads.js'
import { counting } from './counting.js'
import { memory } from './ensemble/memory.js'
import { sizes } from './ensemble/sizes.js'
import { confirmed } from './everyday/confirmed.js'
import { everyday } from './everyday/everyday.js'
import { members } from './everyday/members.js'
import { resident } from './everyday/resident.js'
import { smallHeap } from './everyday/small-heap.js'
import { cutOff, failover } from './failover/failover.js'
import { fleet } from './fleet/fleet.js'
import { instruments } from './instruments.js'
import { mixed } from './mixed.js'
import { reads } from './reads.js'
import { bus } from './redis/bus.js'
import { rateLimiter } from './redis/rate-limiter.js'
import { topic } from './redis/topic.js'
import { roundTrip } from './round-trip/round-trip.js'
import { sessions } from './sessions.js'
import { transports } from './transports.js'
import { visibility } from './visibility.js'
import { watches } from './watches.js'
import { moreWrites, writes } from './writes.js'

export const questions: readonly (Question | FreshQuestion)[] = [
  members,
  confirmed,
  everyday,
  roundTrip,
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
