/**
 * The waits and retries of a recipe's calls, and their limits: a signal and a timeout.
 * - A failure is retried only if it can pass: a lost answer, a conflict with another client, or an expiry.
 * - Repeated failures back off. A call that times out meanwhile has the last failure as its cause.
 */

import { filter, type Observable, Subscription } from 'rxjs'
import { isTransient } from '../../client/channel/retry.ts'
import { withBlockingCause } from '../../client/session/blocking-cause.ts'
import type { ClientInternals, HeldSession } from '../../client/session/client-internals.ts'
import { rxjs } from '../../client/streams/rxjs.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import { withCallers } from '../../platform/caller.ts'
import { backOff, jitter, NEVER_ABORTS, onAbort, onLimits, onSettled, waitFor } from '../../platform/waits.ts'
import { checkNames } from './recipe-options.ts'

// The recipes have imported RxJS. The client takes it now, so that no recipe fails later for want of a descriptor.
rxjs()

/**
 * How long a call of a recipe may wait.
 *
 * A recipe retries transient errors with a back-off of up to 1 s. If the call times out meanwhile, `error.cause` is the
 * last failure. NO_AUTH, QUOTA_EXCEEDED, NO_CHILDREN_FOR_EPHEMERALS, and NO_NODE below a missing chroot reject at once.
 * An abandoned wait for a lease leaves nothing behind.
 */
export interface WaitOptions {
  /** When it aborts, the call rejects with ABORTED. It leaves nothing in the tree, unless `outcome` is `unknown`. */
  readonly signal?: AbortSignal | undefined
  /**
   * In ms. The call then rejects with OPERATION_TIMEOUT. With 0 it waits for no other process, and for the answers of
   * the ensemble at most 5 s, or the client's `timeout` if that is shorter.
   * @default no limit for a call that waits for other processes or ends a lease, and otherwise the client's `timeout`
   */
  readonly timeout?: number | undefined
}

/** The limits of work that the application starts and does not await. */
export interface ScopeOptions extends WaitOptions {
  /** This wait does not advance virtual time. @default false */
  readonly background?: boolean | undefined
}

/** The failure that a call is retrying, by the signal of the call. */
const failures = new WeakMap<AbortSignal, unknown>()
/** Ends a call with `timeout: 0`, by the signal of the call. */
const withoutWait = new WeakMap<AbortSignal, () => void>()
/** When a call times out, on the client's clock, by the signal of the call. */
const deadlines = new WeakMap<AbortSignal, number>()
/** How long the requests of a call with `timeout: 0` may take. It allows for twenty round trips between regions. */
const REQUESTS_MS = 5000

type LimitSource = Pick<ClientInternals, 'clock'> & Partial<Pick<ClientInternals, 'queuedCalls'>>

const LIMIT_NAMES = ['signal', 'timeout', 'background']

/** Throws OPERATION_TIMEOUT if this is the signal of a call with `timeout: 0`. Call it before a wait for others. */
export function beforeWaiting(signal: AbortSignal): void {
  endIfWithoutWait(signal)
  signal.throwIfAborted()
}

/** Whether this is the signal of a call with `timeout: 0`. */
export function isWithoutWait(signal: AbortSignal): boolean {
  return withoutWait.has(signal)
}

/** As `beforeWaiting`, but it only aborts the signal. */
export function endIfWithoutWait(signal: AbortSignal): void {
  withoutWait.get(signal)?.()
}

/** The time at which a wait that the call can do without must end: after half of what is left of its timeout. */
export function optionalWaitEnd({ clock }: ClientInternals, signal: AbortSignal): number {
  return (clock.now() + (deadlines.get(signal) ?? Number.POSITIVE_INFINITY)) / 2
}

/**
 * Runs `work` with one signal that aborts at either limit. After that, the call rejects with the limit's error.
 * That has the outcome `unknown` if the error of `work` has.
 *
 * @param what names the call in messages
 * @param own the names of the call's options other than the limits
 */
export async function withLimits<R>(
  internals: LimitSource,
  what: string,
  options: ScopeOptions,
  work: (signal: AbortSignal) => Promise<R>,
  own: readonly string[] = [],
): Promise<R> {
  checkNames(what, options, own.length === 0 ? LIMIT_NAMES : [...LIMIT_NAMES, ...own])
  const { signal, timeout, background } = options
  checkWait(what, signal, timeout)
  // A signal is expensive to create and to listen to.
  const limits = signal === undefined && timeout === undefined ? undefined : new AbortController()
  const inner = limits?.signal ?? NEVER_ABORTS
  const cleanUp = limits && abortAtLimits(internals, what, options, limits)
  const waited = background ? undefined : internals.clock.waiting?.()
  try {
    inner.throwIfAborted()
    return await work(inner)
  } catch (error) {
    const { aborted, reason } = inner
    throw withCallers(!aborted ? error : isUnknown(error) ? inDoubt(reason) : reason)
  } finally {
    cleanUp?.()
    waited?.()
  }
}

/** `withLimits` for a call that waits only for the ensemble and its store. Its default is the client's timeout. */
export async function withClientTimeout<R>(
  internals: ClientInternals,
  what: string,
  options: WaitOptions,
  work: (signal: AbortSignal) => Promise<R>,
  own: readonly string[] = [],
): Promise<R> {
  checkNames(what, options, [...LIMIT_NAMES, ...own])
  const { timeout = internals.queuedCalls.timeoutMs } = options
  return withLimits(internals, what, { ...options, timeout }, work, own)
}

/** Returns the clean-up. */
function abortAtLimits(
  internals: LimitSource,
  what: string,
  { signal, timeout }: WaitOptions,
  limits: AbortController,
): () => void {
  const { clock } = internals
  const end = (code: 'ABORTED' | 'OPERATION_TIMEOUT', message: string, cause?: unknown): void =>
    limits.abort(new ZooKeeperError(code, `${what}: ${message}`, { cause }))
  const ms = timeout === 0 ? Math.min(REQUESTS_MS, internals.queuedCalls?.timeoutMs ?? REQUESTS_MS) : timeout
  if (ms !== undefined) deadlines.set(limits.signal, clock.now() + ms)
  if (timeout === 0) withoutWait.set(limits.signal, () => end('OPERATION_TIMEOUT', 'after 0 ms'))
  return onLimits(clock, { ms, signal }, limit =>
    limit === 'signal'
      ? end('ABORTED', 'aborted by its signal', signal?.reason)
      : end('OPERATION_TIMEOUT', withBlockingCause(`after ${ms} ms`, internals), failures.get(limits.signal)),
  )
}

export function isUnknown(error: unknown): boolean {
  return error instanceof ZooKeeperError && error.outcome === 'unknown'
}

/** The same error with the outcome `unknown`. */
export function inDoubt(error: unknown): unknown {
  if (!(error instanceof ZooKeeperError)) return error
  const { code, reason, path, index, cause } = error
  return new ZooKeeperError(code, reason, { path, index, cause, outcome: 'unknown' })
}

/** Throws BAD_ARGUMENTS for an invalid limit. */
export function checkWait(what: string, signal: unknown, timeout: unknown): void {
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw new ZooKeeperError('BAD_ARGUMENTS', `${what}: signal must be an AbortSignal`)
  if (timeout === undefined || (typeof timeout === 'number' && timeout >= 0 && timeout <= TIMER_MS_MAX)) return
  throw new ZooKeeperError('BAD_ARGUMENTS', `${what}: timeout must be from 0 to ${TIMER_MS_MAX} ms`)
}

const FIRST_MS = 20
const LONGEST_MS = 1000
/** After this long without a failure, a loop's back-off starts again. */
const RECOVERED_MS = 10_000

/**
 * The back-off of one loop. The first retry follows at once, as after a lost race. Later ones wait from 20 ms to 1 s.
 *
 * @example for (const retry = new Retry(internals, signal); ; ) await attempt().catch(error => retry.after(error))
 */
export class Retry {
  readonly #internals: ClientInternals
  readonly #signal: AbortSignal | undefined
  #retries = 0
  #retriedAt = 0

  constructor(internals: ClientInternals, signal: AbortSignal | undefined) {
    this.#internals = internals
    this.#signal = signal
  }

  /** Resolves when the next attempt is due. Rejects with the reason of the signal. */
  async after(cause: unknown): Promise<void> {
    const { clock } = this.#internals
    if (clock.now() - this.#retriedAt > RECOVERED_MS) this.#retries = 0
    if (this.#retries > 0) await backOffAfter(cause, this.#internals, this.#retries - 1, this.#signal)
    this.#retries += 1
    this.#retriedAt = clock.now()
    this.#signal?.throwIfAborted()
  }
}

function backOffAfter(
  cause: unknown,
  internals: ClientInternals,
  attempt: number,
  signal?: AbortSignal,
): Promise<void> {
  if (signal !== undefined) failures.set(signal, cause)
  return sleep(internals, backOff(attempt, FIRST_MS, LONGEST_MS), signal)
}

/** Retries an idempotent call until it is answered. Rejects with a permanent error, such as the end of the session. */
export async function answered<R>(
  internals: ClientInternals,
  signal: AbortSignal | undefined,
  call: () => Promise<R>,
  history = { unanswered: false },
): Promise<R> {
  for (let attempt = 0; ; attempt++) {
    const { session } = internals
    try {
      const result = await call()
      if (attempt > 0 && signal !== undefined) failures.delete(signal)
      return result
    } catch (error) {
      history.unanswered ||= isUnknown(error)
      // An answer can report the expiry before the client has ended the session. Leases must abort first.
      if (hasCode(error, 'SESSION_EXPIRED') && session !== undefined && session === internals.session)
        await sleep(internals, session.timeoutMs, signal)
      if (signal?.aborted === true) throw history.unanswered ? inDoubt(error) : error
      if (!(error instanceof ZooKeeperError) || !isTransient(error.code)) throw error
      await backOffAfter(error, internals, attempt, signal)
    }
  }
}

/** The longest back-off after a conflict, as a multiple of the attempt's duration. */
const ROUNDS_MAX = 16

/**
 * Retries `attempt` after a lost answer, after a conflict (BAD_VERSION), and after an expiry if the client opens
 * another session. So `attempt` must be idempotent. Rejects with every other error.
 * After an attempt that may have taken effect, that error has the outcome `unknown`.
 */
export async function untilDone<R>(
  internals: ClientInternals,
  signal: AbortSignal | undefined,
  attempt: () => Promise<R>,
): Promise<R> {
  const history = { unanswered: false }
  try {
    for (let conflicts = 0; ;) {
      const began = internals.clock.now()
      try {
        return await answered(internals, signal, attempt, history)
      } catch (error) {
        if (hasCode(error, 'SESSION_EXPIRED')) {
          await internals.nextSession({ signal })
          continue
        }
        if (!hasCode(error, 'BAD_VERSION')) throw error
        if (signal !== undefined) failures.set(signal, error)
      }
      const longest = (internals.clock.now() - began) * backOff(conflicts++, 1, ROUNDS_MAX)
      await sleep(internals, jitter(longest, internals.random), signal)
    }
  } catch (error) {
    throw history.unanswered ? inDoubt(error) : error
  }
}

/** Waits on the client's clock. Ends early when the signal aborts, or the session or the client ends. */
export function sleep(internals: ClientInternals, ms: number, signal?: AbortSignal): Promise<void> {
  const onEnd = (ended: () => void) => internals.session?.onEnd(ended) ?? onNextEnd(internals, ended)
  return waitFor<void>(
    internals.clock,
    { ms, signal },
    () => undefined,
    resolve => onEnd(() => resolve()),
  )
}

/** `onEnd` for a client without a session: calls back when its next session ends, or when the client ends first. */
function onNextEnd(internals: ClientInternals, ended: () => void): () => void {
  const forgotten = new AbortController()
  const { signal } = forgotten
  internals.nextSession({ signal }).then(
    session => signal.aborted || onAbort(signal, session.onEnd(ended)),
    () => signal.aborted || ended(),
  )
  return () => forgotten.abort()
}

/** Waits for a clean-up or a shared read. If the signal aborts, it rejects with the reason, and the work continues. */
export function unlessAborted<R>(signal: AbortSignal, work: Promise<R>): Promise<R> {
  return new Promise((resolve, reject) => {
    if (signal === NEVER_ABORTS) return void work.then(resolve, reject)
    const end =
      <T>(settle: (outcome: T) => void) =>
      (outcome: T): void => {
        unlisten()
        forget()
        settle(outcome)
      }
    const unlisten = onAbort(signal, () => end(reject)(signal.reason))
    const forget = onSettled(work, end(resolve), end(reject))
    if (signal.aborted) end(reject)(signal.reason)
  })
}

/** Runs `work` with a signal that aborts when the session ends. Errors after that are ignored. */
export async function untilEnd(session: HeldSession, work: (over: AbortSignal) => Promise<unknown>): Promise<void> {
  const over = endOf(session)
  try {
    await work(over)
  } catch (error) {
    if (!over.aborted) throw error
  }
}

const sessionEnds = new WeakMap<HeldSession, AbortSignal>()

function endOf(session: HeldSession): AbortSignal {
  return sessionEnds.getOrInsertComputed(session, () => {
    const over = new AbortController()
    session.onEnd(() => over.abort())
    return over.signal
  })
}

/** An operator for a recipe that acts on states. A stale state may be outdated, so nothing may be decided on it. */
export function unlessStale<S extends { readonly stale: boolean }>(states$: Observable<S>): Observable<S> {
  return states$.pipe(filter(state => !isStale(state)))
}

function isStale(state: unknown): boolean {
  return (state as { readonly stale?: boolean } | undefined)?.stale === true
}

/**
 * Resolves with the first state of a client's stream that `fits`, and with undefined when `session` ends.
 * It ignores a state that is marked stale. A stream that drops the mark must use `unlessStale` first.
 * If the client renews its sessions, the streams survive an expiry, and so does the wait.
 * Rejects with the reason of `signal`, with the error of the stream, and with CLOSED when the client is closed.
 */
export function stateWhere<S>(
  states$: Observable<S>,
  fits: (state: S) => boolean,
  signal: AbortSignal,
  session?: HeldSession,
): Promise<S | undefined> {
  return new Promise((resolve, reject) => {
    const watch = new Subscription()
    const end = (settle: () => void): void => {
      watch.unsubscribe()
      settle()
    }
    const fail = (error: unknown): void => end(() => reject(error))
    if (signal.aborted) return fail(signal.reason)
    watch.add(onAbort(signal, () => fail(signal.reason)))
    if (session !== undefined) watch.add(session.onEnd(() => end(() => resolve(undefined))))
    watch.add(
      states$.subscribe({
        next: state => {
          if (isStale(state)) return
          if (fits(state)) end(() => resolve(state))
          else endIfWithoutWait(signal)
        },
        error: fail,
        complete: () => fail(new ZooKeeperError('CLOSED', 'the client was closed')),
      }),
    )
  })
}
