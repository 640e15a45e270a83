import type { ClientId } from '../../model/ids.js'
import { type Identities, Permission } from '../../model/tree/acl.js'
import type { TreeChange } from '../../model/tree/tree-change.js'
import type { Access } from '../tree/access.js'
import type { DataTree } from '../tree/data-tree.js'
import type { MayRead } from '../watch/watch-registry.js'

/**
 * A client sees a watch event only if the znode's ACL lets it read at that moment (W7, CVE-2024-23944). For a deleted
 * znode its last ACL counts.
 * @param changes of the txn. If it deleted the parent too, they have the parent's last ACL.
 */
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
