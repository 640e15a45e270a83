/**
 * Remembers brief events, so that a later health check or scrape still sees them: a step of the wall clock, refused
 * clients, another ensemble, and damaged data.
 *
 * - It has no timer. It compares the wall clock with the monotonic clock when `causes` is read.
 * - It keeps only the latest event of each kind.
 */
import { type HealthCause, warningCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Clock } from '../../platform/clock.ts'

/** How long a clock step, a refused client or another ensemble is reported. */
const SHOWN_MS = 60_000
/** Damage is detected only once, and the disk stays suspect. */
const DAMAGE_SHOWN_MS = 3_600_000
/** A leap second does not count as a step. */
const STEP_MS_MIN = 2000
/** NTP slews the clock by at most 1/12 (chrony). Checks may be far apart, so that much drift is tolerated too. */
const SLEW_MAX = 0.1

interface Recorded {
  readonly until: number
  readonly cause: HealthCause
}

export class RecentEvents {
  readonly #clock: Pick<Clock, 'now' | 'wall'>
  readonly #recorded = new Map<HealthCause['code'], Recorded>()
  #lastCheck: { readonly at: number; readonly wallLead: number }

  constructor(clock: Pick<Clock, 'now' | 'wall'>) {
    this.#clock = clock
    const at = clock.now()
    this.#lastCheck = { at, wallLead: clock.wall() - at }
  }

  /** @param limit the option of the client port that the connection would have exceeded */
  clientRefused(limit: string, address: string): void {
    const message = `too many clients: the client port has refused a connection from ${address} (${limit})`
    this.#record(warningCause('too-many-clients', message), SHOWN_MS)
  }

  otherEnsemble(address: string): void {
    const message = `another ensemble of this name serves at ${address}, so a lock can have a holder in each`
    this.#record(warningCause('two-ensembles', message), SHOWN_MS)
  }

  /** The repair is quick, but the operator should still check the disk. */
  dataDamaged(reason: string): void {
    this.#record(
      warningCause('disk-damaged', `the data was damaged at startup, and has been repaired: ${reason}`),
      DAMAGE_SHOWN_MS,
    )
  }

  /** It is reported until `checkpointRepaired`. */
  checkpointDamaged(message: string, next: string): void {
    this.#record({ ...warningCause('disk-damaged', message), next }, Number.POSITIVE_INFINITY)
  }

  checkpointRepaired(): void {
    this.#record(warningCause('disk-damaged', 'the checkpoint was damaged, and has been repaired'), DAMAGE_SHOWN_MS)
  }

  snapshotRefused(leader: PeerId | undefined): HealthCause {
    const message = `peer ${leader} has sent a damaged snapshot; this peer has refused it, and keeps its own data`
    const next = `Keep peer ${leader} running, and follow "A damaged checkpoint" in CHANGELOG.md`
    const cause = { ...warningCause('voter-damaged', message), next }
    this.#record(cause, SHOWN_MS)
    return cause
  }

  historyLost(reason: string): void {
    if (this.#recorded.get('disk-damaged')?.until === Number.POSITIVE_INFINITY) return
    this.#record(warningCause('disk-damaged', `the log before the checkpoint was damaged: ${reason}`), DAMAGE_SHOWN_MS)
  }

  get causes(): HealthCause[] {
    this.#compareClocks()
    const now = this.#clock.now()
    return [...this.#recorded.values()].filter(({ until }) => now < until).map(({ cause }) => cause)
  }

  #compareClocks(): void {
    const [at, wall, after] = [this.#clock.now(), this.#clock.wall(), this.#clock.now()]
    // The process stalled between the readings.
    if (after - at > STEP_MS_MIN / 4) return
    const before = this.#lastCheck
    this.#lastCheck = { at, wallLead: wall - at }
    const stepMs = this.#lastCheck.wallLead - before.wallLead
    if (Math.abs(stepMs) < STEP_MS_MIN + (at - before.at) * SLEW_MAX) return
    const step = `${stepMs > 0 ? 'forward' : 'back'} by ${Math.round(Math.abs(stepMs) / 1000)} s`
    const message = `the clock of this machine was set ${step}. Sessions, locks and elections do not depend on it`
    this.#record(warningCause('clock-set', message), SHOWN_MS)
  }

  #record(cause: HealthCause, shownMs: number): void {
    this.#recorded.set(cause.code, { until: this.#clock.now() + shownMs, cause })
  }
}
