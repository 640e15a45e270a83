/**
 * Remembers short events for a while, so that a health check or a scrape that comes later still sees them: a step of
 * the wall clock, refused clients, and damaged data.
 *
 * - It has no timer. It compares the two clocks when it is asked.
 * - It keeps one record of each kind, however many events there are.
 */
import { type HealthCause, remark } from '../../model/health-causes.js'
import type { Clock } from '../../platform/clock.js'

/** How long a step of the clock and refused clients stay causes. */
const SHOWN_MS = 60_000
/** Damage does not heal, and is found only once. */
const DAMAGE_SHOWN_MS = 3_600_000
/** A leap second is no step. */
const STEP_MS_MIN = 2000
/** A time service slews the clock by at most a twelfth (chrony). Looks may be far apart, so that is no step either. */
const SLEW_MAX = 0.1

interface Noted {
  readonly until: number
  readonly cause: HealthCause
}

export class Symptoms {
  readonly #clock: Pick<Clock, 'now' | 'wall'>
  readonly #noted = new Map<HealthCause['code'], Noted>()
  #look: { readonly at: number; readonly wallLead: number }

  constructor(clock: Pick<Clock, 'now' | 'wall'>) {
    this.#clock = clock
    const at = clock.now()
    this.#look = { at, wallLead: clock.wall() - at }
  }

  /** @param limit the option of the client port that a connection would pass */
  clientRefused(limit: string, address: string): void {
    const message = `too many clients: the client port has refused a connection from ${address} (${limit})`
    this.#note(remark('too-many-clients', message), SHOWN_MS)
  }

  /** A repair takes a moment, but the disk needs a look. */
  dataDamaged(reason: string): void {
    this.#note(
      remark('disk-damaged', `the data were damaged at the start, and are repaired: ${reason}`),
      DAMAGE_SHOWN_MS,
    )
  }

  historyLost(reason: string): void {
    this.#note(remark('disk-damaged', `history before the checkpoint was damaged: ${reason}`), DAMAGE_SHOWN_MS)
  }

  get causes(): HealthCause[] {
    this.#compareClocks()
    const now = this.#clock.now()
    return [...this.#noted.values()].filter(({ until }) => now < until).map(({ cause }) => cause)
  }

  #compareClocks(): void {
    const [at, wall, after] = [this.#clock.now(), this.#clock.wall(), this.#clock.now()]
    // The process stood still between the readings.
    if (after - at > STEP_MS_MIN / 4) return
    const before = this.#look
    this.#look = { at, wallLead: wall - at }
    const stepMs = this.#look.wallLead - before.wallLead
    if (Math.abs(stepMs) < STEP_MS_MIN + (at - before.at) * SLEW_MAX) return
    const step = `${stepMs > 0 ? 'forward' : 'back'} by ${Math.round(Math.abs(stepMs) / 1000)} s`
    const message = `the clock of this machine was set ${step}. Sessions, locks and elections do not depend on it`
    this.#note(remark('clock-set', message), SHOWN_MS)
  }

  #note(cause: HealthCause, shownMs: number): void {
    this.#noted.set(cause.code, { until: this.#clock.now() + shownMs, cause })
  }
}
