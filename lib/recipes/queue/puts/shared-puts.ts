/**
 * Lets concurrent puts share a write. They take effect as if each had waited for the one before it.
 * - One write is in flight at a time, so neither a refusal nor a retry changes the order.
 * - In every second write of a backlog, more urgent puts may overtake large ones. They do so only if the queue has
 *   space for all, so `sizeMax` refuses the same puts.
 * - If a shared write is refused, its halves are written, down to single puts. So each put gets its own error.
 * - The writes of a backlog share their waits for the store. Each put still resolves only when the store has it.
 * - A put that gives up does not affect the others. Its items are left out, or else its outcome is `unknown`.
 */
import { internalsOf } from '../../../client/session/client-internals.ts'
import { type ErrorCode, hasCode } from '../../../model/errors.ts'
import { currentContext, type InContext } from '../../../platform/async-context.ts'
import { NEVER_ABORTS, onAbort } from '../../../platform/waits.ts'
import { endIfWithoutWait, inDoubt, isUnknown } from '../../lease/scope.ts'
import type { AnyClient } from '../../lease/znodes.ts'
import { batchBytesMax, GroupCommit, stepBytes } from '../batches.ts'
import type { QueueContext } from '../queue-context.ts'
import type { CheckedPutOptions, Put } from './put-steps.ts'
import { QueueWriter } from './queue-writer.ts'
import { WaitingPuts } from './waiting-puts.ts'

/** A quota does not add up the steps of a transaction, so a shared write can pass it by this many items. */
const ITEMS_MAX_UNDER_QUOTA = 32
/** The most bytes of the values in a shared write, where the client knows the limit of its peer. */
const DATA_BYTES_MAX = 512 * 1024
/** The most steps of a put with a key, without those of its delay. */
const KEYED_STEPS = 7
const QUOTAS = '/zookeeper/quota'
/** At the same moment, a put of the same size would be refused too. */
const REFUSALS_OF_ALL: readonly ErrorCode[] = ['QUEUE_FULL', 'QUOTA_EXCEEDED', 'STORAGE_LOW', 'NO_AUTH']

interface PutCall extends Put {
  /** The spans of a put belong to its caller. */
  readonly inContext: InContext
  readonly resolve: (result?: Promise<void>) => void
  /** Stops listening to the signal. */
  readonly unlisten: () => void
}

export class SharedPuts {
  readonly #context: QueueContext
  readonly #writer: QueueWriter
  readonly #commits = new GroupCommit<PutCall>(calls => this.#round(calls))
  /** The calls that have no result, and no write of their own. */
  readonly #waiting = new WaitingPuts<PutCall>()
  #waitsForRoom = false
  /** Resolves when the last put that is held back has joined the others. */
  #held: Promise<void> | undefined

  constructor(context: QueueContext, sizeMax: number) {
    this.#context = context
    this.#writer = new QueueWriter(context, sizeMax, () => {
      // That wait is for other processes, so it ends the puts behind it that have `timeout: 0`.
      this.#waitsForRoom = true
      for (const { signal } of this.#waiting.all) endIfWithoutWait(signal)
    })
  }

  /**
   * Rejects with QUEUE_FULL, with the error of the write, and with the reason of `signal`.
   * @param earlier other calls that must end first. Later puts wait too, to keep their order.
   */
  put(
    data: Put['data'],
    { priority, delay, hash }: CheckedPutOptions,
    signal: AbortSignal,
    earlier: Promise<unknown> | undefined,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const unlisten = onAbort(signal, () => {
        this.#remove(call)
        reject(call.isSent ? inDoubt(signal.reason) : signal.reason)
      })
      const inContext = currentContext()
      const call: PutCall = { data, priority, delay, hash, signal, isSent: false, inContext, resolve, unlisten }
      if (earlier === undefined && this.#held === undefined) return this.#add(call)
      const held = Promise.all([earlier, this.#held]).then(() => {
        if (this.#held === held) this.#held = undefined
        if (!signal.aborted) this.#add(call)
      })
      this.#held = held
    })
  }

  #add(call: PutCall): void {
    this.#waiting.add(call)
    this.#commits.add(call)
    if (this.#waitsForRoom) endIfWithoutWait(call.signal)
  }

  /** Ends when these calls have their results. Later calls may join its writes. */
  async #round(calls: PutCall[]): Promise<void> {
    const shareOf = await this.#measure(calls)
    let overtakes = false
    // A write that does not wait goes on in an outage. So only as many puts go ahead as waited at a confirmation.
    let ahead = 0
    for (const call of calls)
      while (this.#waiting.all.has(call)) {
        const batch = this.#waiting.nextBatch(shareOf, overtakes)
        ahead -= batch.length
        const waits = ahead <= 0
        const isWritten = await this.#write(batch, calls, waits)
        if (waits) ahead = isWritten ? this.#waiting.all.size : 0
        overtakes = !overtakes && this.#waiting.items <= this.#writer.freeSpace
      }
  }

  /** Resolves with a function for the part of a write that a put fills. */
  async #measure(calls: readonly PutCall[]): Promise<(put: Put) => number> {
    const { zk, layout, folders } = this.#context
    const bytes = stepBytes(zk, layout.root, folders.lastAcl)
    const bytesMax = batchBytesMax(zk)
    const underQuota = (put: Put) => Math.max(bytesOf(put, bytes) / bytesMax, put.data.length / ITEMS_MAX_UNDER_QUOTA)
    const isOneWrite = calls.length === 1 || calls.reduce((sum, call) => sum + underQuota(call), 0) <= 1
    if (isOneWrite || (await mayHaveQuota(zk))) return underQuota
    // A client of `connect()` does not know its server's limit, and Apache ZooKeeper closes the connection above it.
    const { hasZxidChecks: isOfPeer } = internalsOf(zk)
    const dataMax = isOfPeer ? batchBytesMax(zk, DATA_BYTES_MAX) : bytesMax
    // Only the values get the larger limit, so a write has no more steps.
    return put => bytesOf(put, (bytes * dataMax) / bytesMax) / dataMax
  }

  /**
   * Resolves with whether one shared write has put the batch.
   * @param waits false to resolve before the store has that write
   */
  async #write(batch: readonly PutCall[], round: readonly PutCall[], waits = true): Promise<boolean> {
    const calls = batch.filter(call => this.#waiting.all.has(call))
    if (calls.length === 1) await this.#writeAlone(calls[0]!, round)
    if (calls.length <= 1) return false
    const written = calls[0]!.inContext(() => this.#writer.put(calls, whenAllAbort(calls), waits))
    try {
      await written
    } catch (error) {
      if (isUnknown(error)) for (const call of calls) this.#settle(call, written)
      else {
        for (const call of calls) call.isSent = false
        const half = calls.length >> 1
        await this.#write(calls.slice(0, half), round)
        await this.#write(calls.slice(half), round)
      }
      return false
    }
    if (waits) for (const call of calls) this.#settle(call, written)
    else this.#settleWhenStored(calls)
    return true
  }

  #settleWhenStored(calls: readonly PutCall[]): void {
    const { durability } = internalsOf(this.#context.zk)
    const stored = durability.stored(undefined).catch(error => Promise.reject(inDoubt(error)))
    for (const call of calls) this.#remove(call)
    // Until then, the signal of a call can still end it.
    const settle = (): void => {
      for (const { resolve } of calls) resolve(stored)
    }
    stored.then(settle, settle)
  }

  async #writeAlone(call: PutCall, round: readonly PutCall[]): Promise<void> {
    call.unlisten()
    this.#remove(call)
    const written = call.inContext(() => this.#writer.put([call], call.signal))
    call.resolve(written)
    try {
      await written
    } catch (error) {
      // Otherwise a full queue would take a round trip for each of them.
      if (isUnknown(error) || !REFUSALS_OF_ALL.some(code => hasCode(error, code))) return
      for (const other of round)
        if (this.#waiting.all.has(other) && needsAsMuch(other, call)) this.#settle(other, written)
    } finally {
      this.#waitsForRoom = false
    }
  }

  #remove(call: PutCall): void {
    this.#commits.delete(call)
    this.#waiting.delete(call)
  }

  #settle(call: PutCall, result: Promise<void>): void {
    this.#remove(call)
    call.resolve(result)
  }
}

/** Whether the ensemble has any quota, or does not tell. */
async function mayHaveQuota(zk: AnyClient): Promise<boolean> {
  const whole = internalsOf(zk).withoutChroot() as AnyClient
  const quotas = await whole.exists(QUOTAS).catch(() => undefined)
  return quotas?.numChildren !== 0
}

/** Whether a put has as many znodes as another one, and at least its bytes. */
function needsAsMuch(put: Put, other: Put): boolean {
  const isAlike = put.data.length === other.data.length && put.delay > 0 === other.delay > 0
  // A put with a key may need no room at all.
  return isAlike && put.hash === undefined && bytesOf(put, 0) >= bytesOf(other, 0)
}

/** The bytes of a put's steps. */
function bytesOf({ data, delay, hash }: Put, bytesOfStep: number): number {
  const steps = (hash === undefined ? 1 : KEYED_STEPS) + (delay === 0 ? 0 : 2)
  return data.reduce((sum, each) => sum + steps * bytesOfStep + (each?.length ?? 0), 0)
}

/** Each signal belongs to one call, so its listener goes with that call. */
function whenAllAbort(calls: readonly { readonly signal: AbortSignal }[]): AbortSignal {
  if (calls.some(({ signal }) => signal === NEVER_ABORTS)) return NEVER_ABORTS
  const all = new AbortController()
  let left = calls.length
  for (const { signal } of calls) onAbort(signal, () => --left === 0 && all.abort(signal.reason))
  return all.signal
}
