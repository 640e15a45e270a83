/** An import into a running ensemble gives each znode a new `mtime`. So it leaves out what a map's `ttl` has ended. */
import { isEntry, recordedTtl } from '../../client/shared/recorded-ttl.js'
import { ZooKeeperError } from '../../model/errors.js'
import { isWithin, nameOf, parentOf } from '../../model/tree/path.js'
import type { Znode } from '../../model/tree/znode.js'
import { bytesOfData } from '../../model/tree/znode-data.js'
import { noteOn, type TreeCopy, type Znodes } from './tree-copy.js'

const ttlIn = (znode: Znode | undefined) => znode && recordedTtl(bytesOfData(znode.data))

function expiredIn(znodes: Znodes, root: string): Set<string> {
  const now = Date.now()
  const expired = new Set<string>()
  const ttls = new Map<string, number | undefined>()
  for (const [path, { data, mtime }] of znodes) {
    // A line of an export that a script has written may have no time.
    if (path === '/' || mtime === 0 || !isWithin(path, root)) continue
    const map = parentOf(path)
    if (!ttls.has(map)) ttls.set(map, ttlIn(znodes.get(map)))
    const ttl = ttls.get(map)
    if (ttl !== undefined && mtime + ttl <= now && isEntry(nameOf(path), bytesOfData(data))) expired.add(path)
  }
  return expired
}

/**
 * An entry with children loses only its data. The note names no key, which may be a secret.
 * @param root the part that will be imported. Throws NO_NODE if that is an expired entry.
 */
export function withoutExpired(copy: TreeCopy, root = copy.root): TreeCopy {
  const expired = expiredIn(copy.znodes, root)
  if (expired.has(root))
    throw new ZooKeeperError('NO_NODE', `${root} has expired by the ttl of its map`, { path: root })
  if (expired.size === 0) return copy
  const parents = new Set([...copy.znodes.keys()].map(path => path !== '/' && parentOf(path)))
  const znodes = new Map(copy.znodes)
  const counts = new Map<string, number>()
  for (const path of expired) {
    if (parents.has(path)) znodes.set(path, { ...znodes.get(path)!, data: null })
    else znodes.delete(path)
    counts.set(parentOf(path), (counts.get(parentOf(path)) ?? 0) + 1)
  }
  const maps = [...counts].map(([map, count]) => `${count} of ${map}`)
  return { ...copy, znodes, notes: [...copy.notes, ...noteOn('expired entries are left out', maps)] }
}

/** A map of the target keeps its own record, which is then no difference, and also serves a source without one. */
export function withOwnTtls(copy: TreeCopy, present: Znodes): TreeCopy {
  const znodes = new Map(copy.znodes)
  for (const [path, own] of present) {
    const znode = znodes.get(path)
    if (znode === undefined || (ttlIn(own) ?? ttlIn(znode)) === undefined) continue
    if ([own, znode].every(each => !each.data?.length || ttlIn(each))) znodes.set(path, { ...znode, data: own.data })
  }
  return { ...copy, znodes }
}
