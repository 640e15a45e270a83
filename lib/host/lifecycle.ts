/**
 * The states of a peer, and what each allows.
 *
 *   opening → running → closing → closed
 *      └─────────┴─────────┴────→ failed
 *
 * - A peer that cannot start goes from `opening` to `closed`. A peer that has ended keeps its state.
 * - A failed peer releases everything. close() is still allowed.
 */
import { type ErrorCode, ZooKeeperError } from '../model/errors.ts'
import { invariant } from '../model/invariant.ts'

/** The state of a peer, from opening to its end. */
export type LifecycleState = 'opening' | 'running' | 'closing' | 'closed' | 'failed'

const allowed: Readonly<Record<LifecycleState, readonly LifecycleState[]>> = {
  opening: ['running', 'closed', 'failed'],
  running: ['closing', 'failed'],
  closing: ['closed', 'failed'],
  closed: [],
  failed: [],
}

/** A key of the error. It is a string, because a symbol does not reach another thread. */
const LEFT_OUT = 'leftOut'

/** Whether a healthy member has failed only because it is out of its fleet. A new peer with its options can join. */
export function isLeftOut(error: ZooKeeperError | undefined): boolean {
  return error !== undefined && LEFT_OUT in error
}

/** The store's name for the peer that was left out. */
export function leftOutProcess(error: ZooKeeperError): string | undefined {
  return Reflect.get(error, LEFT_OUT)
}

export class Lifecycle {
  #state: LifecycleState = 'opening'
  #error: ZooKeeperError | undefined

  get state(): LifecycleState {
    return this.#state
  }

  get error(): ZooKeeperError | undefined {
    return this.#error
  }

  get ended(): boolean {
    return this.#state === 'closed' || this.#state === 'failed'
  }

  enter(next: Exclude<LifecycleState, 'failed'>): void {
    invariant(allowed[this.#state].includes(next), `a peer cannot go from ${this.#state} to ${next}`)
    this.#state = next
  }

  /** Only the first failure is kept. */
  fail(code: ErrorCode, message: string, cause?: unknown): void {
    if (this.ended) return
    this.#state = 'failed'
    this.#error = new ZooKeeperError(code, message, cause === undefined ? {} : { cause })
  }

  failAsLeftOut(code: ErrorCode, message: string, process: string | undefined): void {
    if (this.ended) return
    this.fail(code, message)
    Object.defineProperty(this.#error, LEFT_OUT, { value: process })
  }

  refusal(): ZooKeeperError | undefined {
    return refusalOf(this.#state, this.#error)
  }
}

/** The error for a call that this state does not allow. Undefined while the peer is running. */
export function refusalOf(state: LifecycleState, error: ZooKeeperError | undefined): ZooKeeperError | undefined {
  if (state === 'running') return undefined
  if (error === undefined) return new ZooKeeperError('CLOSED', `the peer is ${state}`)
  return new ZooKeeperError(error.code, `the peer has failed: ${error.message}`, { cause: error })
}
