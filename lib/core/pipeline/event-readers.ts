/**
 * Decides which clients may see a watch event (W7): those that may read the znode, by its ACL at the moment of the
 * event. For a deleted znode its last ACL counts. ZooKeeper once sent events to every watcher (CVE-2024-23944).
 */

import type { ClientId } from '../../model/ids.js'
import { type Identities, Permission } from '../../model/tree/acl.js'
import type { TreeChange } from '../../model/tree/tree-change.js'
import type { Access } from '../tree/access.js'
import type { DataTree } from '../tree/data-tree.js'
import type { MayRead } from '../watch/watch-registry.js'

/** @param changes of the txn. If it deleted the parent too, they have the parent's last ACL. */
export function eventReaders(
  access: Access,
  tree: DataTree,
  changes: readonly TreeChange[],
  identitiesOf: (client: ClientId) => Identities | undefined,
): MayRead {
  const lastOf = (path: string) => changes.find(each => each.type === 'deleted' && each.path === path)?.acl
  return (client, path, change) => {
    const acl = path === change.path ? change.acl : (tree.get(path)?.acl ?? lastOf(path))
    const identities = identitiesOf(client)
    return acl !== undefined && identities !== undefined && access.permits(acl, identities, Permission.READ)
  }
}
