/**
 * Counts the znodes below one. No counter is kept for it, and the cost is bounded in every tree.
 * A small subtree is walked. A large one is summed over the znodes that have children, which are few.
 * ZooKeeper: DataTree.getAllChildrenNumber.
 */
import type { DataTree } from './data-tree.js'

/** The largest subtree that is walked. */
const WALKED_MAX = 1000

/** @param path of a znode that exists. */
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
