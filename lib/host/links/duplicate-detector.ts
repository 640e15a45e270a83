/**
 * Notices two processes that run as one peer from the same data, such as a clone of a volume or of a machine. Nothing
 * on the disk tells them apart. Each takes the link from the other and loses it again. A single process does that less
 * often.
 *
 * Each neighbour has its own alarm.
 */
const TIMES = 5
const WITHIN_MS = 10_000

export const TWINS =
  `DUPLICATE_PEER: its live link was replaced ${TIMES} times within ${WITHIN_MS / 1000} s. Two processes seem to run from ` +
  'the same data, such as a volume and its clone: stop one of them'

export class TwinAlarm {
  #replaced: readonly number[] = []

  /** A new connection has replaced a live link. True when that is too often, once for as long as it goes on. */
  replaced(now: number): boolean {
    // One more than the limit is kept, so that only the fifth gives the alarm.
    this.#replaced = [...this.#replaced.filter(at => now - at < WITHIN_MS), now].slice(-TIMES - 1)
    return this.#replaced.length === TIMES
  }
}
