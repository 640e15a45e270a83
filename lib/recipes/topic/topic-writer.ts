/**
 * Publishes the messages of one `Topic` object, in the order of the calls, each once.
 * - One write is in flight at a time. Messages that come meanwhile share the next one.
 * - The writes of a burst share their wait for the store, if it has just confirmed one.
 * - Publishers do not conflict, since the ensemble numbers the messages.
 * - A publisher trims the backlog before its next write, so the backlog is bounded at any rate.
 */

import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { onAbort } from '../../platform/waits.ts'
import { bytesAtOnce } from '../lease/concurrency-limit.ts'
import { inOneSession, once } from '../lease/once.ts'
import { aclFor } from '../lease/protection.ts'
import { answered, inDoubt, isUnknown, Retry, untilDone } from '../lease/scope.ts'
import { SharedWork } from '../lease/shared-work.ts'
import { type AnyClient, childrenOf, inContainers, uuid } from '../lease/znodes.ts'
import { numbersIn, type TopicLayout } from './topic-layout.ts'

const MESSAGE_BYTES_MAX = 65_536
const WAITING_MAX = 10_000
const BATCH_MAX = 100
/** Half of a frame. */
const BATCH_BYTES_MAX = 8 * MESSAGE_BYTES_MAX
const DELETES_MAX = 500
/** The backlog may grow by this part before it is trimmed. So a message costs ten names of a listing. */
const SLACK = 0.1
const WARNING_INTERVAL_MS = 3_600_000
const NEVER = new AbortController().signal

interface Message {
  readonly data: Uint8Array | undefined
  readonly signal: AbortSignal
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

export class TopicWriter {
  readonly #zk: Client
  readonly #internals: ClientInternals
  readonly #layout: TopicLayout
  readonly #backlog: number
  readonly #aclOption: Acl | undefined
  readonly #waiting = new Set<Message>()
  readonly #work: SharedWork
  readonly #warnings = new RateLimit(WARNING_INTERVAL_MS)
  #acl: Acl | undefined
  #isWriting = false

  constructor(zk: AnyClient, layout: TopicLayout, backlog: number, acl: Acl | undefined) {
    this.#zk = zk.withCodec(raw)
    this.#internals = internalsOf(zk)
    this.#work = new SharedWork(this.#internals.clock)
    this.#layout = layout
    this.#backlog = backlog
    this.#aclOption = acl
  }

  /** When `signal` aborts, it rejects with the outcome `unknown` if the message is already part of a write. */
  publish(data: Uint8Array | undefined, signal: AbortSignal): Promise<void> {
    const path = this.#layout.root
    if (data !== undefined && data.length > MESSAGE_BYTES_MAX) {
      const message = `${path}: a message has ${data.length} bytes, and may have ${MESSAGE_BYTES_MAX}`
      throw new ZooKeeperError('DATA_TOO_LARGE', message, { path })
    }
    if (this.#waiting.size >= WAITING_MAX) {
      const message = `${path}: ${WAITING_MAX} messages wait to be published. Await them before you publish more.`
      throw new ZooKeeperError('OVERLOADED', message, { path })
    }
    return new Promise((resolve, reject) => {
      const message = { data, signal, resolve, reject }
      this.#waiting.add(message)
      onAbort(signal, () => reject(this.#waiting.delete(message) ? signal.reason : inDoubt(signal.reason)))
      if (!this.#isWriting) void this.#run()
    })
  }

  async #run(): Promise<void> {
    this.#isWriting = true
    // Messages of the same event-loop turn join the first write.
    await undefined
    // A write that does not wait is not refused in an outage. So only messages that waited at a confirmation go on.
    for (let ahead = 0; this.#waiting.size > 0;) {
      const batch = this.#nextBatch()
      ahead -= batch.length
      const waits = ahead < 0 || this.#waiting.size === 0
      const isWritten = await this.#publishAll(batch, waits)
      if (waits) ahead = isWritten ? this.#waiting.size : 0
    }
    this.#isWriting = false
  }

  /**
   * Resolves with whether one write has published the batch. Never rejects.
   * @param waits false to resolve before the store has the write. The calls still wait for that.
   */
  async #publishAll(batch: readonly Message[], waits: boolean): Promise<boolean> {
    try {
      const calls = batch.map(({ signal }) => signal)
      const size = await this.#work.run(calls, cancelled => this.#write(batch, waits, cancelled))
      if (waits) for (const { resolve } of batch) resolve()
      else this.#settleWhenStored(batch)
      if (size === undefined || size > this.#backlog * (1 + SLACK)) await this.#trim()
      return true
    } catch (error) {
      if (needsSplit(batch, error)) for (const half of halvesOf(batch)) await this.#publishAll(half, waits)
      else for (const { reject } of batch) reject(error)
      return false
    }
  }

  #settleWhenStored(batch: readonly Message[]): void {
    const stored = this.#internals.durability.stored(undefined)
    for (const { resolve, reject } of batch) stored.then(resolve, error => reject(inDoubt(error)))
  }

  #nextBatch(): Message[] {
    const batch: Message[] = []
    const bytesMax = bytesAtOnce(this.#internals, BATCH_BYTES_MAX)
    let bytes = 0
    for (const message of this.#waiting) {
      bytes += message.data?.length ?? 0
      if (batch.length === BATCH_MAX || (bytes > bytesMax && batch.length > 0)) break
      batch.push(message)
      this.#waiting.delete(message)
    }
    return batch
  }

  /** Resolves with the number of messages in the topic, or with undefined if that answer was lost. */
  async #write(
    batch: readonly Message[],
    waits: boolean,
    signal: AbortSignal | undefined,
  ): Promise<number | undefined> {
    const internals = this.#internals
    const { messages } = this.#layout
    for (const retry = new Retry(internals, undefined); ;) {
      try {
        this.#acl ??= await aclFor(this.#zk, messages, signal, this.#aclOption)
        return await this.#attempt(batch, this.#acl, waits, signal)
      } catch (error) {
        if (isUnknown(error)) throw error
        if (hasCode(error, 'SESSION_EXPIRED')) await internals.nextSession({ signal })
        else if (hasCode(error, 'NO_NODE')) await retry.after(error).then(() => this.#createFolder())
        else throw hasCode(error, 'NODE_EXISTS') ? this.#exhausted(error) : error
      }
    }
  }

  async #attempt(
    batch: readonly Message[],
    acl: Acl,
    waits: boolean,
    signal: AbortSignal | undefined,
  ): Promise<number | undefined> {
    const zk = waits ? this.#zk : withoutStoreWait(this.#zk)
    const internals = this.#internals
    const layout = this.#layout
    const receipt = layout.receipt(uuid(internals.random))
    let size: number | undefined
    const write = inOneSession(internals, async () => {
      const results = await zk.multi(
        [
          op.create<Uint8Array>(receipt, undefined, { ephemeral: true, acl }),
          op.set<Uint8Array>(layout.messages),
          ...batch.map(({ data }) => op.create(layout.prefix, data, { sequential: true, acl })),
        ],
        { signal },
      )
      size = results[1].numChildren + batch.length
    })
    // If this fails, the receipt goes with the session.
    const discardReceipt = () =>
      void answered(internals, undefined, () => zk.delete(receipt, { ifExists: true })).catch(() => undefined)
    try {
      await once(internals, signal ?? NEVER, 'NODE_EXISTS', write, waits)
    } catch (error) {
      if (signal?.aborted && isUnknown(error)) discardReceipt()
      throw error
    }
    discardReceipt()
    return size
  }

  /** The messages follow, and their wait for the store covers the folder. */
  #createFolder(): Promise<unknown> {
    const { messages } = this.#layout
    const acl = this.#acl!
    const zk = withoutStoreWait(this.#zk)
    const create = () => zk.create(messages, undefined, { ifMissing: true, acl })
    return untilDone(this.#internals, undefined, () => inContainers(zk, messages, NEVER, create, acl))
  }

  /** Never rejects. */
  async #trim(): Promise<void> {
    const { messages, root } = this.#layout
    const internals = this.#internals
    /** The messages that were too old at the first listing. Later ones are left to their own publishers. */
    let old: readonly number[] | undefined
    const attempt = async (): Promise<void> => {
      const listed = numbersIn(await childrenOf(this.#zk, messages, NEVER))
      const kept = new Set(listed)
      old = old?.filter(number => kept.has(number)) ?? listed.slice(0, -this.#backlog)
      if (listed.length <= this.#backlog * (1 + SLACK)) return
      for (let at = 0; at < old.length; at += DELETES_MAX) await this.#delete(old.slice(at, at + DELETES_MAX))
    }
    for (const retry = new Retry(internals, undefined); ;) {
      const before = old?.length
      try {
        return await untilDone(internals, undefined, attempt)
      } catch (error) {
        if (hasCode(error, 'CLOSED') || hasCode(error, 'SESSION_EXPIRED')) return
        if (!hasCode(error, 'NO_NODE')) {
          if (this.#warnings.admit(internals.clock.now()) > 0)
            internals.warn(`The backlog of the topic ${root} grows without a bound: ${reasonIn(error)}`, { path: root })
          return
        }
        // Another publisher has trimmed meanwhile, perhaps by an earlier listing. That progress needs no back-off.
        if (old?.length === before) await retry.after(error)
      }
    }
  }

  async #delete(numbers: readonly number[]): Promise<void> {
    try {
      await withoutStoreWait(this.#zk).multi(numbers.map(number => op.delete(this.#layout.message(number))))
    } catch (error) {
      if (!needsSplit(numbers, error)) throw error
      for (const half of halvesOf(numbers)) await this.#delete(half)
    }
  }

  /** The numbers of Apache ZooKeeper do not wrap. */
  #exhausted(cause: unknown): ZooKeeperError {
    const { root, messages } = this.#layout
    const message = `${root}: the server has no numbers beyond 2³¹ messages. Delete ${messages} to begin again.`
    return new ZooKeeperError('QUOTA_EXCEEDED', message, { path: root, cause })
  }
}

/** The steps of one write must fit into `dataBytesMax` together. */
function needsSplit(steps: readonly unknown[], error: unknown): boolean {
  return steps.length > 1 && hasCode(error, 'DATA_TOO_LARGE') && !isUnknown(error)
}

function halvesOf<T>(steps: readonly T[]): (readonly T[])[] {
  const middle = steps.length >>> 1
  return [steps.slice(0, middle), steps.slice(middle)]
}
