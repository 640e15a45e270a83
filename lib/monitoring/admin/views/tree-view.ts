/**
 * One znode for the admin page: its stat, ACL and owner, one page of its children, and the lock that they form.
 * The value is a view of its own. The page fetches it when `mzxid` changes.
 */
import type { Client } from '../../../client/client.js'
import { ZooKeeperError } from '../../../model/errors.js'
import type { InspectedSession } from '../../../model/messages/inspection.js'
import { PEER_PATHS } from '../../../model/messages/peer-paths.js'
import { type AclEntry, Permission } from '../../../model/tree/acl.js'
import { joinPath } from '../../../model/tree/path.js'
import type { ChildrenView, TreeView, ValueView } from '../page/answers.js'
import { lockView } from './lock-view.js'
import { mergedSessions } from './merged-lists.js'
import { hexOf, ifReadable, statView, type TreeReads, unless } from './tree-reads.js'

const PAGE_SIZE = 100
const CONTENDERS_SHOWN = 100
const letters = [
  ['c', Permission.CREATE],
  ['d', Permission.DELETE],
  ['r', Permission.READ],
  ['w', Permission.WRITE],
  ['a', Permission.ADMIN],
] as const

export interface Wanted {
  readonly path: string
  /** A substring of the children's names. */
  readonly filter: string
  readonly offset: number
}

export async function treeView(reads: TreeReads, wanted: Wanted): Promise<TreeView> {
  const { zk } = reads
  const { path } = wanted
  const { acl, stat } = await zk.getAcl(path)
  const shown = statView(stat)
  const names = await ifReadable(reads.names.of(zk, path, stat))
  const [children, owner, lock] = await Promise.all([
    names && pageOf(zk, names, wanted),
    shown.owner === undefined ? undefined : ownerOf(reads, shown.owner),
    names && lockView(reads, path, CONTENDERS_SHOWN, names),
  ])
  return { path, stat: shown, acl: acl.map(aclText), children, owner, lock }
}

export async function valueView(zk: Client, path: string): Promise<ValueView> {
  // Reading such a path could start a backup.
  if (path.startsWith(PEER_PATHS)) throw new ZooKeeperError('NO_NODE', `there is no znode ${path}`, { path })
  const { value, stat } = await zk.get(path)
  const base64 = value === undefined ? null : Buffer.from(value).toString('base64')
  return { base64, version: stat.version, mzxid: hexOf(stat.mzxid) }
}

async function pageOf(
  zk: Client,
  names: readonly string[],
  { path, filter, ...wanted }: Wanted,
): Promise<ChildrenView> {
  const matching = filter === '' ? names : names.filter(name => name.includes(filter))
  const lastPage = Math.floor((matching.length - 1) / PAGE_SIZE) * PAGE_SIZE
  const offset = Math.max(0, Math.min(wanted.offset, lastPage))
  const rows = matching.slice(offset, offset + PAGE_SIZE).map(async name => {
    const stat = await ifReadable(zk.exists(joinPath(path, name)))
    return { name, stat: stat && statView(stat) }
  })
  return { rows: await Promise.all(rows), offset, pageSize: PAGE_SIZE, total: matching.length }
}

async function ownerOf({ list }: TreeReads, owner: string): Promise<InspectedSession | undefined> {
  const lists = await unless(['UNIMPLEMENTED', 'NO_AUTH'], list('sessions', owner))
  return lists && mergedSessions(lists).rows.find(({ session }) => session === owner)
}

/** The hash of a password does not leave the server. */
function aclText({ scheme, id, perms }: AclEntry): string {
  const granted = letters.flatMap(([letter, bit]) => (perms & bit ? [letter] : [])).join('')
  return `${scheme}:${scheme === 'digest' ? id.split(':', 1)[0] : id}:${granted}`
}
