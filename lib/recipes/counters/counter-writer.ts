/**
 * Adds batches to a counter, each exactly once.
 * - Each batch has a znode below the counter, in which its transaction records the previous value. A retry reads it to
 *   learn whether the batch was applied, even in another session. The znode is deleted later.
 * - A batch that loses a race stores its sum in that znode, and the next writer applies it too. So a process far from
 *   the leader does not starve.
 */

import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { type CreateStepOptions, type MultiOp, op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { type Codec, text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { aclFor } from '../lease/protection.ts'
import { answered, inDoubt, Retry, untilDone } from '../lease/scope.ts'
import { type AnyClient, inContainers, uuid } from '../lease/znodes.ts'
import { type CountedZnode, checkTtlMark, digitsOf, lifeLeftMs, noteSeen } from './counter-expiry.ts'

/** Removes the batches of crashed processes. Retries stop after half of this time, so they still find their znode. */
const BATCH_TTL_MS = 1_200_000
const BATCH = 'batch-'
/** The most batches of other processes that one write applies. */
const OTHERS_MAX = 100
/** After so many writes without a read, one waits for its read. kazoo's compare-and-set succeeds only in that gap. */
const UNREAD_MAX = 4
/** Matches any version. On Apache ZooKeeper without ZOOKEEPER-4743, a znode has this version after 2³² - 1 writes. */
const ANY_VERSION = -1

/** A whole number in decimal digits, as kazoo writes it. A znode without data is 0. */
export const count: Codec<number> = Object.freeze({
  name: 'counter',
  encode: (value: number) => text.encode(`${value}`),
  decode: (bytes: Uint8Array) => {
    const digits = text.decode(bytes)
    const value = /^-?\d*$/.test(digits) ? Number(digits) : Number.NaN
    if (!Number.isSafeInteger(value)) throw new RangeError(`not a decimal safe integer: ${digits.slice(0, 40)}`)
    return value
  },
})

/** A batch in the tree that is not applied yet. */
interface Request {
  readonly path: string
  readonly sum: number
  /** The sum of the absolute amounts, which bounds the intermediate values. */
  readonly span: number
}

/** The counter after a write, without the znodes of this writer's batches. */
interface Written {
  readonly value: number
  readonly stat: Stat
  readonly acl: Acl | undefined
  /** How many writes in a row had no read before them. */
  readonly unread: number
}

/** Kept while the delete of the last batch is in flight, because a read would wait behind that. */
const justWritten = new WeakMap<CountedZnode, Written>()

export class CounterWriter {
  readonly #znode: CountedZnode
  readonly #zk: ReturnType<typeof inText>
  #kind: CreateStepOptions = { ttl: BATCH_TTL_MS }
  #acl: Acl | undefined
  /** The znode of the last batch. The next write deletes it. */
  #last: string | undefined
  #written: Written | undefined
  #unread = 0

  constructor(znode: CountedZnode) {
    this.#znode = znode
    this.#zk = inText(znode.zk)
  }

  /** Adds the amounts in one write and resolves with the previous value. An error has the outcome of the batch. */
  async write(amounts: readonly number[], cancelled?: AbortSignal): Promise<number> {
    const internals = internalsOf(this.#zk)
    const mine = joinPath(this.#znode.path, `${BATCH}${uuid(internals.random)}`)
    /** The time since which the batch may have been applied unnoticed. */
    let doubtSince: number | undefined
    const retry = new Retry(internals, undefined)
    // Only the first read can be cancelled. A write that was sent needs its retries and its clean-up.
    let first = cancelled && (this.#recall() ?? (await untilDone(internals, cancelled, () => this.#read(cancelled))))
    const attempt = async (): Promise<number | undefined> => {
      const { value = 0, stat } = first ?? this.#recall() ?? (await this.#read())
      first = undefined
      const own = doubtSince === undefined ? undefined : await this.#batchAt(mine)
      if (typeof own === 'number') {
        // Another process has applied this batch, so no write of this one has deleted the last.
        await internals.durability.stored(undefined)
        this.end()
        return own
      }
      const now = internals.clock.now()
      if (doubtSince !== undefined && now - doubtSince > BATCH_TTL_MS / 2) return undefined
      const known = (own === undefined ? 0 : 1) + (this.#last === undefined ? 0 : 1)
      const others = stat.numChildren > known ? await this.#requests(mine) : []
      try {
        const steps = this.#steps(mine, own !== undefined, amounts, value, stat.version, others)
        const [, after] = await this.#zk.multi(steps)
        if (this.#znode.ttl !== undefined) noteSeen(this.#znode, after as Stat)
        if (others.length === 0) this.#remember(valuesAfter(amounts, value).total, after as Stat)
        return value
      } catch (error) {
        if (!(error instanceof ZooKeeperError)) throw error
        if (error.outcome === 'unknown') doubtSince ??= now
        if (this.#adapts(error)) return retry.after(error).then(attempt)
        if (error.code === 'BAD_VERSION' && own === undefined) {
          doubtSince ??= now
          await this.#request(mine, amounts)
        }
        throw error
      }
    }
    try {
      const before = await untilDone(internals, undefined, attempt)
      if (before === undefined)
        throw new ZooKeeperError('OPERATION_TIMEOUT', `${this.#znode.path}: timed out retrying an unanswered addition`)
      this.#last = mine
      return before
    } catch (error) {
      throw doubtSince === undefined ? error : inDoubt(error)
    }
  }

  /** Deletes the znode of the last batch. */
  end(): void {
    const last = this.#last
    if (last === undefined) return
    const written = this.#written
    if (written !== undefined) justWritten.set(this.#znode, written)
    const forget = () => justWritten.get(this.#znode) === written && justWritten.delete(this.#znode)
    // If this fails, the TTL removes the znode.
    const remove = () => withoutStoreWait(this.#zk).delete(last, { ifExists: true }).finally(forget)
    answered(internalsOf(this.#zk), undefined, remove).catch(() => undefined)
  }

  #remember(value: number, stat: Stat): void {
    if (stat.version === ANY_VERSION || this.#unread >= UNREAD_MAX) return
    // Only a read finds out whether the counter has expired.
    if (this.#znode.ttl !== undefined) return
    const numChildren = stat.numChildren - (this.#last === undefined ? 1 : 2)
    this.#written = { value, stat: { ...stat, numChildren }, acl: this.#acl, unread: this.#unread }
  }

  /** What the former writer has left, for one attempt. If it is out of date, the check of the version fails. */
  #recall(): Written | undefined {
    const written = justWritten.get(this.#znode)
    justWritten.delete(this.#znode)
    this.#written = undefined
    this.#unread = written === undefined ? 0 : written.unread + 1
    this.#acl ??= written?.acl
    return written
  }

  /** The counter's version guards all steps, because the batches were read after it. */
  #steps(
    mine: string,
    requested: boolean,
    amounts: readonly number[],
    before: number,
    version: number,
    others: readonly Request[],
  ): MultiOp<string>[] {
    let { total } = valuesAfter(amounts, before)
    const answers: MultiOp<string>[] = []
    for (const { path, sum, span } of others)
      if (Number.isSafeInteger(Math.abs(total) + span)) {
        answers.push(op.set(path, `${total}`))
        total += sum
      }
    return [
      requested ? op.set(mine, `${before}`) : op.create(mine, `${before}`, { ...this.#kind, acl: this.#acl }),
      op.set(this.#znode.path, digitsOf(this.#znode, total), { version }),
      ...(this.#last === undefined ? [] : [op.delete(this.#last)]),
      ...answers,
      // A second write passes over that version, so that the next writer's check works.
      ...(version + 1 === ANY_VERSION ? [op.set(this.#znode.path, digitsOf(this.#znode, total))] : []),
    ]
  }

  /** Adjusts the next attempt to this error. Returns false if it cannot. */
  #adapts({ code, index }: ZooKeeperError): boolean {
    if (index === 0 && code === 'UNIMPLEMENTED') {
      // TTL znodes are disabled, so the batch of a crashed process stays in the tree.
      this.#kind = {}
      return true
    }
    // The counter or a batch was deleted.
    if (code === 'NO_NODE' && index === 2) this.#last = undefined
    // NODE_EXISTS: an earlier attempt created the batch.
    return code === 'NO_NODE' || code === 'NODE_EXISTS'
  }

  /** Stores a batch for the next writer to apply. */
  async #request(path: string, amounts: readonly number[]): Promise<void> {
    const sum = amounts.reduce((total, amount) => total + amount, 0)
    const span = amounts.reduce((total, amount) => total + Math.abs(amount), 0)
    if (!Number.isSafeInteger(span)) return
    try {
      await withoutStoreWait(this.#zk).create(path, `${sum} ${span}`, {
        ...this.#kind,
        acl: this.#acl,
        ifMissing: true,
      })
    } catch (error) {
      // The counter was deleted. The next attempt creates it.
      if (!hasCode(error, 'NO_NODE')) throw error
    }
  }

  /** The pending batches of other processes. */
  async #requests(mine: string): Promise<Request[]> {
    const names = await this.#zk.getChildren(this.#znode.path)
    const paths = names.filter(name => name.startsWith(BATCH)).map(name => joinPath(this.#znode.path, name))
    const others = paths.filter(path => path !== mine && path !== this.#last)
    // The applied batches that crashed processes have left must not hide the same requests from every write.
    const from = others.length > OTHERS_MAX ? internalsOf(this.#zk).random.uint32() % others.length : 0
    const chosen = [...others.slice(from), ...others.slice(0, from)].slice(0, OTHERS_MAX)
    const batches = await Promise.all(chosen.map(path => this.#batchAt(path)))
    return batches.filter(batch => typeof batch === 'object')
  }

  /** Reads a batch: the previous value if it was applied, otherwise the request. */
  async #batchAt(path: string): Promise<Request | number | undefined> {
    try {
      const [first, span] = ((await this.#zk.get(path)).value ?? '').split(' ').map(Number)
      return span === undefined ? first : { path, sum: first!, span }
    } catch (error) {
      if (hasCode(error, 'NO_NODE')) return undefined
      throw error
    }
  }

  /** Creates the counter if it is missing. One that has expired has the value 0. */
  async #read(signal?: AbortSignal) {
    const { zk, path, ttl, acl: option } = this.#znode
    const counter = zk.withCodec(count)
    const [acl, found] = await Promise.all([
      this.#acl ?? aclFor(zk, path, signal, option),
      counter.get(path, { signal }).catch(error => {
        if (!hasCode(error, 'NO_NODE')) throw error
      }),
    ])
    this.#acl = acl
    if (found) checkTtlMark(this.#znode, found.value, found.stat)
    if (ttl !== undefined && found?.value && (await lifeLeftMs(this.#znode, found.stat)) <= 0)
      return { ...found, value: 0 }
    const create = async () => {
      await this.#zk.create(path, digitsOf(this.#znode, 0), { ifMissing: true, ttl, acl })
      const created = await counter.get(path)
      checkTtlMark(this.#znode, created.value, created.stat)
      return created
    }
    return found ?? inContainers(counter, path, new AbortController().signal, create, acl)
  }
}

const inText = (zk: AnyClient) => zk.withCodec(text)

/** The value after each addition. An addition that would exceed the safe integer range is skipped: undefined. */
export function valuesAfter(amounts: readonly number[], before: number) {
  let total = before
  const each = amounts.map(amount => {
    if (!Number.isSafeInteger(total + amount)) return undefined
    total += amount
    return total
  })
  return { each, total }
}
