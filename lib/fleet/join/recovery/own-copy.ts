/** What a running member reports about its own data. */
import type { Replica } from '../../../core/replica.ts'
import { SYSTEM_PATHS, systemZnode } from '../../../core/tree/stored-znode.ts'
import type { FleetHost } from '../../../host/contracts/fleet-host.ts'
import type { PeerDescription } from '../../../host/contracts/join-messages.ts'
import type { Copy } from '../../../host/contracts/loss.ts'
import { succeeds } from '../../../model/members/lineage.ts'
import { compareLists, type DynamicConfig } from '../../../model/members/member-list.ts'

/** @param committed the newest committed list that the member knows */
export function copyOf(core: FleetHost['core'], self: PeerDescription, committed: DynamicConfig): Copy {
  const { role, epoch, logged, list, repairing, abstainsAsCopy, diverged } = core.status
  return {
    incarnation: self.incarnation,
    address: self.address,
    role: role === 'looking' || role === 'leading' ? role : 'following',
    // A copy of files may be old, as any survivor may. A recovery must not prefer still older data to it.
    faulty: (repairing && !abstainsAsCopy) || diverged,
    epoch,
    zxid: logged,
    time: Math.floor(core.replica.time),
    unused: isUnused(core.replica),
    logged: compareLists(list, committed) === 0 || succeeds(committed, list) ? undefined : list,
  }
}

/** A deleted znode counts as a write too: it has raised the `cversion` of its parent. */
export function isUnused({ tree }: Replica): boolean {
  return SYSTEM_PATHS.every(path => {
    const [{ version, cversion, aversion }, initial] = [tree.get(path)!, systemZnode(path)]
    // The ensemble itself creates the znode of its members, and rewrites `/zookeeper/config`.
    const created = path === '/zookeeper' ? 1 : 0
    return version <= 0 && cversion <= initial.cversion + created && aversion === initial.aversion
  })
}
