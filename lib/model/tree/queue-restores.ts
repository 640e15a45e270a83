/**
 * What an import or a restore must not touch, so that a key of a queue keeps one item, and an item one delay (K21).
 * The layout is that of recipes/queue/queue-layout.ts.
 */

const FOLDER = String.raw`(entries|taken|dead|returned|delayed|keys/[\w-]{22})`
const ITEM_PATH = new RegExp(String.raw`^(.*)/${FOLDER}/(?:\d{15}[-+])?(entry-\d{3}-[^/]+)(?:/|$)`)
const KEY_SUFFIX = /~([\w-]{22})$/

export const KEPT_IN_QUEUES = 'left out, because the key has another item in the queue, or the item another delay'

export interface ItemZnode {
  /** The path of the queue. Empty for the root. */
  readonly queue: string
  readonly folder: string
  readonly id: string
  /** Of the item's key. */
  readonly hash: string | undefined
}

/** Undefined unless the path belongs to one item of a queue. */
export function itemZnodeAt(path: string): ItemZnode | undefined {
  const [, queue, folder, id] = (path.includes('entry-') && ITEM_PATH.exec(path)) || []
  return id === undefined ? undefined : { queue: queue!, folder: folder!, id, hash: KEY_SUFFIX.exec(id)?.[1] }
}

export interface QueueConflicts {
  /** One for each item or delay that is left out. */
  readonly paths: readonly string[]
  /** Whether this znode must be neither written nor deleted. */
  keeps(path: string): boolean
}

/** @param childrenOf lists a znode of the target. It is empty for a missing one. */
export async function queueConflicts(
  changes: { readonly creates: readonly string[]; readonly deletes: readonly string[] },
  childrenOf: (path: string) => Promise<readonly string[]>,
): Promise<QueueConflicts> {
  const deleted = new Set(changes.deletes)
  /** By folder: the items that stay, by their hash, or the delays that stay, by their item. */
  const present = new Map<string, Map<string | undefined, ItemZnode[]>>()
  const presentIn = async (folder: string, by: 'hash' | 'id', value: string): Promise<ItemZnode[]> => {
    if (!present.has(folder)) {
      const paths = (await childrenOf(folder)).map(name => `${folder}/${name}`).filter(path => !deleted.has(path))
      present.set(
        folder,
        Map.groupBy(
          paths.flatMap(path => itemZnodeAt(path) ?? []),
          item => item[by],
        ),
      )
    }
    return present.get(folder)!.get(value) ?? []
  }
  /** The entries of the items that stay whole, and single znodes. */
  const [items, znodes, paths] = [new Set<string>(), new Set<string>(), new Set<string>()]
  const entryOf = ({ queue, id }: ItemZnode): string => `${queue}/entries/${id}`
  for (const path of changes.creates) {
    const item = itemZnodeAt(path)
    if (item === undefined) continue
    const { queue, folder, id, hash } = item
    const ofKey = hash === undefined ? [] : await presentIn(`${queue}/entries`, 'hash', hash)
    if (ofKey.some(other => other.id !== id)) {
      for (const each of [item, ...ofKey]) items.add(entryOf(each))
      paths.add(entryOf(item))
    } else if (folder === 'delayed' && (await presentIn(`${queue}/delayed`, 'id', id)).length > 0) {
      // The lock of an item with a key names its delay.
      znodes.add(path).add(`${queue}/taken/${id}`)
      paths.add(path)
    }
  }
  const keeps = (path: string): boolean => {
    const item = paths.size > 0 ? itemZnodeAt(path) : undefined
    return item !== undefined && (znodes.has(path) || items.has(entryOf(item)))
  }
  return { paths: [...paths], keeps }
}
