/** A peer's answer to `durable()`. It never waits, because the client's later requests are held behind it. */
import { hasVolatileVoter } from '../../model/members/ensemble-config.ts'
import { recoveriesOf, zxidIn } from '../../model/members/lineage.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import type { DurabilityReport } from '../../model/messages/durability.ts'
import { earlier, type Zxid } from '../../model/zxid.ts'
import type { StoreStatus } from '../contracts/store-status.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { UnstoredWrites } from './unstored-writes.ts'

interface Reporter {
  readonly options: ResolvedPeerOptions
  readonly core: Pick<SteppedCore, 'replica' | 'status'>
  store(): StoreStatus | undefined
}

/** @param wanted the store is to get this zxid soon */
export function reportDurability(peer: Reporter, unstored: UnstoredWrites | undefined, wanted: Zxid): DurabilityReport {
  const [{ options, core }, store] = [peer, peer.store()]
  const { appliedList } = core.status
  const { zxid, tree } = core.replica
  // A fixed list does not say which members have disks, so a voter judges by itself.
  const isObserver = appliedList.members.some(({ id, role }) => id === options.id && role === 'observer')
  const hasDisks = !hasVolatileVoter(appliedList) && (isObserver || !options.inMemory)
  if (store === undefined || unstored === undefined) {
    const losses = recoveriesOf(appliedList).map(id => ({ kept: zxidIn(id), epoch: zxidIn(id).epoch + 1 }))
    return { keptIn: hasDisks ? 'disks' : 'memory', epoch: zxid.epoch, losses: losses.reverse() }
  }
  if (unstored.isLeaderWithoutStore && !hasDisks)
    return { keptIn: 'memory', epoch: zxid.epoch, losses: store.writes.losses }
  unstored.want(earlier(wanted, zxid))
  return {
    keptIn: hasDisks ? 'disks' : 'store',
    epoch: zxid.epoch,
    losses: store.writes.losses,
    store: {
      stored: hasDisks ? zxid : unstored.stored,
      listVersion: tree.get(MEMBERS_PATH)?.version ?? 0,
      warning: store.causes.find(({ code }) => code !== 'writes-lost')?.message,
    },
  }
}
