/**
 * How the earlier deliveries of an item have ended, and which of them count towards `deliveriesMax`.
 * - A taker that returns an item, or stops gracefully, first writes the item's record in `returned/`.
 * - A delivery that left no record is lost: its process has died, stalled or was cut off. Any of its items may be the
 *   cause. So an item with repeated losses is a suspect, which workers run alone (running-items.ts).
 * - The record is optional. Without it a delivery looks lost, and the queue still works.
 */
import { op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { json } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { isWhole } from '../../platform/option-checks.js'
import { answered } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import type { QueueFolders } from './queue-folders.js'
import type { QueueLayout } from './queue-layout.js'

export interface DeliveryRecord {
  /** How many deliveries the record describes. */
  readonly deliveries: number
  /** Those that were no failure of the item: graceful stops, and losses that it has outlived. */
  readonly excused: number
  /** Those that were lost since a handler last ran to its end. */
  readonly lost: number
}

export interface EarlierDeliveries extends DeliveryRecord {
  /** Whether the item has a znode in `returned/`. */
  readonly isStored: boolean
}

export interface DeliveryLimit {
  readonly deliveriesMax: number
  /** The application has set `deliveriesMax`, so every delivery counts. */
  readonly countsAll: boolean
}

interface RecordContext {
  readonly zk: AnyClient
  readonly layout: QueueLayout
  readonly folders: QueueFolders
}

/** One crash is seldom caused by an item, and running all items of a dead worker alone would stall the queue. */
const SUSPECT_AFTER_LOSSES = 2

const NO_DELIVERIES: EarlierDeliveries = { deliveries: 0, excused: 0, lost: 0, isStored: false }

/** How many deliveries count towards the limit, the next one included. */
export function counted(earlier: DeliveryRecord, { countsAll }: DeliveryLimit): number {
  return earlier.deliveries + 1 - (countsAll ? 0 : afterFailure(earlier).excused)
}

/** Near its limit, one loss makes an item a suspect. Beyond the limit, it is not run at all. */
export function isSuspect(earlier: DeliveryRecord, limit: DeliveryLimit): boolean {
  const left = limit.deliveriesMax - counted(earlier, limit)
  return left >= 0 && earlier.lost >= (limit.countsAll && left < SUSPECT_AFTER_LOSSES ? 1 : SUSPECT_AFTER_LOSSES)
}

/** Losses are the item's own only if it was also lost while it ran alone. */
export function afterFailure({ deliveries, excused, lost }: DeliveryRecord): DeliveryRecord {
  return { deliveries: deliveries + 1, excused: excused + (lost > SUSPECT_AFTER_LOSSES ? 0 : lost), lost: 0 }
}

export function afterStop({ deliveries, excused, lost }: DeliveryRecord): DeliveryRecord {
  return { deliveries: deliveries + 1, excused: excused + 1, lost }
}

/** @param items each with the number of its deliveries that have ended, by its Stat */
export async function readDeliveries(
  { zk, layout }: RecordContext,
  items: readonly { readonly id: string; readonly deliveries: number }[],
  signal: AbortSignal,
): Promise<EarlierDeliveries[]> {
  const steps = items.filter(({ deliveries }) => deliveries > 0).map(({ id }) => op.get(layout.record(id)))
  const read = () => zk.withCodec(json).multiRead(steps, { signal })
  const results = steps.length === 0 ? [] : await answered(internalsOf(zk), signal, read)
  let next = 0
  return items.map(({ deliveries }) => {
    if (deliveries <= 0) return NO_DELIVERIES
    const result = results[next++]!
    const isStored = !(result instanceof ZooKeeperError)
    const stored: DeliveryRecord = Object(isStored ? result.value : undefined)
    const isValid = [stored.deliveries, stored.excused, stored.lost].every(each => isWhole(each, 0, deliveries))
    const record = isValid ? stored : NO_DELIVERIES
    return { deliveries, excused: record.excused, lost: record.lost + deliveries - record.deliveries, isStored }
  })
}

/** Writes the record while the lease at `leasePath` exists. Rejects if that is refused. */
export async function writeRecord(
  { zk, layout, folders }: RecordContext,
  { id, leasePath, isStored }: { readonly id: string; readonly leasePath: string; readonly isStored: boolean },
  record: DeliveryRecord,
  signal: AbortSignal,
): Promise<void> {
  const internals = internalsOf(zk)
  const path = layout.record(id)
  const acl = await folders.acl(signal)
  // A taker needs no right to write data, so it replaces the znode.
  const write = (replaces: boolean): Promise<unknown> => {
    const steps = [op.check(leasePath), ...(replaces ? [op.delete(path)] : []), op.create(path, record, { acl })]
    return answered(internals, signal, () => zk.withCodec(json).multi(steps, { signal }))
  }
  try {
    await write(isStored)
  } catch (error) {
    const exists = hasCode(error, 'NODE_EXISTS')
    if (!exists && (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index === 0)) throw error
    if (!exists)
      await answered(internals, signal, () => zk.create(layout.returned, undefined, { ifMissing: true, acl, signal }))
    await write(exists)
  }
}
