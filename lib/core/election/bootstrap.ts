/**
 * The first start of an ensemble, saved on the disk of each voter (Z29).
 *
 * A voter becomes a founder when it hears every other voter say, at one moment, that it has no history. Always holds:
 * - A founder counts in every quorum for as long as its disk lives, also before it has a leader's history.
 * - A wiped disk has lost the mark. It cannot get a new one once another voter has an entry or a leader.
 */
import { isFirstStart } from './first-start.js'
import type { VoterStandings } from './heard-notifications.js'

/** What zab/epochs.ts knows of this voter's disk. */
export interface FoundingDisk {
  readonly current: number
  /** Without a history and without the mark. */
  readonly fresh: boolean
  /** Fresh, and the mark is not being saved. */
  readonly mayFound: boolean
  found(epoch: number): void
}

/** The highest epochs of the other members: in their votes, and in their votes or promises. */
interface Highest {
  readonly epoch: number
  readonly promised: number
}

/**
 * How long an election waits for voters without the mark. They are dialled once a second; two of them may have no link.
 */
const WAIT_MS = 5000

export class Founding {
  readonly #epochs: FoundingDisk
  /** Set once: a voter that has waited, or has seen every mark, does not wait again. */
  #waitsUntil: number | undefined

  constructor(epochs: FoundingDisk) {
    this.#epochs = epochs
  }

  /**
   * True while the voters save the first start. No election is decided meanwhile, or a voter without the mark would
   * count for nothing if the new leader left at once.
   *
   * Why a founder with an empty log may count: its disk holds all that it ever promised or acknowledged. Only an
   * earlier disk of the same voter, lost since, could matter. Each word judged here came over a link that is newer than
   * that loss.
   * - No committed write needs the lost disk. Another voter would hold the write, and would say that it is not empty.
   * - No later commit counts the lost disk. Each possible leader knows the new link, and dropped the old promises and
   *   acknowledgements with the old link.
   * - A leader may have been established with the lost disk and have written nothing. Another voter has its epoch. The
   *   founder accepts the highest epoch that it hears of, so every write it helps to commit belongs to a later epoch
   *   and wins elections against that empty log.
   * - The lost disk may have led an epoch that only one other voter has promised. The founder accepts that epoch too,
   *   so it helps no second leader to it (Z1).
   *
   * An ensemble that begins with the data of an origin has no founders. They could elect a leader without those data.
   *
   * @param standings `fresh` has only voters that can save the mark.
   */
  lasts(standings: Pick<VoterStandings, 'firstStart' | 'fresh'>, { epoch, promised }: Highest, now: number): boolean {
    const { firstStart, fresh } = standings
    const { current, mayFound } = this.#epochs
    if (current > 0 || firstStart.origins.length > 0) return false
    if (mayFound && isFirstStart(firstStart)) this.#epochs.found(promised)
    // Without the mark, follow only an established leader: until there is one, the missing voters may still be heard.
    if (this.#epochs.mayFound) return epoch === 0
    // A voter that is not heard at this moment may lack the mark.
    const isComplete = fresh.length + firstStart.unheard.length === 0
    if (isComplete) this.#waitsUntil = now
    if (isComplete || epoch > 0) return this.#epochs.fresh
    this.#waitsUntil ??= now + WAIT_MS
    return now < this.#waitsUntil || this.#epochs.fresh
  }
}
