/**
 * Znodes as the tree stores them, and the bytes that they count for.
 * Each has the same fields in the same order, so the JavaScript engine has one shape for all.
 */
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import { type Acl, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../model/tree/acl.ts'
import type { StoredZnode, Znode } from '../../model/tree/znode.ts'
import { keepData, type ZnodeData } from '../../model/tree/znode-data.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import { CONFIG_PATH, contentState } from './digest.ts'

/**
 * @param acl the shared object of equal ACLs.
 * @param content the checksum of path and data (digest.ts).
 */
export function stored(znode: Znode, acl: Acl, content: number, aversion: number = znode.aversion): StoredZnode {
  return {
    data: keepData(znode.data),
    acl,
    czxid: znode.czxid,
    mzxid: znode.mzxid,
    pzxid: znode.pzxid,
    ctime: znode.ctime,
    mtime: znode.mtime,
    version: znode.version,
    cversion: znode.cversion,
    aversion,
    owner: znode.owner,
    content,
  }
}

export function withChild(parent: StoredZnode, cversion: number, pzxid: Zxid): StoredZnode {
  return {
    data: parent.data,
    acl: parent.acl,
    czxid: parent.czxid,
    mzxid: parent.mzxid,
    pzxid,
    ctime: parent.ctime,
    mtime: parent.mtime,
    version: parent.version,
    cversion,
    aversion: parent.aversion,
    owner: parent.owner,
    content: parent.content,
  }
}

export function sizeOf(path: string, znode: Znode): number {
  return path.length + sizeOfData(znode.data)
}

export function sizeOfData(data: ZnodeData): number {
  return data === null ? 0 : data.length
}

/** Znodes that exist from the start and are never deleted. ZooKeeper: DataTree's constructor. */
export const SYSTEM_PATHS = ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config'] as const

export function isSystemPath(path: string): boolean {
  return (SYSTEM_PATHS as readonly string[]).includes(path) || path === MEMBERS_PATH
}

/** As ZooKeeper creates them: `/zookeeper/config` starts with aversion −1. */
export function systemZnode(path: string): StoredZnode {
  const isConfig = path === CONFIG_PATH
  return {
    data: '',
    acl: isConfig ? READ_ACL_UNSAFE : OPEN_ACL_UNSAFE,
    czxid: ZERO,
    mzxid: ZERO,
    pzxid: ZERO,
    ctime: 0,
    mtime: 0,
    version: 0,
    cversion: 0,
    aversion: isConfig ? -1 : 0,
    owner: undefined,
    content: contentState(path, ''),
  }
}
