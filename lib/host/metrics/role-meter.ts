/**
 * Counts and times the elections and synchronizations of a peer, from its status changes. A peer starts in an election.
 * A synchronization counts when it is complete.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import { Histogram, histogram, type Reading, summary, value } from './readings.ts'

type Method = 'diff' | 'truncate' | 'snapshot'

const PHASES: readonly PeerStatus['phase'][] = ['election', 'discovery', 'synchronization', 'broadcast']

export class RoleMeter {
  readonly #clock: { now(): number }
  readonly #votes = new Histogram()
  readonly #leaderless = new Histogram()
  readonly #synchronizations = new Histogram()
  readonly #received = { diff: 0, truncate: 0, snapshot: 0 }
  readonly #sent = { diff: 0, snapshot: 0 }
  #elections = 1
  #phase: PeerStatus['phase'] = 'election'
  #phaseSince: number
  #leaderlessSince: number
  #method: Method = 'diff'

  constructor(clock: { now(): number }) {
    this.#clock = clock
    this.#phaseSince = this.#leaderlessSince = clock.now()
  }

  statusChanged({ phase, role }: Pick<PeerStatus, 'phase' | 'role'>): void {
    // No status reports an election that starts and ends within one step.
    if (phase !== 'election' && PHASES.indexOf(phase) < PHASES.indexOf(this.#phase))
      this.statusChanged({ phase: 'election', role: 'looking' })
    const before = this.#phase
    if (phase === before) return
    this.#phase = phase
    const now = this.#clock.now()
    if (before === 'broadcast') this.#leaderlessSince = this.#phaseSince = now
    if (before === 'election') {
      this.#votes.observe(now - this.#phaseSince)
      this.#phaseSince = now
    }
    if (phase === 'election') {
      this.#elections++
      this.#phaseSince = now
      this.#method = 'diff'
    }
    if (phase !== 'broadcast') return
    this.#leaderless.observe(now - this.#leaderlessSince)
    if (role === 'leading') return
    this.#synchronizations.observe(now - this.#phaseSince)
    this.#received[this.#method]++
  }

  /** This learner is synchronized by TRUNC or SNAP. The default is DIFF. */
  receiving(method: Exclude<Method, 'diff'>): void {
    this.#method = method
  }

  /** This leader starts to synchronize a learner. */
  sending(method: Exclude<Method, 'truncate'>): void {
    this.#sent[method]++
  }

  *read(): Generator<Reading> {
    yield value('vivarium_elections_total', this.#elections)
    yield histogram('vivarium_election_duration_seconds', this.#leaderless)
    for (const [method, count] of Object.entries(this.#received))
      yield value('vivarium_synchronizations_total', count, { method })
    yield histogram('vivarium_synchronization_duration_seconds', this.#synchronizations)
    yield value('zk_looking_count', this.#elections)
    yield summary('zk_election_time', [this.#votes])
    yield summary('zk_follower_sync_time', [this.#synchronizations])
    yield value('zk_diff_count', this.#sent.diff)
    yield value('zk_snap_count', this.#sent.snapshot)
  }
}
