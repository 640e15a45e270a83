/** The questions, in the order in which they are asked. Before: main.ts. After: the other files of this folder. */
import type { Question } from '../question.js'
import { catchUp } from './catch-up.js'
import { ceiling } from './ceiling.js'
import { clients } from './clients.js'
import { counting } from './counting.js'
import { creates } from './creates.js'
import { ensembleSize } from './ensemble-size.js'
import { failover } from './failover.js'
import { feedReplay } from './feed-replay.js'
import { freshReads } from './fresh-reads.js'
import { gracefulStop } from './graceful-stop.js'
import { growth } from './growth.js'
import { history } from './history.js'
import { instruments } from './instruments.js'
import { localReads } from './local-reads.js'
import { locks } from './locks.js'
import { memory } from './memory.js'
import { million } from './million.js'
import { mirrorReads } from './mirror-reads.js'
import { mirrorSubscribers } from './mirror-subscribers.js'
import { mixed } from './mixed.js'
import { multi } from './multi.js'
import { newcomer } from './newcomer.js'
import { observables } from './observables.js'
import { reads } from './reads.js'
import { restart } from './restart.js'
import { sessions } from './sessions.js'
import { soak } from './soak.js'
import { stations } from './stations.js'
import { visibility } from './visibility.js'
import { watches } from './watches.js'
import { writes } from './writes.js'

export const questions: readonly Question[] = [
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
  failover,
  gracefulStop,
  restart,
  catchUp,
  newcomer,
  memory,
  growth,
  million,
  ensembleSize,
  ceiling,
  history,
  counting,
  instruments,
  stations,
  soak,
]
