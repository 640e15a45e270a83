/** Compares znodes, to plan and to verify an import. */
import type { Acl } from '../../model/tree/acl.js'
import type { Znode } from '../../model/tree/znode.js'
import { bytesOfData } from '../../model/tree/znode-data.js'
import { sameZxid } from '../../model/zxid.js'
import { isQuotaUsage, type Znodes } from './tree-copy.js'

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
