/**
 * How the earlier deliveries of an item have ended, and which of them count towards its limit.
 * - A taker that returns an item, or stops gracefully, first writes the item's record in `returned/`.
 * - A delivery that left no record is lost: its process has died, stalled or was cut off. Any of its items may be the
 *   cause. So before losses make an item a dead letter, it is a suspect, which workers run alone (running-items.ts).
 * - Takers of release 0.5 write no records. So a delivery that ended before `returned/` existed is a failure.
 * - The record is optional. Without it a delivery looks lost, and the queue still works.
 */
import { op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { json, tryDecode } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { answered } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { QueueFolders } from './queue-folders.ts'
import type { QueueLayout } from './queue-layout.ts'

export interface DeliveryRecord {
  /** How many deliveries the record describes. */
  readonly deliveries: number
  /** Those that were no failure of the item: graceful stops, and losses that it has outlived. */
  readonly excused: number
  /** Those that were lost since a handler last ran to its end. */
  readonly lost: number
  /** Those of the excused ones that `postpone` has ended. They count under no limit. */
  readonly postponed: number
}

/** From the first zxid until before the second, no taker held the item. Both are decimal. */
type Wait = readonly [string, string]

/** Where an item goes that a taker has returned. Views order the free items by it (queue-view.ts). */
export interface RetryPosition {
  /** The sequence number of the first item that was put later. */
  readonly before: number
  /** In ms since 1970. It orders the retries with one number. */
  readonly due: number
}

export interface StoredRecord extends DeliveryRecord {
  /** Undefined while the item has the position of its name. */
  readonly retry?: RetryPosition | undefined
  /** The waits before its last deliveries. They tell a purge whether the item was running at its confirmation. */
  readonly waits: readonly Wait[]
  /** The messages of the last failure that had any. */
  readonly error?: string | undefined
}

export interface EarlierDeliveries extends StoredRecord {
  /** Whether the item has a znode in `returned/`. */
  readonly isStored: boolean
}

export interface DeliveryLimit {
  readonly deliveriesMax: number
  /** The application has set `deliveriesMax`, so every delivery counts. */
  readonly countsAll: boolean
  /** If the application has set it, failures count only towards it, and losses only towards `deliveriesMax`. */
  readonly attempts: number | undefined
}

interface RecordContext {
  readonly zk: AnyClient
  readonly layout: QueueLayout
  readonly folders: QueueFolders
}

/**
 * What its lost deliveries say of an item.
 * - `lost`: it was in a crash, and runs as usual.
 * - `suspect`: it runs alone.
 * - `lostAlone`: a suspect that was also lost as a suspect.
 */
export type Suspicion = 'none' | 'lost' | 'suspect' | 'lostAlone'

/** The last deliveries of an item with losses run alone. Earlier ones would stall the queue after each crash. */
const DELIVERIES_ALONE = 2
/** One crash is seldom caused by an item. */
const REPEATED_LOSSES = 2

/** With the default back-off, they cover at least four minutes. */
const WAITS_MAX = 10

const NO_DELIVERIES: EarlierDeliveries = {
  deliveries: 0,
  excused: 0,
  lost: 0,
  postponed: 0,
  waits: [],
  isStored: false,
}

/** How many deliveries count towards the limit, the next one included. */
export function counted(earlier: DeliveryRecord, limit: DeliveryLimit): number {
  return earlier.deliveries + 1 - (limit.countsAll ? earlier.postponed : afterFailure(earlier, limit).excused)
}

/** Whether a failure of the next delivery makes the item a dead letter. */
export function isLastAttempt(earlier: DeliveryRecord, limit: DeliveryLimit): boolean {
  return counted(earlier, limit) >= (limit.attempts ?? limit.deliveriesMax)
}

/** Whether the item becomes a dead letter without a further delivery. */
export function isExhausted(earlier: DeliveryRecord, limit: DeliveryLimit): boolean {
  return counted(earlier, limit) > (limit.attempts ?? limit.deliveriesMax) || earlier.lost >= limit.deliveriesMax
}

/** An item beyond its limit is not run at all, so it is no suspect. */
export function suspicionOf(earlier: DeliveryRecord, limit: DeliveryLimit): Suspicion {
  if (earlier.lost === 0 || isExhausted(earlier, limit)) return 'none'
  const lossesAlone = earlier.lost - lossesUntilSuspect(earlier, limit)
  return lossesAlone < 0 ? 'lost' : lossesAlone === 0 ? 'suspect' : 'lostAlone'
}

export function runsAlone(suspicion: Suspicion): boolean {
  return suspicion === 'suspect' || suspicion === 'lostAlone'
}

export function isSuspect(earlier: DeliveryRecord, limit: DeliveryLimit): boolean {
  return runsAlone(suspicionOf(earlier, limit))
}

function lossesUntilSuspect(
  { deliveries, excused, lost, postponed }: DeliveryRecord,
  { deliveriesMax, countsAll, attempts }: DeliveryLimit,
): number {
  const failures = attempts === undefined ? deliveries - lost - (countsAll ? postponed : excused) : 0
  const untilLast = deliveriesMax - DELIVERIES_ALONE - failures
  // If every delivery counts, each further crash would use up one delivery of all the other items.
  return countsAll ? Math.max(1, Math.min(untilLast, REPEATED_LOSSES)) : Math.max(untilLast, REPEATED_LOSSES)
}

/** Losses are the item's own only if it was also lost while it ran alone. */
export function afterFailure(earlier: DeliveryRecord, limit: DeliveryLimit): DeliveryRecord {
  const { deliveries, excused, lost, postponed } = earlier
  const outlived = limit.attempts === undefined && lost > lossesUntilSuspect(earlier, limit) ? 0 : lost
  return { deliveries: deliveries + 1, excused: excused + outlived, lost: 0, postponed }
}

export function afterStop({ deliveries, excused, lost, postponed }: DeliveryRecord): DeliveryRecord {
  return { deliveries: deliveries + 1, excused: excused + 1, lost, postponed }
}

/** The losses stay, because a handler that postpones its item has not run it. */
export function afterPostponement(earlier: DeliveryRecord): DeliveryRecord {
  return { ...afterStop(earlier), postponed: earlier.postponed + 1 }
}

/** Undefined for a record without a position, as release 0.12 writes it. */
export function retryPositionIn(record: unknown): RetryPosition | undefined {
  const { before, due } = Object(Object(record).retry)
  return isWhole(before, 0, 2 ** 32) && Number.isFinite(due) ? { before, due } : undefined
}

/** Adds the wait that a claim has ended. */
export function withWait(earlier: EarlierDeliveries, from: bigint, claim: bigint): EarlierDeliveries {
  return { ...earlier, waits: [...earlier.waits, [String(from), String(claim)] as const].slice(-WAITS_MAX) }
}

/** For an item that has no lease. False if one of its deliveries may have been in progress at that zxid. */
export function wasWaitingAt(zxid: bigint, entry: Stat, record: Uint8Array | undefined): boolean {
  return (
    entry.pzxid <= zxid || waitsIn(parseRecord(record)).some(([from, to]) => BigInt(from) <= zxid && zxid < BigInt(to))
  )
}

export function lastErrorIn(record: Uint8Array | undefined): string | undefined {
  return errorIn(parseRecord(record))
}

function errorIn({ error }: Partial<StoredRecord>): string | undefined {
  return typeof error === 'string' ? error : undefined
}

function parseRecord(data: Uint8Array | undefined): Partial<StoredRecord> {
  return Object(tryDecode(json, data ?? null, '').value)
}

function waitsIn({ waits }: Partial<StoredRecord>): Wait[] {
  const isZxid = (each: unknown): boolean => typeof each === 'string' && /^\d{1,19}$/.test(each)
  return Array.isArray(waits) ? waits.filter(wait => isZxid(wait?.[0]) && isZxid(wait[1])) : []
}

/** @param items each with the number of its deliveries that have ended, and its Stat */
export async function readDeliveries(
  { zk, layout }: RecordContext,
  items: readonly { readonly id: string; readonly deliveries: number; readonly stat: Stat }[],
  signal: AbortSignal,
): Promise<EarlierDeliveries[]> {
  const steps = items.filter(({ deliveries }) => deliveries > 0).map(({ id }) => op.get(layout.record(id)))
  const read = () => zk.withCodec(json).multiRead([op.get(layout.returned), ...steps], { signal })
  const [folder, ...results] = steps.length === 0 ? [] : await answered(internalsOf(zk), signal, read)
  const recordedSince = folder === undefined || folder instanceof ZooKeeperError ? 0n : folder.stat.czxid
  let next = 0
  return items.map(({ deliveries, stat }) => {
    if (deliveries <= 0) return NO_DELIVERIES
    const result = results[next++]!
    const isStored = !(result instanceof ZooKeeperError)
    if (!isStored && stat.pzxid < recordedSince) return { ...NO_DELIVERIES, deliveries }
    const stored: StoredRecord = Object(isStored ? result.value : undefined)
    const isValid = [stored.deliveries, stored.excused, stored.lost].every(each => isWhole(each, 0, deliveries))
    const record = isValid ? stored : NO_DELIVERIES
    const lost = record.lost + deliveries - record.deliveries
    const { excused } = record
    const postponed = isWhole(record.postponed, 0, excused) ? record.postponed : 0
    const [retry, waits, error] = [retryPositionIn(record), waitsIn(record), errorIn(record)]
    return { deliveries, excused, lost, postponed, retry, waits, error, isStored }
  })
}

/** A taker calls it before its first claim. If it fails, the first record tries again. */
export async function createRecordFolder({ zk, layout, folders }: RecordContext, signal: AbortSignal): Promise<void> {
  const acl = await folders.acl(signal)
  const create = () => zk.create(layout.returned, undefined, { ifMissing: true, acl, signal })
  await answered(internalsOf(zk), signal, create).catch(() => undefined)
}

/**
 * Writes the record while the lease at `leasePath` exists. Rejects if that is refused.
 * The first request is sent at once and has no signal, so that it takes effect even if the client closes next.
 */
export async function writeRecord(
  { zk, layout, folders }: RecordContext,
  { id, leasePath, isStored }: { readonly id: string; readonly leasePath: string; readonly isStored: boolean },
  record: StoredRecord,
  signal: AbortSignal,
): Promise<void> {
  const internals = internalsOf(zk)
  const path = layout.record(id)
  const acl = folders.lastAcl ?? (await folders.acl(signal))
  // A taker needs no right to write data, so it replaces the znode.
  const write = (replaces: boolean): Promise<unknown> => {
    const steps = [op.check(leasePath), ...(replaces ? [op.delete(path)] : []), op.create(path, record, { acl })]
    return answered(internals, signal, () => {
      signal.throwIfAborted()
      return zk.withCodec(json).multi(steps)
    })
  }
  try {
    await write(isStored)
  } catch (error) {
    // The counts matter more. Without them, the failure would look like a crash.
    if (record.error !== undefined && (hasCode(error, 'DATA_TOO_LARGE') || hasCode(error, 'QUOTA_EXCEEDED')))
      return writeRecord({ zk, layout, folders }, { id, leasePath, isStored }, { ...record, error: undefined }, signal)
    const exists = hasCode(error, 'NODE_EXISTS')
    if (!exists && (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index === 0)) throw error
    if (!exists)
      await answered(internals, signal, () => zk.create(layout.returned, undefined, { ifMissing: true, acl, signal }))
    await write(exists)
  }
}
