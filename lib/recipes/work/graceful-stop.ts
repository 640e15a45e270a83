/**
 * The stop of work that ends by itself: an item of a queue, and a run of a schedule (K30).
 * - After the caller's signal has aborted, a running job gets time to finish before `lease.signal` aborts.
 * - A signal that reports a failure, such as a lost lease, gives it no time.
 * - If the client closes gracefully before that signal aborts, the call resolves and does not wait for a job.
 */
import { type CallbackSite, callbackLog, isInterruption } from '../../client/session/callback.ts'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { type ErrorCode, fieldOf, hasCode, ZooKeeperError } from '../../model/errors.ts'
import { onAbort, onLimits } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'

/** The part of the stop's limit in which a job may finish. The rest is for its clean-up after the abort. */
const FINISH_SHARE = 4 / 5
/** A chain of causes may be a circle. */
const CAUSES_MAX = 10

const STOP_CODES: readonly ErrorCode[] = ['ABORTED', 'CLOSED', 'LEASE_LOST', 'SESSION_EXPIRED', 'CONNECTION_LOSS']

/**
 * Whether the signal has aborted to ask for a stop. False if it reports a failure: a lost lease, the `runTimeoutMs` of
 * a lock around the worker, or a failed peer. The signal of an inner lease has that failure as a cause.
 */
export function isGracefulStop(signal: AbortSignal | undefined): boolean {
  if (!signal?.aborted) return false
  let { reason } = signal
  for (let depth = 0; depth < CAUSES_MAX && reason !== undefined; depth++, reason = fieldOf(reason, 'cause'))
    if (reason instanceof ZooKeeperError && reason.code !== 'ABORTED') return false
  return true
}

/** Whether a stop explains the error. The functions of Node.js reject with an AbortError that has a cause. */
export function isOfStopping(error: unknown): boolean {
  const [name, cause] = [fieldOf(error, 'name'), fieldOf(error, 'cause')]
  return name === 'AbortError' || STOP_CODES.some(code => hasCode(error, code) || hasCode(cause, code))
}

/** Whether a job has thrown this error at the abort of its lease or of its caller, and so has no bug to report. */
export function isAbortOfJob(error: unknown, lease: AbortSignal, caller: AbortSignal | undefined): boolean {
  if (isInterruption(error, lease)) return true
  return caller?.aborted === true && (error === caller.reason || isInterruption(error, caller))
}

/** Whether the call of a recipe resolves despite this error. Logs an error that the stop does not explain. */
export function endsByStop(
  internals: ClientInternals,
  site: CallbackSite,
  signal: AbortSignal | undefined,
  error: unknown,
): boolean {
  if (!isGracefulStop(signal)) return signal?.aborted === true && hasCode(error, 'ABORTED')
  if (!isOfStopping(error)) callbackLog(internals).failed(site, error)
  return true
}

/**
 * Settles as `work` does, but resolves once the client has closed gracefully. It waits for a running job only if
 * `signal` has aborted, as the stop does.
 * On a client that has already closed, `work` fails as usual, because a loop around the call would otherwise spin.
 */
export async function untilClosed(
  internals: ClientInternals,
  site: CallbackSite,
  signal: AbortSignal | undefined,
  work: () => Promise<void>,
): Promise<void> {
  const { stop, parts } = internals
  if (stop.hasClosedGracefully) return work()
  const closed = Promise.withResolvers<void>()
  const afterClose = (): void => {
    if (stop.hasClosedGracefully && !signal?.aborted) closed.resolve()
  }
  const forgetClose = parts.add({ afterClose })
  try {
    await Promise.race([work(), closed.promise])
  } catch (error) {
    if (!stop.hasClosedGracefully) throw error
    if (!isOfStopping(error)) callbackLog(internals).failed(site, error)
  } finally {
    forgetClose()
  }
}

/**
 * Calls `abort` when the caller's signal has aborted, and the job's time to finish is over. Returns the clean-up.
 * @param limitMs how long a stop waits for the job
 */
export function afterTimeToFinish(
  lease: Lease,
  signal: AbortSignal | undefined,
  limitMs: number,
  abort: () => void,
): () => void {
  if (signal === undefined) return () => undefined
  let cancel: (() => void) | undefined
  const begin = (): void => {
    const ms = Math.floor(limitMs * FINISH_SHARE)
    if (ms === 0 || !isGracefulStop(signal) || lease.ownSignal.aborted) return abort()
    cancel = onLimits(lease.internals.clock, { ms, signal: lease.ownSignal, isAwaited: true }, () => {
      cancel?.()
      cancel = undefined
      abort()
    })
  }
  const unlisten = onAbort(signal, begin)
  if (signal.aborted) begin()
  return () => {
    unlisten()
    cancel?.()
  }
}
