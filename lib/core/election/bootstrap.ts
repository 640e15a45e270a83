/**
 * Persists the bootstrap of an ensemble as a marker on each voter's disk (Z29).
 *
 * A voter writes the marker when all other voters report an empty log at the same time.
 * - A voter with the marker counts in every quorum while it keeps its disk, even before it has synced with a leader.
 * - A wiped disk has lost the marker. It cannot get a new one once another voter has a log entry or a leader.
 */
import { isFirstStart } from './first-start.js'
import type { VoterStates } from './heard-notifications.js'

/** This voter's persistent state, kept by zab/epochs.ts. */
interface BootstrapDisk {
  readonly current: number
  /** The voter has never synced with a leader and has no durable marker. */
  readonly fresh: boolean
  /** As above, and no marker is being written. */
  readonly mayBootstrap: boolean
  saveBootstrapMarker(epoch: number): void
}

/** The highest epoch that the other members have voted with, and the highest that they have voted with or promised. */
interface Highest {
  readonly epoch: number
  readonly promised: number
}

/** How long an election waits for voters without the marker. Peers redial once a second, and two may have no link. */
const WAIT_MS = 5000

export class Bootstrap {
  readonly #epochs: BootstrapDisk
  /** Set once: a voter that has timed out, or has seen every marker, does not wait again. */
  #waitsUntil: number | undefined

  constructor(epochs: BootstrapDisk) {
    this.#epochs = epochs
  }

  /**
   * True while the voters persist the marker. The election is not decided meanwhile: if the new leader failed at once,
   * a voter without the marker could not help to elect the next one.
   *
   * A voter with the marker and an empty log may count, because its disk holds all it has promised or acknowledged.
   * Only an earlier, lost disk of the same voter could break safety. Every notification used here came over a link
   * that was opened after that loss, so:
   * - No committed write depends on the lost disk. Another voter would hold the write and report a non-empty log.
   * - No later commit counts the lost disk. Every possible leader has seen the new link, and dropped the old promises
   *   and acknowledgements with the old link.
   * - A leader may have been established with the lost disk and have written nothing. Another voter has its epoch.
   *   This voter accepts the highest epoch it hears of, so every write it helps to commit has a later epoch and beats
   *   that empty log in elections.
   * - The lost disk may have led an epoch that only one other voter has promised. This voter accepts that epoch too,
   *   so it cannot help to establish a second leader in it (Z1).
   *
   * An ensemble that starts from an origin's data writes no markers: their holders could elect a leader without it.
   *
   * @param states `fresh` lists only voters whose release can write the marker.
   */
  lasts(states: Pick<VoterStates, 'firstStart' | 'fresh'>, { epoch, promised }: Highest, now: number): boolean {
    const { firstStart, fresh } = states
    const { current, mayBootstrap } = this.#epochs
    if (current > 0 || firstStart.origins.length > 0) return false
    if (mayBootstrap && isFirstStart(firstStart)) this.#epochs.saveBootstrapMarker(promised)
    // Without the marker, follow only an established leader. Until there is one, the missing voters may still connect.
    if (this.#epochs.mayBootstrap) return epoch === 0
    // An unreachable voter may lack the marker.
    const isComplete = fresh.length + firstStart.unheard.length === 0
    if (isComplete) this.#waitsUntil = now
    if (isComplete || epoch > 0) return this.#epochs.fresh
    this.#waitsUntil ??= now + WAIT_MS
    return now < this.#waitsUntil || this.#epochs.fresh
  }
}
