/** Gives each call of a store a timeout and a stable error code, whatever the adapter does. */
import { type Outcome, reasonIn, ZooKeeperError } from '../model/errors.ts'
import type { Clock } from '../platform/clock.ts'
import { waitFor, within } from '../platform/waits.ts'

const STORE_TIMEOUT_MS = 5_000

export interface CallLimits {
  readonly clock: Pick<Clock, 'schedule'>
  readonly signal: AbortSignal
  /** @default 5000 */
  readonly timeoutMs?: number | undefined
}

/**
 * Rejects with STORE_FAILED or ABORTED, also if the adapter ignores its signal.
 * @param what such as `read "record"`
 * @param outcome of its errors. A write or delete may still take effect.
 */
export function callStore<T>(
  what: string,
  { clock, signal, timeoutMs = STORE_TIMEOUT_MS }: CallLimits,
  call: (signal: AbortSignal) => Promise<T>,
  outcome: Outcome = 'not-applied',
): Promise<T> {
  const failed = (why: string, cause?: unknown) =>
    new ZooKeeperError('STORE_FAILED', `the store cannot ${what}: ${why}`, { cause, outcome })
  const atLimit = (): never => {
    if (!signal.aborted) throw failed(`no answer within ${timeoutMs} ms`)
    throw new ZooKeeperError('ABORTED', `${what}: aborted by its signal`, { cause: signal.reason, outcome })
  }
  return within(clock, timeoutMs, signal, inner =>
    waitFor<T>(clock, { signal: inner }, atLimit, (resolve, reject) => {
      const attempt = async () => call(inner)
      if (!inner.aborted) attempt().then(resolve, cause => reject(failed(describe(cause), cause)))
      return undefined
    }),
  )
}

/** The error of a connection to several addresses has no message of its own. */
function describe(cause: unknown): string {
  return cause instanceof AggregateError && cause.message === ''
    ? cause.errors.map(reasonIn).join('; ')
    : reasonIn(cause)
}
