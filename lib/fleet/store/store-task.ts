/** A job of a running member that uses the store. It runs one round at a time, and again after any failure. */
import { hasCode } from '../../model/errors.ts'
import { type HealthCause, warningCause } from '../../model/health-causes.ts'
import { InvariantViolation } from '../../model/invariant.ts'
import { STORE_RETRY_MS } from '../../model/timing.ts'
import { backOff, jitter, waitFor } from '../../platform/waits.ts'
import type { MemberContext } from '../join/context.ts'
import { causeOfFailure, type FleetStore } from './fleet-store.ts'

export interface StoreContext extends MemberContext {
  readonly store: FleetStore
}

const RETRY_MS_MAX = 1000
/** Each attempt uploads as much as the store allows. */
const TOO_LARGE_RETRY_MS = 600_000
const SLOW_MS = 2000

export abstract class StoreTask {
  protected readonly context: StoreContext
  #failure: HealthCause | undefined
  /** What has decided the calls of the last round. */
  #work: string | undefined
  #isDue = false
  #resume: (() => void) | undefined

  constructor(context: StoreContext) {
    this.context = context
  }

  /** Resolves when the signal has aborted and the last round has ended. */
  async repeat(signal: AbortSignal): Promise<void> {
    const { host, options } = this.context
    let trigger = this.trigger
    const unlisten = host.onChange(() => {
      const before = trigger
      trigger = this.trigger
      if (trigger !== before) this.wake()
    })
    for (let failures = 0; !signal.aborted;) {
      this.#isDue = false
      const work = `${trigger} ${host.core.status.serving}`
      let ms: number
      try {
        ms = await this.run(signal)
        failures = 0
        this.#report(undefined, work)
      } catch (error) {
        if (error instanceof InvariantViolation) host.fail('INTERNAL', error.message)
        else if (!signal.aborted) this.#report({ ...causeOfFailure(error), blocking: false }, work)
        ms = backOff(failures++, STORE_RETRY_MS, this.retryMsMax)
        if (hasCode(error, 'DATA_TOO_LARGE')) ms = TOO_LARGE_RETRY_MS
      }
      if (this.#isDue && failures === 0) continue
      // Members that have met in a compare-and-set must not meet again.
      const spread = ms === STORE_RETRY_MS ? jitter(ms, options.random) : 0
      const limits = { ms: Number.isFinite(ms) ? Math.ceil(ms + spread) : undefined, signal }
      await waitFor<void>(options.clock, limits, ignore, resolve => {
        this.#resume = resolve
      })
    }
    unlisten()
  }

  /** Why the last round has failed, or that the store does not answer. */
  get failure(): HealthCause | undefined {
    const isSlow = this.context.store.waitedMs >= SLOW_MS
    return this.#failure ?? (isSlow ? warningCause('store-unavailable', 'the store is slow to answer') : undefined)
  }

  /** Whether the last round has failed. A store that is only slow does not count. */
  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** Begins a round at once, or after the one that runs. */
  wake(): void {
    this.#isDue = true
    this.#resume?.()
  }

  /** A round is due whenever this differs after a change of the peer's status. */
  protected abstract get trigger(): string

  /** Resolves with the ms until the next round, which may be infinite. */
  protected abstract run(signal: AbortSignal): Promise<number>

  /** The longest back-off after a round that has failed. */
  protected get retryMsMax(): number {
    return RETRY_MS_MAX
  }

  protected warn({ code, message, next }: HealthCause): void {
    this.context.host.logger.warn(message, { health: code, next })
    this.context.host.publish()
  }

  #report(failure: HealthCause | undefined, work: string): void {
    const [before, isSameWork] = [this.#failure, work === this.#work]
    this.#failure = failure
    this.#work = work
    if (failure?.code === before?.code) return
    if (failure !== undefined) return this.warn(failure)
    // A round may end without the call that has failed, as when this peer has lost its role.
    if (isSameWork && !this.context.store.isFailing) this.context.host.logger.info('the store works again')
    this.context.host.publish()
  }
}

function ignore(): void {}
