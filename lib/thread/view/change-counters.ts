/**
 * Counts the changes of a replica in shared memory, so that the application checks its cache without a call.
 *
 * - Paths share counters by their hash. A collision only costs a call.
 * - A counter has advanced before the peer's thread sends any message that reflects the change.
 */

import type { PeerHost } from '../../host/peer-host.ts'
import { sameZxid } from '../../model/zxid.ts'

const PATH_SLOTS = 2 ** 16
/** Advances with the applied zxid. */
export const ZXID_SLOT = PATH_SLOTS

/** FNV-1a, folded to 16 bits. */
export function slotOf(path: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < path.length; at++) hash = Math.imul(hash ^ path.charCodeAt(at), 0x01000193)
  return (hash ^ (hash >>> 16)) & (PATH_SLOTS - 1)
}

/** Begins to count, in the peer's thread. */
export function countChanges(host: Pick<PeerHost, 'core' | 'onBatchEnd'>): Int32Array {
  const counters = new Int32Array(new SharedArrayBuffer((PATH_SLOTS + 1) * Int32Array.BYTES_PER_ELEMENT))
  const changed = (path: string): void => void Atomics.add(counters, slotOf(path), 1)
  let { tree, zxid } = host.core.replica
  tree.onChange(changed)
  host.onBatchEnd(() => {
    const { replica } = host.core
    if (!sameZxid(replica.zxid, zxid)) Atomics.add(counters, ZXID_SLOT, 1)
    zxid = replica.zxid
    if (replica.tree === tree) return
    // A snapshot has replaced every znode.
    tree = replica.tree
    tree.onChange(changed)
    for (let slot = 0; slot < PATH_SLOTS; slot++) Atomics.add(counters, slot, 1)
  })
  return counters
}
