/** The steps of the puts that share a write. Of several puts with one key, only the last has steps. */
import { type MultiOp, op } from '../../../client/calls/transaction.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { raw } from '../../../client/values/codec.ts'
import type { Acl } from '../../../model/tree/acl.ts'
import type { TimeBounds } from '../../lease/leader-time.ts'
import { answered } from '../../lease/scope.ts'
import { type AnyClient, uuid } from '../../lease/znodes.ts'
import type { QueueContext } from '../queue-context.ts'
import { addsItem, type KeyState, putSteps, readKeys } from '../queue-keys.ts'
import { delayedEntry, entryPrefix, lengthData } from '../queue-layout.ts'

export interface CheckedPutOptions {
  readonly priority: number
  /** In ms. */
  readonly delay: number
  /** Of its key. Such a put has one value. */
  readonly hash: string | undefined
}

export interface Put extends CheckedPutOptions {
  readonly signal: AbortSignal
  /** The encoded values. */
  readonly data: readonly (Uint8Array | undefined)[]
  /** Whether a transaction with its items has been sent. */
  isSent: boolean
}

export class PutSteps {
  /** The client whose codec fits the steps. */
  readonly zk: AnyClient
  readonly #context: QueueContext
  readonly #puts: readonly Put[]
  readonly #acl: Acl
  readonly #now: TimeBounds | undefined
  /** Makes the names of delayed items unique. */
  readonly #random: string | undefined
  #keys = new Map<string, KeyState>()

  static async prepare(context: QueueContext, puts: readonly Put[], acl: Acl, signal: AbortSignal) {
    const now = puts.some(({ delay }) => delay > 0) ? await context.time.now(signal) : undefined
    return new PutSteps(context, puts, acl, now)
  }

  private constructor(context: QueueContext, puts: readonly Put[], acl: Acl, now: TimeBounds | undefined) {
    const { durableZk: zk } = context
    this.#context = context
    this.#puts = puts
    this.#acl = acl
    this.#now = now
    this.#random = now && uuid(internalsOf(zk).random).slice(0, 8)
    this.zk = zk.withCodec(raw)
  }

  /** Call it before `toSend`. Resolves with the number of items that the steps add, and of the keys in the queue. */
  async readKeys(signal: AbortSignal): Promise<{ readonly added: number; readonly keys: number }> {
    const { zk, layout } = this.#context
    const internals = internalsOf(zk)
    const hashes = [...new Set(this.#puts.flatMap(({ hash }) => hash ?? []))]
    const withoutKey = this.#puts.reduce((sum, { hash, data }) => sum + (hash === undefined ? data.length : 0), 0)
    if (hashes.length === 0) return { added: withoutKey, keys: 0 }
    const [folder, keys] = await Promise.all([
      answered(internals, signal, () => zk.exists(layout.keys, { signal })),
      readKeys(this.#context, hashes, signal),
    ])
    // The first key creates the folder, so a queue without keys needs no right for that.
    const create = () => zk.create(layout.keys, undefined, { ifMissing: true, acl: this.#acl, signal })
    if (folder === undefined) await answered(internals, signal, create)
    this.#keys = keys
    return { added: withoutKey + [...keys.values()].filter(addsItem).length, keys: folder?.numChildren ?? 0 }
  }

  /**
   * Call it just before the write. It leaves out the puts that have given up.
   * @param firstNumber the next sequence number of `entries/`
   */
  toSend(firstNumber: number): MultiOp<unknown>[] {
    const { layout } = this.#context
    const [acl, now] = [this.#acl, this.#now]
    const last = new Map(
      this.#puts.flatMap(put => (put.hash === undefined || put.signal.aborted ? [] : [[put.hash, put]])),
    )
    let number = firstNumber
    let delayed = 0
    return this.#puts.flatMap((put): MultiOp<unknown>[] => {
      if (put.signal.aborted) return []
      put.isSent = true
      const { priority, delay, hash, data: values } = put
      if (hash !== undefined) {
        if (last.get(hash) !== put) return []
        const key = this.#keys.get(hash)!
        const value = { data: values[0], priority, delay, now }
        const steps = putSteps(this.#context, key, value, { acl, number })
        if (steps.some(({ kind, path }) => kind === 'create' && path.startsWith(`${layout.entries}/`))) number++
        return steps
      }
      number += values.length
      if (delay === 0) {
        const path = layout.entry(entryPrefix(priority))
        return values.map(value => op.create(path, value, { sequential: true, acl }))
      }
      return values.flatMap(value => {
        const name = delayedEntry(
          priority,
          now!.latest + delay,
          `${this.#random}-${String(delayed++).padStart(3, '0')}`,
        )
        return [
          ...layout.park(name, now!, delay, acl, lengthData(now!, delay)),
          op.create(layout.entry(name), value, { acl }),
        ]
      })
    })
  }
}
