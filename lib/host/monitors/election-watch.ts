/**
 * Reports repeated elections. One counts if this peer lost its own leadership, or left a leader that was silent.
 * A leader that stops closes its links, so a rolling restart is no reason for a warning.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import { type HealthCause, type HealthCode, warningCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Clock } from '../../platform/clock.ts'

const ELECTIONS_MIN = 3
const WINDOW_MINUTES = 5

export class ElectionWatch {
  readonly #clock: Pick<Clock, 'now'>
  readonly #causeOf: (member: PeerId) => HealthCode
  /** The leader that this peer serves under. */
  #leader: PeerId | undefined
  #epoch = 0
  #counts = false
  #times: readonly number[] = []

  /** @param causeOf why the last link with a member has ended */
  constructor(clock: Pick<Clock, 'now'>, causeOf: (member: PeerId) => HealthCode) {
    this.#clock = clock
    this.#causeOf = causeOf
  }

  statusChanged({ peer, phase, leader, epoch }: Pick<PeerStatus, 'peer' | 'phase' | 'leader' | 'epoch'>): void {
    const former = this.#leader
    this.#leader = phase === 'broadcast' ? leader : undefined
    if (former !== undefined && former !== this.#leader)
      this.#counts = former === peer || this.#causeOf(former) === 'member-silent'
    if (phase !== 'broadcast') return
    if (this.#counts && epoch > this.#epoch) this.#times = [...this.#recent(), this.#clock.now()]
    this.#counts = false
    this.#epoch = epoch
  }

  /** The present election has another cause, which is reported. */
  discount(): void {
    this.#counts = false
  }

  get causes(): HealthCause[] {
    const { length } = this.#recent()
    if (length < ELECTIONS_MIN) return []
    const message = `${length} elections within ${WINDOW_MINUTES} minutes: each leader fell silent or lost its quorum`
    return [warningCause('repeated-elections', message)]
  }

  #recent(): readonly number[] {
    const since = this.#clock.now() - WINDOW_MINUTES * 60_000
    return this.#times.filter(at => at > since)
  }
}
