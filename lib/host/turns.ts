/** Decides when the turns of a peer run: in a microtask, but at least every TURNS_PER_LOOP-th after I/O and timers. */
import type { Clock } from '../platform/clock.js'

const TURNS_PER_LOOP = 64
/** A look-up outside of a turn takes this part of one. */
const LOOK_UP = 1 / 16

export class Turns {
  readonly #clock: Pick<Clock, 'afterLoop'>
  readonly #turn: () => void
  #scheduled = false
  #running = false
  #thisLoop = 0

  constructor(clock: Pick<Clock, 'afterLoop'>, turn: () => void) {
    this.#clock = clock
    this.#turn = turn
  }

  schedule(): void {
    if (this.#scheduled) return
    this.#scheduled = true
    if (this.#thisLoop++ < TURNS_PER_LOOP) queueMicrotask(this.#run)
    else this.#clock.afterLoop(this.#runAfterLoop)
  }

  /** The present turn is long: the rest comes after I/O and timers. */
  continueAfterLoop(): void {
    this.#scheduled = true
    this.#clock.afterLoop(this.#runAfterLoop)
  }

  /** False inside a turn, and when I/O and timers must go first. */
  mayLookUp(): boolean {
    if (this.#running || this.#thisLoop >= TURNS_PER_LOOP) return false
    this.#thisLoop += LOOK_UP
    return true
  }

  readonly #runAfterLoop = (): void => {
    this.#thisLoop = 0
    this.#run()
  }

  readonly #run = (): void => {
    this.#scheduled = false
    this.#running = true
    try {
      this.#turn()
    } finally {
      this.#running = false
    }
  }
}
