/**
 * Lets concurrent puts share a write.
 * - If a shared write is refused, each put gets its own, and so its own error.
 * - A put that gives up does not affect the others. Its items are left out, or else its outcome is `unknown`.
 */
import { codecOf } from '../../client/session/client-internals.js'
import { encodeValue } from '../../client/values/codec.js'
import { currentContext, type InContext } from '../../platform/async-context.js'
import { NEVER_ABORTS, onAbort } from '../../platform/waits.js'
import { inDoubt, isUnknown } from '../lease/scope.js'
import { batchBytesMax, GroupCommit, inBatches, stepBytes } from './batches.js'
import type { QueueContext } from './queue-item.js'
import { type Put, QueueWriter } from './queue-writer.js'

interface PutCall<T> extends Put<T> {
  /** The codec and the spans of a put belong to its caller. */
  readonly inContext: InContext
  readonly resolve: (result?: Promise<void>) => void
  /** Stops listening to the signal. */
  readonly unlisten: () => void
}

export class SharedPuts<T> {
  readonly #context: QueueContext
  readonly #writer: QueueWriter<T>
  readonly #commits = new GroupCommit<PutCall<T>>(calls => this.#round(calls))
  #endRound = (): void => undefined

  constructor(context: QueueContext, sizeMax: number) {
    this.#context = context
    // A wait for room can last as long as the session of a dead process, so later puts do not wait behind it.
    this.#writer = new QueueWriter(context, sizeMax, () => this.#endRound())
  }

  /** Rejects with QUEUE_FULL, with the error of the write, and with the reason of `signal`. */
  put(values: readonly T[], priority: number, delay: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const unlisten = onAbort(signal, () => {
        this.#commits.delete(call)
        reject(call.isSent ? inDoubt(signal.reason) : signal.reason)
      })
      const inContext = currentContext()
      const data = this.#encode(values)
      const call: PutCall<T> = {
        values: [...values],
        data,
        priority,
        delay,
        signal,
        isSent: false,
        inContext,
        resolve,
        unlisten,
      }
      this.#commits.add(call)
    })
  }

  #round(calls: PutCall<T>[]): Promise<void> {
    const { zk, layout, folders } = this.#context
    const bytes = stepBytes(zk, layout.root, folders.lastAcl)
    const batches = calls.length === 1 ? [calls] : inBatches(calls, batchBytesMax(zk), call => bytesOf(call, bytes))
    return new Promise(resolve => {
      this.#endRound = resolve
      const writes = batches.map(batch => (batch.length === 1 ? this.#putSingly(batch) : this.#putTogether(batch)))
      void Promise.all(writes).then(() => resolve())
    })
  }

  /** At the call, because the caller may change a value afterwards. Undefined if the put must go alone. */
  #encode(values: readonly T[]): Put<T>['data'] {
    const { zk, layout } = this.#context
    const codec = codecOf<T>(zk)
    if (codec === undefined) return undefined
    try {
      // A codec may reuse its buffer, so each result is copied.
      return values.map(value => {
        const data = encodeValue(codec, value, layout.entries)
        return data === null ? undefined : new Uint8Array(data)
      })
    } catch {
      // The put's own write reports the error.
      return undefined
    }
  }

  async #putTogether(calls: readonly PutCall<T>[]): Promise<void> {
    const written = calls[0]!.inContext(() => this.#writer.put(calls, whenAllAbort(calls)))
    try {
      await written
    } catch (error) {
      if (!isUnknown(error)) return this.#putSingly(calls)
    }
    for (const call of calls) call.resolve(written)
  }

  async #putSingly(calls: readonly PutCall<T>[]): Promise<void> {
    const put = (call: PutCall<T>): Promise<void> => {
      call.unlisten()
      const written = this.#writer.put([call], call.signal)
      call.resolve(written)
      return written
    }
    await Promise.allSettled(calls.filter(({ signal }) => !signal.aborted).map(call => call.inContext(put, call)))
  }
}

/** The bytes of a put's steps. They are infinite if it must go alone. */
function bytesOf({ data, delay }: Put<unknown>, bytesOfStep: number): number {
  const steps = delay === 0 ? 1 : 3
  return data?.reduce((sum, each) => sum + steps * bytesOfStep + (each?.length ?? 0), 0) ?? Number.POSITIVE_INFINITY
}

/** Each signal belongs to one call, so its listener goes with that call. */
function whenAllAbort(calls: readonly { readonly signal: AbortSignal }[]): AbortSignal {
  if (calls.some(({ signal }) => signal === NEVER_ABORTS)) return NEVER_ABORTS
  const all = new AbortController()
  let left = calls.length
  for (const { signal } of calls) onAbort(signal, () => --left === 0 && all.abort(signal.reason))
  return all.signal
}
