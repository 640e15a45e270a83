/**
 * What this peer knows of its own state: its digest at certain zxids (marks), and whether it differs from the others.
 * Always holds:
 * - There is a mark after every 128th zxid and after the first of an epoch. All peers mark the same places.
 * - Marks ascend by zxid. At most MARKS_MAX are kept.
 * - A snapshot that replaces the state also clears its marks and `diverged`.
 */
import type { StateDigest, StateMark } from '../../model/tree/digest.js'
import { sameZxid, type Zxid } from '../../model/zxid.js'

/** A learner that is further behind than the oldest mark is not compared. */
const MARKS_MAX = 256

export class StateMarks {
  readonly #every: number
  #marks: StateMark[] = []
  #diverged = false

  /**
   * @param every a mark is made when the counter of a zxid is a multiple of this.
   */
  constructor(every: number) {
    this.#every = every
  }

  /** The txn `zxid` has been applied. `digest` is called only if there is a mark at this zxid. */
  applied(zxid: Zxid, digest: () => StateDigest): void {
    if (zxid.counter !== 1 && zxid.counter % this.#every !== 0) return
    this.#marks.push({ zxid, digest: digest() })
    if (this.#marks.length > MARKS_MAX) this.#marks = this.#marks.slice(MARKS_MAX / 2)
  }

  get newest(): StateMark | undefined {
    return this.#marks.at(-1)
  }

  /** In ascending order. */
  get all(): readonly StateMark[] {
    return this.#marks
  }

  at(zxid: Zxid): StateDigest | undefined {
    for (let index = this.#marks.length - 1; index >= 0; index--)
      if (sameZxid(this.#marks[index]!.zxid, zxid)) return this.#marks[index]!.digest
    return undefined
  }

  /**
   * This state differs from the ensemble's. It serves no clients until a snapshot replaces it. The log is sound and
   * still counts.
   */
  get diverged(): boolean {
    return this.#diverged
  }

  setAside(): void {
    this.#diverged = true
  }

  /** A snapshot is the state now. */
  replaced(): void {
    this.#marks = []
    this.#diverged = false
  }
}
