/**
 * countDescendants: the number of znodes below a path, without the znode itself. Below `/` the system znodes count too.
 * Needs READ on that znode only.
 */

import type { CountDescendantsRequest } from '../../../model/messages/request.ts'
import { errorResponse } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import { NO_NODE, type ReadOperation } from '../operation.ts'

export const countDescendants: ReadOperation<CountDescendantsRequest> = {
  kind: 'read',
  answer({ path }, { replica: { tree }, access, identities }) {
    const znode = tree.get(path)
    if (znode === undefined) return NO_NODE
    if (!access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
    return { kind: 'count', count: countBelow(tree, path) }
  },
}

/** A subtree up to this size is walked. A larger one is summed over the znodes that have children, which are few. */
const WALKED_MAX = 1000

/** Takes bounded time without a counter per znode. The znode must exist. ZooKeeper: DataTree.getAllChildrenNumber. */
export function countBelow(tree: DataTree, path: string): number {
  if (path === '/') return tree.size - 1
  return countSmall(tree, path) ?? countLarge(tree, path)
}

function countSmall(tree: DataTree, root: string): number | undefined {
  let count = 0
  const ahead = [root]
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    count += tree.childCount(path)
    if (count > WALKED_MAX) return undefined
    for (const name of tree.childrenOf(path)) ahead.push(`${path}/${name}`)
  }
  return count
}

/** @internal */
export function countLarge(tree: DataTree, root: string): number {
  let count = tree.childCount(root)
  const prefix = `${root}/`
  for (const [path, children] of tree.parents()) if (path.startsWith(prefix)) count += children
  return count
}
