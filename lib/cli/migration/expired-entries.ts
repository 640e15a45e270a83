/** An import into a running ensemble gives each znode a new `mtime`. So it leaves out what a map's `ttl` has ended. */
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { hasExpired, isEntry, recordedTtl, TTL_PATHS, ttlPath, ttlPathFor } from '../../client/shared/recorded-ttl.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isWithin, nameOf, parentOf } from '../../model/tree/path.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { zxidToBigint } from '../../model/zxid.ts'
import { pipelined } from './pipelined.ts'
import { noteOn, type TreeCopy, type Znodes } from './tree-copy.ts'

/** The znodes that have had children, with their czxids. */
function parentsIn(znodes: Znodes): (readonly [string, bigint])[] {
  return [...znodes].flatMap(([path, { cversion, czxid }]) => (cversion > 0 ? [[path, zxidToBigint(czxid)]] : []))
}

/** The recorded `ttl` of each map among these znodes of a running ensemble. */
export async function readTtls(
  zk: Client,
  znodes: Znodes,
  options: { readonly signal: AbortSignal | undefined },
): Promise<Map<string, number>> {
  const whole = internalsOf(zk).withoutChroot() as Client
  const ttls = new Map<string, number>()
  await pipelined(parentsIn(znodes), options, async ([path, czxid]) => {
    const ttl = recordedTtl((await except(['NO_NODE', 'NO_AUTH'], whole.get(ttlPathFor(zk, path, czxid))))?.value)
    if (ttl !== undefined) ttls.set(path, ttl)
  })
  return ttls
}

/** Moves the records of a backup or a snapshot into `ttls`. They would fit no znode of the target. */
export function withRecordsAsTtls(copy: TreeCopy): TreeCopy {
  const znodes = new Map([...copy.znodes].filter(([path]) => !path.startsWith(TTL_PATHS)))
  if (znodes.size === copy.znodes.size) return copy
  const ttls = new Map<string, number>()
  for (const [path, czxid] of parentsIn(znodes)) {
    const ttl = recordedTtl(bytesOfData(copy.znodes.get(ttlPath(path, czxid))?.data ?? null))
    if (ttl !== undefined) ttls.set(path, ttl)
  }
  return { ...copy, znodes, ttls }
}

function expiredIn({ znodes, ttls }: TreeCopy, root: string): Set<string> {
  const now = Date.now()
  const expired = new Set<string>()
  for (const [path, { data, mtime }] of znodes) {
    if (path === '/' || !isWithin(path, root)) continue
    if (hasExpired(mtime, ttls?.get(parentOf(path)), now) && isEntry(nameOf(path), bytesOfData(data))) expired.add(path)
  }
  return expired
}

/**
 * An entry with children loses only its data. The note names no key, which may be a secret.
 * @param root the part that will be imported. Throws NO_NODE if that is an expired entry.
 */
export function withoutExpired(copy: TreeCopy, root = copy.root): TreeCopy {
  const expired = expiredIn(copy, root)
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
