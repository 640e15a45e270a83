/**
 * Lets the writes that one client's contenders make at the same moment share a transaction.
 * - The first write is sent at once. Those that follow it before the next microtask go together.
 * - If that transaction is refused, each write is sent alone, and gets its own result.
 */
import { areCallsTraced } from '../../client/calls/recipe-calls.ts'
import type { MultiOp } from '../../client/calls/transaction.ts'
import { isTransient } from '../../client/channel/retry.ts'
import type { Client } from '../../client/client.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { onAbort } from '../../platform/waits.ts'
import { isUnknown } from './scope.ts'

const WRITES_MAX = 32

export interface Write<R> {
  readonly steps: readonly MultiOp<string>[]
  /** When it aborts, the write rejects with its reason. It may still take effect, but before any later call. */
  readonly signal: AbortSignal
  /** Sends the steps by themselves, with `signal`. */
  alone(): Promise<R>
  /** Called right after the steps were sent in a group. */
  sent?(): void
}

interface Waiting<R> {
  readonly write: Write<R>
  readonly resolve: (result: R) => void
  readonly reject: (error: unknown) => void
}

/** In a group, `R` is the list of the results of a write's steps. */
export class GroupedWrites<R> {
  readonly #zk: Client<string>
  /** Undefined unless a write was sent at this moment. */
  #group: Waiting<R>[] | undefined
  /** Two creates of one parent would fail the group. */
  #paths: Set<string> | undefined

  constructor(zk: Client<string>) {
    this.#zk = zk
  }

  /** Returns undefined if the caller must send the write itself, at once. */
  offer(write: Write<R>): Promise<R> | undefined {
    const group = this.#group
    if (group === undefined) {
      // A trace shows the calls of its own lock.
      if (areCallsTraced()) return undefined
      this.#group = []
      void Promise.resolve().then(this.#flush)
      return undefined
    }
    this.#paths ??= new Set()
    for (const { path } of write.steps) if (this.#paths.has(path)) return undefined
    for (const { path } of write.steps) this.#paths.add(path)
    return new Promise((resolve, reject) => group.push({ write, resolve, reject }))
  }

  readonly #flush = (): void => {
    const all = this.#group!
    this.#group = this.#paths = undefined
    for (let at = 0; at < all.length; at += WRITES_MAX) {
      const group = all.slice(at, at + WRITES_MAX)
      if (group.length === 1 || group.some(({ write }) => write.signal.aborted)) sendAlone(group)
      else void this.#send(group)
    }
  }

  async #send(group: readonly Waiting<R>[]): Promise<void> {
    const sending = this.#zk.multi(group.flatMap(({ write }) => write.steps))
    for (const { write } of group) write.sent?.()
    const listeners = group.map(({ write: { signal }, reject }) => onAbort(signal, () => reject(signal.reason)))
    try {
      const results: unknown[] = await sending
      for (const { write, resolve } of group) resolve(results.splice(0, write.steps.length) as R)
    } catch (error) {
      if (concernsAll(error)) for (const { reject } of group) reject(error)
      else sendAlone(group)
    }
    for (const unlisten of listeners) unlisten()
  }
}

function sendAlone<R>(group: readonly Waiting<R>[]): void {
  for (const { write, resolve, reject } of group) write.alone().then(resolve, reject)
}

/** False if one write, or their number, may be the cause. */
function concernsAll(error: unknown): boolean {
  return (
    isUnknown(error) ||
    (error instanceof ZooKeeperError && (isTransient(error.code) || error.code === 'SESSION_EXPIRED'))
  )
}
