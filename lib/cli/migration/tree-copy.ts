/**
 * An in-memory copy of a subtree, and its comparison. Every migration source returns one, and every target takes one.
 * - A znode comes after its parent.
 * - It has no ephemeral znodes, since sessions are not migrated, and no member list.
 */
import { systemZnode } from '../../core/tree/stored-znode.ts'
import { isQuotaUsage } from '../../host/backup/restored-tree.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { type Acl, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { isWithin, joinPath, parentOf } from '../../model/tree/path.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'

export type Znodes = ReadonlyMap<string, Znode>

export interface TreeCopy {
  readonly root: string
  /** By absolute path. */
  readonly znodes: Znodes
  /** The last txn of the source. No znode has a later zxid. */
  readonly zxid: Zxid
  /** The highest epoch of the source. It is above the epoch of `zxid` if the last leader wrote nothing. */
  readonly epoch: number
  /** The recorded `ttl` of each shared map, by its path at the source. */
  readonly ttls?: ReadonlyMap<string, number> | undefined
  /** Notes for the operator. */
  readonly notes: readonly string[]
}

/** Empty and open, with all counters at 0. */
export const EMPTY_ZNODE: Znode = systemZnode('/')

/** @example ancestorsOf('/a/b') // ['/', '/a'] */
export function ancestorsOf(path: string): string[] {
  return path === '/' ? [] : [...ancestorsOf(parentOf(path)), parentOf(path)]
}

/** False below a chroot, where `/zookeeper` is absent or belongs to an application. */
export function hasSystemZnodes(znodes: Znodes): boolean {
  const system = znodes.get('/zookeeper')
  return system !== undefined && sameZxid(system.czxid, ZERO)
}

/**
 * The subtree at `from`, moved to `to`.
 * @throws NO_NODE if the copy does not have `from`
 */
export function subtreeOf(copy: TreeCopy, from = copy.root, to = from): TreeCopy {
  if (from === copy.root && to === from) return copy
  const { znodes: all, notes } = withoutSystemZnodes(copy)
  if (!all.has(from)) throw new ZooKeeperError('NO_NODE', `the source has no ${from} to import`, { path: from })
  const prefixLength = joinPath(from, '').length
  const znodes = new Map<string, Znode>()
  for (const [path, znode] of all)
    if (isWithin(path, from)) znodes.set(path === from ? to : joinPath(to, path.slice(prefixLength)), znode)
  return { ...copy, root: to, znodes, notes }
}

export function withoutSystemZnodes(copy: TreeCopy): TreeCopy {
  if (!hasSystemZnodes(copy.znodes)) return copy
  const znodes = new Map([...copy.znodes].filter(([path]) => !isWithin(path, '/zookeeper')))
  const lost = [...copy.znodes.keys()].some(isQuotaUsage) ? ['quotas are left out: they move only from / to /'] : []
  return { ...copy, znodes, notes: [...copy.notes, ...lost] }
}

export function withOpenAcls(copy: TreeCopy): TreeCopy {
  const znodes = new Map<string, Znode>()
  for (const [path, znode] of copy.znodes) znodes.set(path, { ...znode, acl: OPEN_ACL_UNSAFE })
  return { ...copy, znodes }
}

const LISTED_MAX = 5

/** @example listed(['/a', '/b', '/c', '/d', '/e', '/f']) // '/a, /b, /c, /d, /e and 1 more' */
export function listed(items: readonly string[]): string {
  const more = items.length - LISTED_MAX
  return `${items.slice(0, LISTED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

/** One note that lists `items`, or none if there are none. */
export function noteOn(what: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${what}: ${listed(items)}`]
}

/** Null data differs from empty data. Quota usage is not compared, because each ensemble counts its own. */
export function sameData(path: string, a: Znode, b: Znode): boolean {
  if (a.data === b.data || isQuotaUsage(path)) return true
  return a.data !== null && b.data !== null && Buffer.compare(bytesOfData(a.data)!, bytesOfData(b.data)!) === 0
}

/** A canonical key that ignores order and duplicate entries, which a server removes. */
function aclKey(acl: Acl): string {
  return [...new Set(acl.map(({ perms, scheme, id }) => JSON.stringify([scheme, id, perms])))].sort().join()
}

export function sameAcl(a: Acl, b: Acl): boolean {
  return a === b || aclKey(a) === aclKey(b)
}

/** For a client without ADMIN, the server masks password hashes as `user:x`. */
export function isMasked(acl: Acl): boolean {
  return acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x'))
}

/** Whether `shown`, which a server may have masked, agrees with `wanted`. */
export function showsAcl(shown: Acl, wanted: Acl): boolean {
  if (!isMasked(shown)) return sameAcl(shown, wanted)
  const masked = wanted.map(each => (each.scheme === 'digest' ? { ...each, id: `${each.id.split(':')[0]}:x` } : each))
  return sameAcl(shown, masked)
}

const NUMBERS = ['ctime', 'mtime', 'version', 'cversion', 'aversion', 'owner'] as const
const ZXIDS = ['czxid', 'mzxid', 'pzxid'] as const

/** The paths that only one side has, or whose data, ACL or Stat differ. */
export function differingPaths(a: Znodes, b: Znodes): string[] {
  const paths = [...b.keys()].filter(path => !a.has(path))
  for (const [path, one] of a) {
    const other = b.get(path)
    const isSame =
      other !== undefined &&
      NUMBERS.every(field => one[field] === other[field]) &&
      ZXIDS.every(field => sameZxid(one[field], other[field])) &&
      sameData(path, one, other) &&
      sameAcl(one.acl, other.acl)
    if (!isSame) paths.push(path)
  }
  return paths
}
