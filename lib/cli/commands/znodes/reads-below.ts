/** Lets a command read recipes with the views of the admin page. */
import type { Client } from '../../../client/client.ts'
import { isWithin } from '../../../model/tree/path.ts'
import { inspect } from '../../../monitoring/admin/remote-members.ts'
import { RecipeSearch } from '../../../monitoring/admin/views/recipe-search.ts'
import { ChildNames, ChildPreviews, type TreeReads } from '../../../monitoring/admin/views/tree-reads.ts'
import { systemClock } from '../../../platform/clock.ts'

/** The page's search matches any part of a path, and this one only a subtree. */
export function readsBelow(zk: Client, root: string): TreeReads {
  const clock = systemClock()
  const list: TreeReads['list'] = async (topic, filter) => [await inspect(zk, topic, filter)]
  const find: TreeReads['find'] = async (kind, filter) => {
    const found = await new RecipeSearch(clock).find({ zk, list }, kind, filter)
    const rows = found.rows.filter(path => isWithin(path, root))
    return { ...found, rows, total: found.total - (found.rows.length - rows.length) }
  }
  return { zk, list, find, previews: new ChildPreviews(), names: new ChildNames(clock), now: clock.wall() }
}
