/**
 * The stop of one client: `zk.signal`, and the wait for the recipes that have that signal (K31).
 * - It listens for no signal of the process, never ends the process, and waits on the client's clock.
 * - If nothing has read the signal, `close()` waits for nothing, and so begins synchronously.
 * - `start()` has further steps, so its client follows the stop of that instance.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { currentContext } from '../../platform/async-context.ts'
import { withoutStack } from '../../platform/caller.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { LogFields } from '../../platform/logger.ts'
import { RunningCalls } from '../../platform/stopping/running-calls.ts'
import type { StopParts } from '../../platform/stopping/stop-parts.ts'

/** A registered symbol for the method of a peer that calls `begin` for each of its clients. */
export const BEGIN_STOP = Symbol.for('vivarium.beginStop')

interface Session {
  readonly channel: { readonly clock: ClientClock }
  readonly parts: StopParts
  readonly end: ZooKeeperError | undefined
  onClosed(listener: () => void): void
}

interface Stop {
  readonly signal: AbortSignal
  readonly calls: RunningCalls
  /** Begins the limits of `calls`, and aborts `signal`. It is called only while `signal` has not aborted. */
  begin(reason: ZooKeeperError): void
}

export class ClientStop {
  readonly #session: Session
  readonly #clock: ClientClock
  readonly #calls = new RunningCalls()
  /** The listeners of the signal do not run in the context of the caller of `close()`. */
  readonly #inContext = currentContext()
  #own: AbortController | undefined
  #followed: Stop | undefined
  #hasBegun = false
  /** The clients of a failed peer also end with CLOSED, but before any stop. */
  #hasBegunWhileOpen = false

  constructor(session: Session, warn: (message: string, fields: LogFields) => void) {
    this.#session = session
    this.#clock = session.channel.clock
    // A peer that is removed from its ensemble closes its sessions without a call of `finishWork`.
    session.parts.add({
      beforeClose: () => {
        this.#abort()
        this.calls.close(warn)
      },
    })
    session.onClosed(() => this.#calls.abandonOverdue())
  }

  get signal(): AbortSignal {
    if (this.#followed !== undefined) return this.#followed.signal
    this.#own ??= new AbortController()
    if (this.#hasBegun) this.#abort()
    return this.#own.signal
  }

  /** The functions of the application that recipes are running. */
  get calls(): RunningCalls {
    return this.#followed?.calls ?? this.#calls
  }

  /** Whether a graceful stop has ended the session. False if it had expired before, or if the peer has failed. */
  get hasClosedGracefully(): boolean {
    const reason: unknown = this.#followed?.signal.reason
    const hasFailed = reason !== undefined && !hasCode(reason, 'ABORTED')
    return this.#hasBegunWhileOpen && !hasFailed && hasCode(this.#session.end, 'CLOSED')
  }

  /** Call it before the application gets the client. */
  follow(stop: Stop): void {
    this.#followed ??= stop
  }

  /** Begins the limits of the recipes, and aborts `signal`. A client that follows another stop is left to that. */
  begin(): void {
    if (this.#own !== undefined && !this.#hasBegun) this.#calls.begin(this.#clock)
    this.#abort()
  }

  /**
   * Aborts `signal`. Call it synchronously in `close()`. Returns undefined if the client may close at once, and
   * otherwise a promise that resolves when it may.
   */
  finishWork(): Promise<void> | undefined {
    const { calls } = this
    calls.releaseCallers()
    if (this.#followed?.signal.aborted === false) this.#followed.begin(closedReason())
    this.begin()
    return calls.isAwaited ? calls.ended().finally(this.#clock.waiting?.()) : undefined
  }

  #abort(): void {
    this.#hasBegun = true
    this.#hasBegunWhileOpen ||= this.#session.end === undefined
    const own = this.#own
    if (own?.signal.aborted === false) this.#inContext(() => own.abort(closedReason()))
  }
}

function closedReason(): ZooKeeperError {
  return withoutStack(() => new ZooKeeperError('ABORTED', 'the client is closed'))
}
