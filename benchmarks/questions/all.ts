/** The questions, in the order in which they run. */
import type { FreshQuestion, Question } from '../question.js'
import { blocks } from './application/blocks.js'
import { http } from './application/http.js'
import { installedPackage } from './application/package.js'
import { restart } from './application/restart.js'
import { sparse } from './application/sparse.js'
import { start } from './application/start.js'
import { clients } from './client/clients.js'
import { feedReplay } from './client/feed-replay.js'
import { freshReads } from './client/fresh-reads.js'
import { history } from './client/history.js'
import { localReads } from './client/local-reads.js'
import { mirrorReads } from './client/mirror-reads.js'
import { mirrorSubscribers } from './client/mirror-subscribers.js'
import { observables } from './client/observables.js'
import { counting } from './counting.js'
import { creates } from './creates.js'
import { catchUp } from './ensemble/catch-up.js'
import { ceiling } from './ensemble/ceiling.js'
import { ensembleSize } from './ensemble/ensemble-size.js'
import { gracefulStop } from './ensemble/graceful-stop.js'
import { growth } from './ensemble/growth.js'
import { memory } from './ensemble/memory.js'
import { million } from './ensemble/million.js'
import { newcomer } from './ensemble/newcomer.js'
import { soak } from './ensemble/soak.js'
import { failover } from './failover/failover.js'
import { fleet } from './fleet/fleet.js'
import { instruments } from './instruments.js'
import { locks } from './locks.js'
import { mixed } from './mixed.js'
import { multi } from './multi.js'
import { reads } from './reads.js'
import { rateLimiter } from './redis/rate-limiter.js'
import { topic } from './redis/topic.js'
import { sessions } from './sessions.js'
import { stages } from './stages.js'
import { visibility } from './visibility.js'
import { watches } from './watches.js'
import { writes } from './writes.js'

export const questions: readonly (Question | FreshQuestion)[] = [
  start,
  installedPackage,
  sparse,
  http,
  blocks,
  restart,
  writes,
  reads,
  localReads,
  freshReads,
  mirrorReads,
  mixed,
  multi,
  creates,
  watches,
  observables,
  mirrorSubscribers,
  feedReplay,
  sessions,
  clients,
  visibility,
  locks,
  topic,
  rateLimiter,
  failover,
  gracefulStop,
  catchUp,
  newcomer,
  memory,
  growth,
  million,
  ensembleSize,
  fleet,
  ceiling,
  history,
  counting,
  instruments,
  stages,
  soak,
]
