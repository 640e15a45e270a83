/**
 * Ends long-running calls at a signal of the process: first the work, then the peer or client.
 * - No error is dropped before a signal. After it, only the errors that stopping causes are.
 * - The calls for one peer or client share one shutdown, so none of them closes it under another.
 */
import { badArguments } from '../client/values/client-options.js'
import { type ErrorCode, hasCode, ZooKeeperError } from '../model/errors.js'
import { clearTimeout, setTimeout } from '../platform/timers.js'
import { checkNames } from './lease/recipe-options.js'
import { checkWait } from './lease/scope.js'

export interface ShutdownOptions {
  /** How long the work may take after the signal, in ms. Then the peer or client closes anyway. @default 5000 */
  readonly timeout?: number | undefined
}

interface Closable {
  close(): Promise<void>
}

const SIGNALS = ['SIGTERM', 'SIGINT'] as const
const STOP_CODES: readonly ErrorCode[] = ['ABORTED', 'CLOSED', 'LEASE_LOST', 'SESSION_EXPIRED', 'CONNECTION_LOSS']

const shutdowns = new WeakMap<Closable, Shutdown>()

/**
 * Runs `work` with a signal that aborts at SIGTERM or SIGINT. When the work has ended, closes the peer or client.
 * - After a signal it resolves with what `work` returns, or with undefined if stopping has made `work` reject.
 * - Without a signal it settles as `work` does, and closes nothing.
 *
 * Rejects with every other error of `work` and of `close`, and with BAD_ARGUMENTS.
 *
 * @example await untilShutdown(peer, signal => lead(zk, '/jobs/import', importAll, { signal }))
 */
export async function untilShutdown<R>(
  peerOrClient: Closable,
  work: (signal: AbortSignal) => R | Promise<R>,
  options: ShutdownOptions = {},
): Promise<R | undefined> {
  checkNames('untilShutdown', options, ['timeout'])
  const { timeout = 5000 } = options
  checkWait('untilShutdown', undefined, timeout)
  if (typeof peerOrClient?.close !== 'function') throw badArguments('untilShutdown: pass a peer or a client first')
  if (typeof work !== 'function') throw badArguments('untilShutdown: work must be a function')
  const shutdown = shutdowns.get(peerOrClient) ?? new Shutdown(peerOrClient)
  shutdowns.set(peerOrClient, shutdown)
  const call = { timeout }
  shutdown.enter(call)
  try {
    return await work(shutdown.signal)
  } catch (error) {
    if (!shutdown.signal.aborted || !isOfStopping(error)) throw error
    return undefined
  } finally {
    await shutdown.leave(call)
  }
}

/** The functions of Node.js reject with an AbortError whose cause is the reason of the signal. */
function isOfStopping(error: unknown): boolean {
  const { name, cause } = (error ?? {}) as Partial<Error>
  return name === 'AbortError' || STOP_CODES.some(code => hasCode(error, code) || hasCode(cause, code))
}

interface Call {
  readonly timeout: number
}

class Shutdown {
  readonly #controller = new AbortController()
  readonly signal = this.#controller.signal
  readonly #target: Closable
  readonly #calls = new Set<Call>()
  /** Set at the first signal. */
  #closed: Promise<void> | undefined
  #closeNow = (): void => undefined

  constructor(target: Closable) {
    this.#target = target
  }

  enter(call: Call): void {
    if (this.#calls.size === 0 && !this.signal.aborted) for (const name of SIGNALS) process.on(name, this.#begin)
    this.#calls.add(call)
  }

  /** After a signal, resolves when the target is closed. */
  leave(call: Call): Promise<void> | undefined {
    this.#calls.delete(call)
    if (this.#calls.size > 0) return this.#closed
    if (this.#closed === undefined) this.#stopListening()
    else this.#closeNow()
    return this.#closed
  }

  /** Further signals are ignored until the target is closed, because npm repeats the one from the terminal. */
  readonly #begin = (name: string): void => {
    if (this.#closed !== undefined) return
    const timeout = [...this.#calls].reduce((longest, call) => Math.max(longest, call.timeout), 0)
    this.#closed = new Promise<void>(resolve => {
      const timer = setTimeout(resolve, timeout)
      this.#closeNow = () => {
        clearTimeout(timer)
        resolve()
      }
    })
      .then(() => this.#target.close())
      .finally(() => this.#stopListening())
    // Each call reports a failure when its work has ended.
    this.#closed.catch(() => undefined)
    this.#controller.abort(new ZooKeeperError('ABORTED', `the process has received ${name}`))
  }

  #stopListening(): void {
    for (const name of SIGNALS) process.off(name, this.#begin)
  }
}
