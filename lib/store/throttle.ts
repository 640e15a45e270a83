/**
 * Slows an adapter down when its server asks for it.
 * - After `Retry-After`, the adapter sends no request until that time, also in later calls.
 * - A request that the server was too busy for is repeated after a back-off, at least once.
 * - A read is also repeated after a server error. A write is not, because it may have taken effect.
 */
import { reasonIn } from '../model/errors.ts'
import type { Random } from '../model/random.ts'
import type { Clock } from '../platform/clock.ts'
import { backOff, jitter, pause } from '../platform/waits.ts'

/** Two back-offs outlast a limit of one write a second. */
const BACK_OFF_MS = 350
const BACK_OFF_MS_MAX = 1000
/** Shorter than the timeout of a call, so that its error has the server's answer. */
const WAIT_MS_MAX = 4000
/** One wrong header must not keep a fleet from its store for hours. */
const RETRY_AFTER_MS_MAX = 60_000
const SERVER_ERRORS = [500, 502, 503, 504]
const READ_REPEATS = 3
const READ_BACK_OFF_MS = 50

type Headers = { readonly 'retry-after'?: string | undefined; readonly date?: string | undefined }

/** An HTTP answer that is no success. */
export class HttpError extends Error {
  readonly status: number
  readonly headers: Headers
  readonly isOfRead: boolean

  constructor(message: string, status: number, headers: Headers, options?: ErrorOptions & { isOfRead?: boolean }) {
    super(message, options)
    this.status = status
    this.headers = headers
    this.isOfRead = options?.isOfRead ?? false
  }
}

export class Throttle {
  /** A read has met a server error, which a repeat may have hidden from its caller. */
  wasUnavailable = false
  readonly #clock: Pick<Clock, 'now' | 'wall' | 'schedule'>
  readonly #random: Pick<Random, 'uint32'>
  readonly #repeated: readonly number[]
  #hold: { readonly until: number; readonly cause: HttpError } | undefined

  /** @param repeated the statuses after which a request is sent again */
  constructor(
    clock: Pick<Clock, 'now' | 'wall' | 'schedule'>,
    random: Pick<Random, 'uint32'>,
    repeated: readonly number[],
  ) {
    this.#clock = clock
    this.#random = random
    this.#repeated = repeated
  }

  /** @param request rejects with an `HttpError` if the server has answered */
  async send<T>(
    request: (isRetry: boolean) => Promise<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    const clock = this.#clock
    const deadline = clock.now() + WAIT_MS_MAX
    if (this.#heldMs > WAIT_MS_MAX) {
      const { cause } = this.#hold!
      throw new Error(`${reasonIn(cause)}. Its Retry-After has not passed yet`, { cause })
    }
    for (let attempt = 0; ; attempt++) {
      while (this.#heldMs > 0 && !signal.aborted) await pause(clock, Math.ceil(this.#heldMs), signal)
      signal.throwIfAborted()
      try {
        return await request(attempt > 0)
      } catch (error) {
        if (!(error instanceof HttpError)) throw error
        const askedMs = Math.min(retryAfterMs(error.headers, clock.wall()), RETRY_AFTER_MS_MAX)
        if (askedMs > this.#heldMs) this.#hold = { until: clock.now() + askedMs, cause: error }
        const isBusy = this.#repeated.includes(error.status)
        const isFailedRead = error.isOfRead && SERVER_ERRORS.includes(error.status)
        this.wasUnavailable ||= isFailedRead
        const repeats = isBusy || (isFailedRead && attempt < READ_REPEATS)
        const backOffMs = backOff(attempt, isBusy ? BACK_OFF_MS : READ_BACK_OFF_MS, BACK_OFF_MS_MAX)
        const ms = Math.ceil(Math.max(this.#heldMs, backOffMs) + jitter(backOffMs / 4, this.#random))
        if (!repeats || (attempt > 0 && clock.now() + ms > deadline)) throw error
        await pause(clock, ms, signal)
      }
    }
  }

  get #heldMs(): number {
    return this.#hold === undefined ? 0 : Math.max(0, this.#hold.until - this.#clock.now())
  }
}

/** A date counts from the answer's own `Date`, because the server's clock may differ. A malformed value gives 0. */
function retryAfterMs({ 'retry-after': value = '', date = '' }: Headers, wall: number): number {
  if (Number.isFinite(Number(value))) return Number(value) * 1000
  return timeOf(value) - (timeOf(date) || wall) || 0
}

/** One of HTTP's three forms of a date names no zone. */
function timeOf(date: string): number {
  return Date.parse(date.endsWith('GMT') ? date : `${date} GMT`)
}
