/**
 * Limits the time for which a bus handles frames in one turn of the event loop. A socket may deliver 2 MiB at once,
 * and the session needs its timers and answers meanwhile. Past the limit, a link is paused until a later turn.
 */
import type { ClientClock } from '../../platform/clock.ts'
import type { Link } from './link.ts'

const SLICE_MS = 2
/** The clock is read after this many frames or KiB, so a single small message pays nothing. */
const WORK_PER_READING = 16

type Handle = (link: Link, bytes: Uint8Array) => void

export class TimeSlices {
  readonly #clock: ClientClock
  readonly #afterLoop: (callback: () => void) => void
  readonly #handle: Handle
  /** The next frame of each paused link, in the order of arrival. */
  readonly #held: (readonly [Link, Uint8Array])[] = []
  #work = 0
  #began: number | undefined

  constructor(clock: ClientClock, afterLoop: (callback: () => void) => void, handle: Handle) {
    this.#clock = clock
    this.#afterLoop = afterLoop
    this.#handle = handle
  }

  /** Handles a frame, now or in a later turn. */
  take(link: Link, bytes: Uint8Array): void {
    if (this.admits(bytes)) return this.#handle(link, bytes)
    link.pause()
    this.#held.push([link, new Uint8Array(bytes)])
  }

  /** Whether this turn has time for the frame. If so, the caller must handle it. */
  admits(bytes: Uint8Array): boolean {
    this.#work += 1 + (bytes.length >> 10)
    if (this.#work < WORK_PER_READING) return true
    const now = this.#clock.now()
    if (this.#began === undefined) this.#afterLoop(this.#end)
    this.#began ??= now
    if (now - this.#began >= SLICE_MS) return false
    this.#work = 0
    return true
  }

  readonly #end = (): void => {
    this.#began = undefined
    if (this.#held.length > 0) this.#afterLoop(this.#release)
  }

  readonly #release = (): void => {
    while (this.#held.length > 0 && this.admits(this.#held[0]![1])) {
      const [link, bytes] = this.#held.shift()!
      this.#handle(link, bytes)
      link.resume()
    }
  }
}
