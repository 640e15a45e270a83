/**
 * Adds batches to a counter, each exactly once.
 * - A batch has a znode of its own below the counter. The transaction that adds it writes the value before it there. So
 *   a repetition finds out whether the batch counts, also in another session. Later the znode is deleted.
 * - A batch that has lost a race leaves its sum there, and the next process that writes adds it too. So a process far
 *   from the leader does not starve.
 */

import { type CreateStepOptions, type MultiOp, op } from '../../client/calls/transaction.js'
import { portsOf } from '../../client/session/client-internals.js'
import { type Codec, text } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { untilDone } from '../lease/attempts.js'
import { inDoubt } from '../lease/once.js'
import { uuid } from '../lease/protected-names.js'
import { answered } from '../lease/scope.js'
import { type AnyClient, inContainers } from '../lease/znodes.js'

/** For the znodes of processes that crash. A batch is repeated for half of this time, so a repetition finds its znode. */
const BATCH_TTL_MS = 1_200_000
const BATCH = 'batch-'
/** How many batches of other processes one write adds. */
const OTHERS_MAX = 100

/** A whole number in digits, as kazoo writes it. A znode without data is 0. */
export const count: Codec<number> = Object.freeze({
  name: 'counter',
  encode: (value: number) => text.encode(`${value}`),
  decode: (bytes: Uint8Array) => {
    const digits = text.decode(bytes)
    const value = /^-?\d*$/.test(digits) ? Number(digits) : Number.NaN
    if (!Number.isSafeInteger(value)) throw new RangeError(`not a safe integer in digits: ${digits.slice(0, 40)}`)
    return value
  },
})

export interface CountedZnode {
  readonly zk: AnyClient
  readonly path: string
  /** In ms. Undefined for a znode that stays. */
  readonly ttl: number | undefined
}

/** A batch that waits in the tree. */
interface Request {
  readonly path: string
  readonly sum: number
  /** The sum of the absolute amounts: how far the value may move in between. */
  readonly span: number
}

export class CounterWriter {
  readonly #znode: CountedZnode
  readonly #zk: ReturnType<typeof inText>
  #kind: CreateStepOptions = { ttl: BATCH_TTL_MS }
  /** The znode of the last batch. The next write deletes it. */
  #last: string | undefined

  constructor(znode: CountedZnode) {
    this.#znode = znode
    this.#zk = inText(znode.zk)
  }

  /** Adds the amounts in one write. Resolves with the value before them. An error tells whether they may count. */
  async write(amounts: readonly number[]): Promise<number> {
    const ports = portsOf(this.#zk)
    const mine = joinPath(this.#znode.path, `${BATCH}${uuid(ports.random)}`)
    /** Since when the batch may count without this process knowing. */
    let doubtSince: number | undefined
    const attempt = async (): Promise<number | undefined> => {
      const { value = 0, stat } = await this.#read()
      const own = doubtSince === undefined ? undefined : await this.#batchAt(mine)
      if (typeof own === 'number') return own
      const now = ports.clock.now()
      if (doubtSince !== undefined && now - doubtSince > BATCH_TTL_MS / 2) return undefined
      const known = (own === undefined ? 0 : 1) + (this.#last === undefined ? 0 : 1)
      const others = stat.numChildren > known ? await this.#requests(mine) : []
      try {
        await this.#zk.multi(this.#steps(mine, own !== undefined, amounts, value, stat.version, others))
        return value
      } catch (error) {
        if (!(error instanceof ZooKeeperError)) throw error
        if (error.outcome === 'unknown') doubtSince ??= now
        if (this.#adapts(error)) return attempt()
        if (error.code === 'BAD_VERSION' && own === undefined) {
          doubtSince ??= now
          await this.#request(mine, amounts)
        }
        throw error
      }
    }
    try {
      const before = await untilDone(ports, undefined, attempt)
      if (before === undefined)
        throw new ZooKeeperError('OPERATION_TIMEOUT', `${this.#znode.path}: there was no answer for too long`)
      this.#last = mine
      return before
    } catch (error) {
      throw doubtSince === undefined ? error : inDoubt(error)
    }
  }

  /** Deletes what the last write has left. */
  end(): void {
    const last = this.#last
    if (last === undefined) return
    // If this fails, the TTL ends it.
    answered(portsOf(this.#zk), undefined, () => this.#zk.delete(last, { ifExists: true })).catch(() => undefined)
  }

  /** The version of the counter guards all steps: the batches were read after it. */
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
      requested ? op.set(mine, `${before}`) : op.create(mine, `${before}`, this.#kind),
      op.set(this.#znode.path, `${total}`, { version }),
      ...(this.#last === undefined ? [] : [op.delete(this.#last)]),
      ...answers,
    ]
  }

  /** Whether the next attempt does without what the ensemble has refused. */
  #adapts({ code, index }: ZooKeeperError): boolean {
    if (index === 0 && code === 'UNIMPLEMENTED') {
      // TTL znodes are switched off. Then the znode of a process that crashes stays.
      this.#kind = {}
      return true
    }
    // The counter was deleted, or a batch.
    if (code === 'NO_NODE' && index === 2) this.#last = undefined
    // An earlier attempt has written the batch.
    return code === 'NO_NODE' || code === 'NODE_EXISTS'
  }

  /** Leaves a batch for the next process that writes. */
  async #request(path: string, amounts: readonly number[]): Promise<void> {
    const sum = amounts.reduce((total, amount) => total + amount, 0)
    const span = amounts.reduce((total, amount) => total + Math.abs(amount), 0)
    if (!Number.isSafeInteger(span)) return
    try {
      await this.#zk.create(path, `${sum} ${span}`, { ...this.#kind, ifMissing: true })
    } catch (error) {
      // The counter was deleted. The next attempt creates it.
      if (!hasCode(error, 'NO_NODE')) throw error
    }
  }

  /** The batches of other processes that wait. */
  async #requests(mine: string): Promise<Request[]> {
    const names = await this.#zk.getChildren(this.#znode.path)
    const paths = names.filter(name => name.startsWith(BATCH)).map(name => joinPath(this.#znode.path, name))
    const others = paths.filter(path => path !== mine && path !== this.#last).slice(0, OTHERS_MAX)
    const batches = await Promise.all(others.map(path => this.#batchAt(path)))
    return batches.filter(batch => typeof batch === 'object')
  }

  /** What is at the znode of a batch: the value before it if it counts, or the request. */
  async #batchAt(path: string): Promise<Request | number | undefined> {
    try {
      const [first, span] = ((await this.#zk.get(path)).value ?? '').split(' ').map(Number)
      return span === undefined ? first : { path, sum: first!, span }
    } catch (error) {
      if (hasCode(error, 'NO_NODE')) return undefined
      throw error
    }
  }

  #read() {
    const { zk, path, ttl } = this.#znode
    const counter = zk.withCodec(count)
    return inContainers(counter, path, new AbortController().signal, async () => {
      if ((await counter.exists(path)) === undefined) await counter.create(path, 0, { ifMissing: true, ttl })
      return counter.get(path)
    })
  }
}

const inText = (zk: AnyClient) => zk.withCodec(text)

/** The value after each addition. Undefined for one that would leave the safe integers: it is left out. */
export function valuesAfter(amounts: readonly number[], before: number) {
  let total = before
  const each = amounts.map(amount => {
    if (!Number.isSafeInteger(total + amount)) return undefined
    total += amount
    return total
  })
  return { each, total }
}
