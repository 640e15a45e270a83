/** The record's list of the restores that may have lost writes. Clients and recipes compare their zxids with it. */
import { bootstrapIdOf, originOf, recoveriesOf, zxidIn } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { LOSSES_MAX, type LossyRestore } from '../../model/messages/durability.ts'
import { earlier, isAfter, ZERO, type Zxid } from '../../model/zxid.ts'
import { haveAllWaited, type RecordContent } from './record.ts'

/** A first start, and a restore by release 0.4, leave only `lossEpoch`. Anything before it may be lost. */
function lossesIn({ losses = [], lossEpoch = 0, epoch }: RecordContent): readonly LossyRestore[] {
  // A survivor that ends the ensemble names an epoch that has not begun.
  const isListed = lossEpoch <= (losses.at(-1)?.epoch ?? 0) || lossEpoch > epoch
  return isListed ? losses : [...losses, { kept: ZERO, epoch: lossEpoch }]
}

/** The losses of the ensemble of `list`, which is that of the record or has replaced it. */
export function lossesOf(list: DynamicConfig, record: RecordContent, wall: number): readonly LossyRestore[] {
  const known = recoveriesOf(record.list)
  const recoveries = recoveriesOf(list).filter(id => !known.includes(id))
  if (recoveries.length === 0 || record.end?.by !== undefined) return lossesIn(record)
  const hasWaited = haveAllWaited(record)
  const loss = { kept: recoveries.map(zxidIn).reduce(earlier), epoch: list.version.epoch, at: Math.floor(wall) }
  const all: LossyRestore[] = [...lossesIn(record), hasWaited ? { ...loss, hasWaited } : loss]
  const merged = all.splice(0, Math.max(1, all.length - LOSSES_MAX + 1))
  const kept = merged.map(each => each.kept).reduce(earlier)
  const { hasWaited: _, ...last } = merged.at(-1)!
  const damaged = merged.findLast(each => each.lacksStored)
  const oldest = {
    ...last,
    kept,
    // An allocator counts its days of refusal from this time, so later crashes must not move it.
    ...(damaged && { lacksStored: true, at: damaged.at }),
    ...(merged.every(each => each.hasWaited) && { hasWaited: true }),
  }
  return [oldest, ...all]
}

/**
 * For a store that has no record of the fleet, as during a move. The member list names the last restore, but not
 * whether it or an earlier one has lost writes. So one entry without a time stands for all of them.
 */
export function inferredLosses(list: DynamicConfig): readonly LossyRestore[] | undefined {
  const [last] = recoveriesOf(list)
  if (last === undefined || last === originOf(list)) return undefined
  const kept = zxidIn(last)
  return [{ kept, epoch: kept.epoch + 1 }]
}

/** For the record of a new ensemble whose backup has grown since it was written. */
export function withKept(record: RecordContent, kept: Zxid): RecordContent {
  const isOwn = (loss: LossyRestore) => loss.epoch === record.list.version.epoch && isAfter(kept, loss.kept)
  return { ...record, losses: record.losses?.map(each => (isOwn(each) ? { ...each, kept } : each)) }
}

/** Carries the list over to the next record. Only a new ensemble adds to it, and may bring its own `lacksStored`. */
export function withLosses(next: RecordContent, old: RecordContent | undefined, wall: number): RecordContent {
  if (old === undefined) return next.lossEpoch === undefined ? { ...next, losses: inferredLosses(next.list) } : next
  if (bootstrapIdOf(old.list) === bootstrapIdOf(next.list)) {
    const own = next.losses?.find(({ epoch }) => epoch === next.list.version.epoch)
    return withKept({ ...next, losses: old.losses ?? next.losses }, own?.kept ?? ZERO)
  }
  const lossEpoch = next.lossEpoch && Math.min(next.lossEpoch, next.list.version.epoch)
  // A damaged backup loses writes also after a graceful stop.
  const replaced = lossEpoch === next.list.version.epoch ? { ...old, end: undefined } : old
  const marked = next.losses?.findLast(each => each.lacksStored)?.epoch
  const losses = lossesOf(next.list, replaced, wall).map(each =>
    each.epoch === marked ? { ...each, lacksStored: true } : each,
  )
  return { ...next, lossEpoch, losses }
}
