/** The limits of one call of a recipe: the signal of its caller, and its timeout. The work gets one signal for both. */

import { isTransient } from '../../client/channel/retry.js'
import type { ClientPorts, HeldSession } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import { checkOptions } from './recipe-options.js'

/** How long a call of a recipe may wait. */
export interface WaitOptions {
  /** Gives up when it aborts. The call rejects with ABORTED, and nothing of it is left in the tree. */
  readonly signal?: AbortSignal | undefined
  /** In ms. The call then rejects with OPERATION_TIMEOUT. @default it waits for ever */
  readonly timeout?: number | undefined
}

/** The limits of work that the application starts and does not wait for. */
export interface ScopeOptions extends WaitOptions {
  /** Virtual time does not pass for this wait alone. @default false */
  readonly background?: boolean | undefined
}

/**
 * Runs `work` with a signal that aborts at the limits. When it has aborted, the call rejects with the limit's error.
 *
 * @param what names the call in messages
 * @param own names of the options that this call has beside the limits
 */
export async function within<R>(
  { clock }: ClientPorts,
  what: string,
  options: ScopeOptions,
  work: (signal: AbortSignal) => Promise<R>,
  own: readonly string[] = [],
): Promise<R> {
  checkOptions(what, options, ['signal', 'timeout', 'background', ...own])
  const { signal, timeout, background } = options
  checkWait(what, signal, timeout)
  const limits = new AbortController()
  const end = (code: 'ABORTED' | 'OPERATION_TIMEOUT', message: string, cause?: unknown): void =>
    limits.abort(new ZooKeeperError(code, `${what}: ${message}`, { cause }))
  const aborted = (): void => end('ABORTED', 'aborted by its signal', signal?.reason)
  if (signal?.aborted === true) aborted()
  const unlisten = signal && onAbort(signal, aborted)
  const cancel =
    timeout === undefined ? undefined : clock.schedule(timeout, () => end('OPERATION_TIMEOUT', `after ${timeout} ms`))
  const over = background ? undefined : clock.waiting?.()
  try {
    limits.signal.throwIfAborted()
    return await work(limits.signal)
  } catch (error) {
    throw limits.signal.aborted ? limits.signal.reason : error
  } finally {
    over?.()
    cancel?.()
    unlisten?.()
  }
}

const TIMER_MS_MAX = 2 ** 31 - 1

/** Throws BAD_ARGUMENTS for a wrong limit. */
export function checkWait(what: string, signal: unknown, timeout: unknown): void {
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw new ZooKeeperError('BAD_ARGUMENTS', `${what}: signal must be an AbortSignal`)
  if (timeout === undefined || (typeof timeout === 'number' && timeout >= 0 && timeout <= TIMER_MS_MAX)) return
  throw new ZooKeeperError('BAD_ARGUMENTS', `${what}: timeout must be from 0 to ${TIMER_MS_MAX} ms`)
}

const FIRST_MS = 20
const LONGEST_MS = 1000

/**
 * Repeats a call that is safe to repeat until it gets an answer. Rejects with every error that time does not heal, such
 * as the end of the session.
 */
export async function answered<R>(
  ports: ClientPorts,
  signal: AbortSignal | undefined,
  call: () => Promise<R>,
): Promise<R> {
  for (let attempt = 0; ; attempt++) {
    const { session } = ports
    try {
      return await call()
    } catch (error) {
      // An answer can tell of the expiry before the client has ended the session. Leases must hear of it first.
      if (hasCode(error, 'SESSION_EXPIRED') && session !== undefined && session === ports.session)
        await pause(ports, session.timeoutMs, signal)
      if (signal?.aborted === true || !(error instanceof ZooKeeperError) || !isTransient(error.code)) throw error
    }
    await pause(ports, Math.min(LONGEST_MS, FIRST_MS * 2 ** Math.min(attempt, 6)), signal)
  }
}

/** Waits on the client's clock. Ends early when the signal aborts, or the session or the client ends. */
export function pause(ports: ClientPorts, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    const over = (): void => {
      cancel()
      unlisten?.()
      forget()
      resolve()
    }
    const cancel = ports.clock.schedule(ms, over)
    const unlisten = signal && onAbort(signal, over)
    const forget = ports.session?.onEnd(over) ?? onNextEnd(ports, over)
    if (signal?.aborted === true) over()
  })
}

/** `onEnd` for a client without a session: calls back when its next session ends, or the client before that. */
function onNextEnd(ports: ClientPorts, ended: () => void): () => void {
  const forgotten = new AbortController()
  const { signal } = forgotten
  ports.nextSession({ signal }).then(
    session => signal.aborted || onAbort(signal, session.onEnd(ended)),
    () => signal.aborted || ended(),
  )
  return () => forgotten.abort()
}

/** Waits for a clean-up. When the signal aborts, rejects with its reason, and the clean-up goes on by itself (K5). */
export function unlessAborted(signal: AbortSignal, cleanUp: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason)
    void cleanUp.then(resolve, reject).finally(onAbort(signal, () => reject(signal.reason)))
  })
}

/** Runs `work` with a signal that aborts when the session ends. Its failures count only before. */
export async function untilEnd(session: HeldSession, work: (over: AbortSignal) => Promise<void>): Promise<void> {
  const over = new AbortController()
  const forget = session.onEnd(() => over.abort())
  try {
    await work(over.signal)
  } catch (error) {
    if (!over.signal.aborted) throw error
  } finally {
    forget()
  }
}
