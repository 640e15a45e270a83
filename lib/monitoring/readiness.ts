/** The verdict of `/readyz`. It remembers what it has answered, so each process needs one of its own. */
import { blockingCause, type Health, isOfEnsemble, withCause } from '../model/health-causes.ts'
import { aFunction, trueOrFalse } from '../platform/option-checks.ts'

/** When `/readyz` answers 200. */
export interface ReadinessOptions {
  /** The application's own condition for /readyz, such as a warm cache. @default always true */
  readonly ready?: (() => boolean) | undefined
  /**
   * After a start, /readyz also waits until the quorum would survive the stop of the next member. It waits only once,
   * and at most `syncLimitTicks` ticks. A standby waits `replaceAfterMs` and `promoteAfterMs` longer for a vote.
   * @default the value of `stayReadyWithoutQuorum`
   */
  readonly readyWhenSafeToStop?: boolean | undefined
  /**
   * Once /readyz has answered 200, it stays so during an election, without a quorum, and while the peer is cut off.
   * It still fails when the process stops, the peer fails or its copy is wrong, or `ready` is false.
   * Use it if the service has work that needs no quorum, such as requests that only read settings.
   * @example healthHandler(zk, { stayReadyWithoutQuorum: true })
   * @default false
   */
  readonly stayReadyWithoutQuorum?: boolean | undefined
}

export const readinessChecks = {
  ready: aFunction(),
  readyWhenSafeToStop: trueOrFalse,
  stayReadyWithoutQuorum: trueOrFalse,
}

const APPLICATION_STEP = 'Wait until the option ready of healthHandler returns true'

export class Readiness {
  #hasSettled = false
  #hasBeenReady = false

  /** The same causes, with the verdict in `ok`. A cause of the probe's own comes first. */
  of(health: Health, options: ReadinessOptions): Health {
    const { ready, stayReadyWithoutQuorum = false, readyWhenSafeToStop = stayReadyWithoutQuorum } = options
    // A partitioned leader has no quorum, although it steps down only after syncLimitTicks.
    const blocking = health.causes.filter(
      ({ blocking, code }) => blocking || code === 'cut-off' || code === 'not-loaded',
    )
    if (health.ok && blocking.length === 0) this.#hasSettled ||= health.settling === undefined
    else {
      const isSound = blocking.length > 0 && blocking.every(isOfEnsemble)
      if (!(stayReadyWithoutQuorum && this.#hasBeenReady && isSound)) return { ...health, ok: false }
    }
    if (readyWhenSafeToStop && !this.#hasSettled)
      return withCause(health, blockingCause('settling', `not ready: ${health.settling}`))
    if (ready !== undefined && ready() !== true)
      return withCause(health, blockingCause('not-running', 'the application is not ready', APPLICATION_STEP))
    this.#hasBeenReady = true
    return { ...health, ok: true }
  }
}
