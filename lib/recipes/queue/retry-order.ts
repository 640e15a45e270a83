/**
 * The order of the free items in one view. A retry goes behind the items of its priority that were due before it.
 * - No znode moves. The record of the item has its position, as of its failure (delivery-record.ts).
 * - A view that sees the retry's delay end also puts it behind the items that were put during that delay.
 * - A stop or a crash writes no position, so the item keeps the one that it has.
 */
import { op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { json } from '../../client/values/codec.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import { answered } from '../lease/scope.ts'
import { batchBytesMax, stepBytes } from './batches.ts'
import { type RetryPosition, retryPositionIn } from './delivery-record.ts'
import type { ReadContext } from './item-states.ts'
import { compareEntries, numberedEntry, numberOf, priorityOf } from './queue-layout.ts'

const READS_AT_ONCE = 250

export interface RecordedPosition extends RetryPosition {
  /** Of its record. It orders the retries that are due in the same ms. */
  readonly zxid: bigint
}

export class RetryOrder {
  /** `name` is that of the first item behind the retry. */
  readonly #positions = new Map<string, RecordedPosition & { readonly name: string }>()
  /** By item: `#next` at the end of its last delay. */
  readonly #nextWhenDue = new Map<string, number>()
  /** One more than the highest sequence number seen. */
  #next = 0

  readonly compare = (a: string, b: string): number => {
    if (this.#positions.size === 0) return compareEntries(a, b)
    const [first, second] = [this.#positions.get(a), this.#positions.get(b)]
    const byName = compareEntries(first?.name ?? a, second?.name ?? b)
    if (first === undefined || second === undefined) return byName || Number(!first) - Number(!second)
    return byName || first.due - second.due || Number(first.zxid - second.zxid) || compareEntries(a, b)
  }

  added(id: string): void {
    this.#next = Math.max(this.#next, numberOf(id) + 1)
  }

  delayEnded(id: string): void {
    this.#nextWhenDue.set(id, this.#next)
  }

  /** It changes the order, as does `removed`. So the item must not be in a sorted list meanwhile. */
  place(id: string, position: RecordedPosition): void {
    const before = Math.max(position.before, this.#nextWhenDue.get(id) ?? 0)
    this.#positions.set(id, { ...position, name: numberedEntry(priorityOf(id), before) })
  }

  /** @param isLast the queue is empty, and its numbers begin again if it is deleted */
  removed(id: string, isLast: boolean): void {
    if (isLast) this.#next = 0
    this.#positions.delete(id)
    this.#nextWhenDue.delete(id)
  }
}

/** Calls `place` for each of these items whose record has a position. */
export async function readPositions(
  { zk, layout }: ReadContext,
  ids: readonly string[],
  place: (id: string, position: RecordedPosition) => void,
  signal: AbortSignal,
): Promise<void> {
  const internals = internalsOf(zk)
  const size = callsAtOnce(
    internals,
    Math.min(READS_AT_ONCE, Math.floor(batchBytesMax(zk) / stepBytes(zk, layout.root))),
  )
  for (let at = 0; at < ids.length; at += size) {
    const some = ids.slice(at, at + size)
    const steps = some.map(id => op.get(layout.record(id)))
    const records = await answered(internals, signal, () => zk.withCodec(json).multiRead(steps, { signal }))
    for (const [index, record] of records.entries()) {
      if (record instanceof ZooKeeperError) continue
      const position = retryPositionIn(record.value)
      if (position !== undefined) place(some[index]!, { ...position, zxid: record.stat.czxid })
    }
  }
}
