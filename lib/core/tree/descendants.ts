import type { DataTree } from './data-tree.js'

/** A subtree up to this size is walked. A larger one is summed over the znodes that have children, which are few. */
const WALKED_MAX = 1000

/** Takes bounded time without a counter per znode. The znode must exist. ZooKeeper: DataTree.getAllChildrenNumber. */
export function countDescendants(tree: DataTree, path: string): number {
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
