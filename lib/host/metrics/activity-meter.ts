/**
 * The writes of the last five minutes and their latency, for the admin page. A page that opens after an incident
 * still shows it. The meter sets no timer: a step ends with the first batch after it, or when the meter is read.
 */
import { ACTIVITY_STEP_MS, type Activity } from '../../model/messages/inspection.ts'

const STEPS_MAX = 300_000 / ACTIVITY_STEP_MS

/** The counts of one step. The other meters add to them. */
export type ActivityStep = Record<keyof Activity, number>

const noActivity = (): ActivityStep => ({ logged: 0, answered: 0, sumMs: 0, maxMs: 0 })

export class ActivityMeter {
  readonly current = noActivity()
  readonly #steps: ActivityStep[] = []
  #endsAt: number | undefined

  timeIs(now: number): void {
    this.#endsAt ??= now + ACTIVITY_STEP_MS
    if (now < this.#endsAt) return
    const idleSteps = Math.floor((now - this.#endsAt) / ACTIVITY_STEP_MS)
    this.#steps.push({ ...this.current }, ...Array.from({ length: Math.min(idleSteps, STEPS_MAX) }, noActivity))
    this.#steps.splice(0, this.#steps.length - STEPS_MAX)
    this.#endsAt += (idleSteps + 1) * ACTIVITY_STEP_MS
    Object.assign(this.current, noActivity())
  }

  read(now: number): Activity {
    this.timeIs(now)
    const column = (name: keyof Activity) => this.#steps.map(step => Math.round(step[name] * 100) / 100)
    return { logged: column('logged'), answered: column('answered'), sumMs: column('sumMs'), maxMs: column('maxMs') }
  }
}
