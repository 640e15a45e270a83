/**
 * Reads a subtree from a running ensemble, of vivarium or of Apache ZooKeeper.
 * - A znode that the client may not read fails the whole copy. Nothing is skipped silently.
 * - The protocol has no atomic read of a subtree. The copy's notes list the znodes that changed during the read.
 * - The protocol shows containers and TTL znodes as persistent ones.
 */

import type { Client } from '../../client/client.ts'
import { RECORD_PATHS } from '../../client/folder/tree-record.ts'
import { except } from '../../client/session/reply-error.ts'
import { TTL_PATHS } from '../../client/shared/recorded-ttl.ts'
import { CONFIG_PATH } from '../../core/tree/digest.ts'
import { AclTable } from '../../core/tree/tree-contents.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { sessionIdFromBigint } from '../../model/ids.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import { OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { keepData } from '../../model/tree/znode-data.ts'
import { isAfter, later, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { readTtls } from './expired-entries.ts'
import { pipelined } from './pipelined.ts'
import { hasSystemZnodes, isMasked, noteOn, type TreeCopy } from './tree-copy.ts'

export interface ReadingOptions {
  /** False: ACLs are not read, and every znode counts as open. */
  readonly acls: boolean
  readonly signal: AbortSignal | undefined
}

/**
 * @example const copy = await copyFromEnsemble(zk, '/app', { acls: true, signal })
 * Rejects with NO_NODE, NO_AUTH, or another error of a read.
 */
export async function copyFromEnsemble(zk: Client, root: string, options: ReadingOptions): Promise<TreeCopy> {
  const began = await lastZxid(zk, root)
  const { znodes, vanished: changed } = await readSubtree(zk, root, options)
  if (hasSystemZnodes(znodes) || root === '/zookeeper')
    for (const own of [CONFIG_PATH, MEMBERS_PATH]) znodes.delete(own)
  const ephemerals: string[] = []
  for (const [path, { owner, acl, mzxid, pzxid }] of znodes) {
    if (owner !== undefined) ephemerals.push(path)
    else if (isMasked(acl)) throw hiddenAcl(path)
    else if (isAfter(later(mzxid, pzxid), began)) changed.push(path)
  }
  for (const path of ephemerals) znodes.delete(path)
  if (!znodes.has(root)) throw new ZooKeeperError('NO_NODE', `${root} does not exist, or is ephemeral`, { path: root })
  const zxid = await lastZxid(zk, root)
  const notes = [
    ...noteOn('ephemeral znodes are left out', ephemerals),
    ...noteOn('the copy is not of one moment, since znodes changed while it was read', changed),
  ]
  return { root, znodes, zxid, epoch: zxid.epoch, ttls: await readTtls(zk, znodes, options), notes }
}

/**
 * The znodes at and below `root`, ephemerals too, sorted by path. `vanished` has the paths that were not found.
 * @param includes returns false to skip a znode below `root`, with its subtree
 */
export async function readSubtree(
  zk: Client,
  root: string,
  options: ReadingOptions,
  includes = (_path: string) => true,
): Promise<{ znodes: Map<string, Znode>; vanished: string[] }> {
  const found: [string, Znode][] = []
  const vanished: string[] = []
  const acls = options.acls ? new AclTable() : undefined
  for (let level = [root]; level.length > 0;) {
    const below: string[] = []
    await pipelined(level, options, async path => {
      try {
        const { znode, children } = await readZnode(zk, path, acls)
        found.push([path, znode])
        for (const name of children) below.push(joinPath(path, name))
      } catch (error) {
        if (!hasCode(error, 'NO_NODE')) throw error
        vanished.push(path)
      }
    })
    level = below.filter(path => !isInternal(path) && includes(path))
  }
  return { znodes: new Map(found.sort(([a], [b]) => (a < b ? -1 : 1))), vanished }
}

function isInternal(path: string): boolean {
  return isTicketPath(path) || path.startsWith(RECORD_PATHS) || path.startsWith(TTL_PATHS)
}

/** A read-only server has no leader to sync with, so its local state is used. */
async function lastZxid(zk: Client, root: string): Promise<Zxid> {
  await except('NOT_READ_ONLY', zk.sync())
  return zxidFromBigint((await zk.get(root)).zxid)
}

async function readZnode(zk: Client, path: string, acls: AclTable | undefined) {
  // The Stat is read last, so that it shows a change of the children since they were listed.
  const [children, acl, { value, stat }] = await Promise.all([
    zk.getChildren(path),
    acls === undefined ? OPEN_ACL_UNSAFE : zk.getAcl(path).then(({ acl }) => acls.intern(acl)),
    zk.get(path),
  ])
  const znode: Znode = {
    data: keepData(value ?? null),
    acl,
    czxid: zxidFromBigint(stat.czxid),
    mzxid: zxidFromBigint(stat.mzxid),
    pzxid: zxidFromBigint(stat.pzxid),
    ctime: stat.ctime,
    mtime: stat.mtime,
    version: stat.version,
    // A client sees creates plus deletes. The sequence counter is the number of creates.
    cversion: (stat.cversion + stat.numChildren) >>> 1,
    aversion: stat.aversion,
    owner: stat.ephemeralOwner === 0n ? undefined : sessionIdFromBigint(stat.ephemeralOwner),
  }
  return { znode, children }
}

function hiddenAcl(path: string): ZooKeeperError {
  const why = `the server hides the password hashes in the ACL of ${path}`
  return new ZooKeeperError('NO_AUTH', `${why}. Use an identity with ADMIN, or leave ACLs out with --no-acl`, { path })
}
