/** Znodes that exist from the start and are never deleted. ZooKeeper: DataTree's constructor. */

import { MEMBERS_PATH } from '../../model/members/member-list.js'
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../model/tree/acl.js'
import type { StoredZnode } from '../../model/tree/znode.js'
import { ZERO } from '../../model/zxid.js'
import { CONFIG_PATH, contentState } from './digest.js'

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
