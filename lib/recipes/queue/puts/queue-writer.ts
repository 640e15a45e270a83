/**
 * Puts items into a queue, each once, and never more than `sizeMax`.
 * - A put first reserves room with a sequential znode in `puts/`. It counts the items and all earlier reservations.
 *   So the puts of many processes need no lock, and wait for each other only at the limit.
 * - The transaction that creates the items deletes the reservation. So a retry finds out whether it took effect.
 * - A put with no other in flight needs one write. That checks that `puts/` is unchanged, and leaves a receipt there.
 * - Puts that share a write (shared-puts.ts) count as one put here, which does not wait for room.
 * - A put with a key reads the key's item just before its write, and begins again if that has changed.
 * - Calls of `put` must not overlap.
 */
import { sameChildren } from '../../../client/calls/recipe-calls.ts'
import { type MultiOp, op } from '../../../client/calls/transaction.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { raw } from '../../../client/values/codec.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import type { Acl } from '../../../model/tree/acl.ts'
import { joinPath, nameOf, parentOf } from '../../../model/tree/path.ts'
import { NEVER_ABORTS } from '../../../platform/waits.ts'
import { noteRemoval } from '../../lease/abandoned.ts'
import { createContenders, type OwnContender } from '../../lease/contender.ts'
import { type Attempt, FastPath } from '../../lease/fast-path.ts'
import { inOneSession, once } from '../../lease/once.ts'
import { answered, beforeWaiting, inDoubt, isUnknown, Retry, sleep, unlessAborted } from '../../lease/scope.ts'
import { compareSequence } from '../../lease/sequence.ts'
import { type AnyClient, settledPaths, uuid } from '../../lease/znodes.ts'
import { isConflict } from '../item-states.ts'
import type { QueueContext } from '../queue-context.ts'
import { sweepAllKeys } from '../queue-keys.ts'
import { nextNumber, reservationLabel, reservationOf } from '../queue-layout.ts'
import { type Put, PutSteps } from './put-steps.ts'

/** How long a receipt waits for the next put to delete it. A write of its own delays the client's next reads. */
const RECEIPT_KEPT_MS = 20
/** How often a shared write is repeated after a conflict at a key, before its puts are split. */
const SHARED_CONFLICTS_MAX = 2
/** A put sweeps the keys when they are this many more than twice the items. */
const UNUSED_KEYS_MAX = 16

type Puts = readonly Put[]
type Prepare = (acl: Acl) => Promise<PutSteps>

/** The queue at one moment. */
interface Listing {
  readonly size: number
  /** The sequence number of the next item. */
  readonly number: number
  /** For each reservation, the number of items in the earlier ones. */
  readonly ahead: ReadonlyMap<string, number>
  /** The Stat of `puts/`. */
  readonly stat: Stat
}

export class QueueWriter {
  readonly #context: QueueContext
  readonly #sizeMax: number
  readonly #waitsForRoom: () => void
  readonly #fastPath: FastPath
  /** The receipt that is not being deleted yet. */
  #receipt: string | undefined
  /** The number of items at the last listing. */
  #size = 0
  #freeSpace = 0
  #isSweeping = false

  constructor(context: QueueContext, sizeMax: number, waitsForRoom: () => void) {
    this.#waitsForRoom = waitsForRoom
    this.#context = context
    this.#sizeMax = sizeMax
    this.#fastPath = new FastPath(internalsOf(context.zk))
  }

  /** How many more items fitted after the last put. 0 if that has failed. */
  get freeSpace(): number {
    return this.#freeSpace
  }

  /**
   * Rejects with QUEUE_FULL, with the error of the write, and with the reason of `signal`.
   * @param waits false to resolve before the store has the write
   */
  async put(puts: Puts, signal: AbortSignal, waits = true): Promise<void> {
    const context = waits ? this.#context : { ...this.#context, durableZk: this.#context.zk }
    const prepare = (acl: Acl) => PutSteps.prepare(context, puts, acl, signal)
    this.#freeSpace = 0
    await this.#fastPath.run(
      signal,
      () => this.#putUncontended(prepare, signal),
      () => this.#putReserved(puts, prepare, signal),
    )
    this.#freeSpace = this.#sizeMax - this.#size - countOf(puts)
  }

  async #putUncontended(prepare: Prepare, signal: AbortSignal): Promise<Attempt<void>> {
    const { layout, folders } = this.#context
    const internals = internalsOf(this.#context.zk)
    const former = this.#receipt === undefined ? [] : [this.#receipt]
    const receipt = joinPath(layout.puts, uuid(internals.random))
    let leftOver = former
    let isSent = false
    this.#receipt = undefined
    try {
      const acl = await folders.acl(signal)
      const items = await prepare(acl)
      const { size, number, ahead, stat } = await this.#list(signal)
      if (ahead.size > 0 || size + (await this.#added(items, signal)) > this.#sizeMax) return 'busy'
      // The check comes first, because the receipt changes `puts/`.
      const all = [
        sameChildren(layout.puts, stat),
        op.create(receipt, undefined, { ephemeral: true, acl }),
        ...former.map(path => op.delete(path)),
        ...items.toSend(number),
      ]
      isSent = true
      if (!(await this.#writeWithReceipt(items.zk, all, receipt, signal))) return 'conflict'
      leftOver = []
      void this.#keep(receipt)
      return { result: undefined }
    } catch (error) {
      // The way with a reservation retries, or reports the error.
      if (!isSent) return 'busy'
      leftOver = [...former, receipt]
      throw error
    } finally {
      for (const path of leftOver) this.#discard(path)
    }
  }

  /** Resolves with whether the write took effect. Rejects only if that is unknown. */
  async #writeWithReceipt(
    zk: AnyClient,
    steps: readonly MultiOp<unknown>[],
    receipt: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    const internals = internalsOf(zk)
    const { session } = internals
    try {
      await zk.multi(steps, { signal })
      return true
    } catch (error) {
      if (!isUnknown(error)) return false
    }
    try {
      const found = await settledPaths(zk, parentOf(receipt), nameOf(receipt), signal)
      if (found.length > 0) await internals.durability.stored(undefined, signal)
      if (found.length > 0 || (session !== undefined && internals.session === session)) return found.length > 0
      throw new ZooKeeperError('SESSION_EXPIRED', 'the session ended before the write was answered')
    } catch (error) {
      throw inDoubt(error)
    }
  }

  async #keep(receipt: string): Promise<void> {
    this.#receipt = receipt
    await sleep(internalsOf(this.#context.zk), RECEIPT_KEPT_MS)
    if (this.#receipt !== receipt) return
    this.#receipt = undefined
    this.#discard(receipt)
  }

  /** If this fails, the receipt goes with the session. */
  #discard(receipt: string): void {
    const { zk } = this.#context
    answered(internalsOf(zk), undefined, () => zk.delete(receipt, { ifExists: true })).catch(() => undefined)
  }

  async #putReserved(puts: Puts, prepare: Prepare, signal: AbortSignal): Promise<void> {
    const { zk, folders } = this.#context
    const hasKey = puts.some(({ hash }) => hash !== undefined)
    let conflicts = 0
    for (const retry = new Retry(internalsOf(zk), signal); ;) {
      try {
        return await this.#attempt(puts, prepare, await folders.acl(signal), signal)
      } catch (error) {
        // The write has found its reservation, so no earlier one has taken effect, even if its answer was lost.
        if (hasKey && isConflict(error)) {
          if (puts.length > 1 && ++conflicts > SHARED_CONFLICTS_MAX)
            throw new ZooKeeperError('BAD_VERSION', 'the item of a key keeps changing', { cause: error })
        } else if (!hasCode(error, 'NO_NODE') || isUnknown(error)) throw error
        await retry.after(error)
        // The reservation or a folder may be gone.
        if (hasCode(error, 'NO_NODE')) await folders.restore(signal)
      }
    }
  }

  async #attempt(puts: Puts, prepare: Prepare, acl: Acl, signal: AbortSignal): Promise<void> {
    const { zk, layout } = this.#context
    const count = countOf(puts)
    // A full queue refuses without a write.
    const withoutKey = countOf(puts.filter(({ hash }) => hash === undefined))
    if (this.#size + withoutKey > this.#sizeMax) await this.#checkSize(await this.#list(signal), withoutKey, signal)
    const items = await prepare(acl)
    const joining = { parents: [layout.puts], label: reservationLabel(count), data: '', acl, parentsExist: true }
    const reservation = (await createContenders(zk, joining, signal))[0]!
    try {
      const { number } = await this.#room(reservation.name, puts, items, signal)
      await this.#write(reservation, items, number, signal)
    } catch (error) {
      // If this fails, the reservation goes with the session.
      const left = reservation.leave().catch(() => undefined)
      noteRemoval(zk, [layout.puts], left)
      if (hasCode(error, 'QUEUE_FULL')) await unlessAborted(signal, left)
      throw error
    }
  }

  /** Resolves when the items fit beside those of all earlier reservations. */
  async #room(name: string, puts: Puts, items: PutSteps, signal: AbortSignal): Promise<Listing> {
    const { zk, layout } = this.#context
    for (const retry = new Retry(internalsOf(zk), signal); ;) {
      const listing = await this.#list(signal)
      const ahead = listing.ahead.get(name)
      if (ahead === undefined) throw this.#lost()
      const count = await this.#added(items, signal)
      await this.#checkSize(listing, count, signal)
      if (count === 0 || listing.size + ahead + count <= this.#sizeMax) return listing
      const full = new ZooKeeperError('QUEUE_FULL', `${layout.root}: puts in flight have reserved all room`)
      if (puts.length > 1) throw full
      // The earlier puts may still fail.
      beforeWaiting(signal)
      this.#waitsForRoom()
      await retry.after(full)
    }
  }

  /** By how many items the write makes the queue longer. Call it after `#list`. */
  async #added(items: PutSteps, signal: AbortSignal): Promise<number> {
    const { added, keys } = await items.readKeys(signal)
    if (keys > 2 * this.#size + UNUSED_KEYS_MAX && !this.#isSweeping) void this.#sweep()
    return added
  }

  async #sweep(): Promise<void> {
    this.#isSweeping = true
    // A later put sweeps again.
    await sweepAllKeys(this.#context, NEVER_ABORTS).catch(() => undefined)
    this.#isSweeping = false
  }

  async #checkSize({ size }: Listing, more: number, signal: AbortSignal): Promise<void> {
    if (more === 0 || size + more <= this.#sizeMax) return
    const { zk, layout } = this.#context
    // The refusal stands without that number.
    const dead = (await zk.exists(layout.dead, { signal }).catch(() => undefined))?.numChildren
    const ofThem = dead === undefined ? 'dead letters included' : `${dead} of them dead`
    const remedy = dead ? '. Remove the dead letters with discardAll(), or requeue them with putBackAll()' : ''
    const message = `${layout.root} has ${size} items, ${ofThem}. No room for ${more} more: sizeMax is ${this.#sizeMax}`
    throw new ZooKeeperError('QUEUE_FULL', message + remedy, { path: layout.root })
  }

  async #list(signal: AbortSignal): Promise<Listing> {
    const { zk, layout } = this.#context
    // In this order a put that commits in between counts twice, where a server reads the steps one by one.
    const steps = [op.getChildren(layout.puts), op.get(layout.entries)] as const
    const read = () => zk.withCodec(raw).multiRead(steps, { signal })
    const [puts, entries] = await answered(internalsOf(zk), signal, read)
    if (puts instanceof ZooKeeperError) throw puts
    if (entries instanceof ZooKeeperError) throw entries
    const reservations = puts.children.flatMap(name => reservationOf(name) ?? [])
    const ahead = new Map<string, number>()
    let reserved = 0
    for (const { name, count } of reservations.sort((a, b) => compareSequence(a.number, b.number))) {
      ahead.set(name, reserved)
      reserved += count
    }
    this.#size = entries.stat.numChildren
    return { size: this.#size, number: nextNumber(entries.stat), ahead, stat: puts.stat }
  }

  #write({ path, session }: OwnContender, items: PutSteps, number: number, signal: AbortSignal): Promise<void> {
    const { zk } = items
    const internals = internalsOf(zk)
    const write = inOneSession(internals, async () => {
      // In another session, a retry would mistake the missing reservation for a success.
      if (internals.session !== session) throw this.#lost()
      await zk.multi([op.delete(path), ...items.toSend(number)], { signal })
    })
    return once(internals, signal, 'NO_NODE', write)
  }

  #lost(): ZooKeeperError {
    return new ZooKeeperError('NO_NODE', `${this.#context.layout.puts}: the reservation of a put is gone`)
  }
}

function countOf(puts: Puts): number {
  return puts.reduce((sum, { data }) => sum + data.length, 0)
}
