/**
 * Steps the core through the inputs that wait, and performs the effects of each step before the next.
 *
 * - The clock is read at the beginning and after every STEPS_PER_CLOCK steps.
 * - It gives up after TURN_MS_MAX, so that I/O and timers go on.
 */
import type { Now } from '../core/input.js'
import type { Clock } from '../platform/clock.js'
import type { Inbox } from './inbox.js'
import type { PeerParts } from './peer-parts.js'
import { perform } from './perform.js'
import type { SteppedCore } from './stepped-core.js'

export interface StepperPorts {
  readonly core: SteppedCore
  readonly inbox: Inbox
  readonly parts: PeerParts
  readonly clock: Pick<Clock, 'now' | 'wall'>
  /** The process has stood still, which the status shows. */
  readonly stalled: () => void
}

const STEPS_PER_CLOCK = 64
const TURN_MS_MAX = 10

export class Stepper {
  readonly #ports: StepperPorts
  #stopped = false

  constructor(ports: StepperPorts) {
    this.#ports = ports
  }

  /** No further effect is performed, also of the present step. */
  stop(): void {
    this.#stopped = true
  }

  /** Returns true if the time is up and inputs still wait. */
  stepAll(): boolean {
    const { core, inbox, parts } = this.#ports
    let now = this.#now()
    const deadline = now.monotonic + TURN_MS_MAX
    let steps = 0
    for (let input = inbox.take(); input !== undefined; input = inbox.take()) {
      parts.meters?.requests.stepping(input)
      for (const effect of core.step(input, now)) {
        perform(effect, parts.ports)
        if (this.#stopped) return false
      }
      if (++steps % STEPS_PER_CLOCK !== 0) continue
      now = this.#now()
      if (now.monotonic >= deadline && inbox.length > 0) return true
    }
    return false
  }

  /** If this process stood still until now, the core hears of that before anything else (C20). */
  #now(): Now {
    const { clock, inbox, parts } = this.#ports
    const monotonic = clock.now()
    const stall = parts.stalls.take(monotonic)
    parts.meters?.timeIs(monotonic, stall !== undefined)
    if (stall !== undefined) {
      inbox.putFirst(stall)
      this.#ports.stalled()
    }
    return { monotonic, wall: clock.wall() }
  }
}
