/**
 * One znode for the admin page: its stat, ACL and owner, one page of its children, and the lock that they form.
 * The value and the unfolded branches are views of their own. The page fetches the value when `mzxid` changes.
 */

import type { PastData } from '../../../client/calls/history.ts'
import { HISTORY_LIMIT_MAX } from '../../../client/channel/znode-history.ts'
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import { keyOfName } from '../../../client/shared/key-names.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { formatId } from '../../../model/ids.ts'
import type { InspectedSession } from '../../../model/messages/inspection.ts'
import { PEER_PATHS } from '../../../model/messages/peer-paths.ts'
import { type AclEntry, Permission } from '../../../model/tree/acl.ts'
import { joinPath, nameOf } from '../../../model/tree/path.ts'
import type {
  BranchView,
  ChildrenView,
  HistoryRow,
  HistoryView,
  OpenBranch,
  Paged,
  TreeView,
  ValueView,
} from '../page/answers.ts'
import { lockView } from './lock-view.ts'
import { mergedSessions } from './merged-lists.ts'
import {
  type Child,
  cborText,
  folded,
  ifReadable,
  namesAt,
  pageIn,
  previewOf,
  statView,
  type TreeReads,
} from './tree-reads.ts'

const PAGE_SIZE = 100
const BRANCH_SIZE = 50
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
  /** A substring of the children's names, or of the keys that they stand for, in any letter case. */
  readonly filter: string
  readonly offset: number
}

export async function treeView(reads: TreeReads, { path, filter, offset }: Wanted): Promise<TreeView> {
  const { zk } = reads
  const { acl, stat } = await zk.getAcl(path)
  const shown = statView(stat)
  const names = await ifReadable(reads.names.of(zk, path, stat))
  const wanted = folded(filter)
  const matches = (name: string) => folded(name).includes(wanted) || folded(keyIn(name) ?? '').includes(wanted)
  const matching = filter === '' ? names : names?.filter(matches)
  const [children, owner, lock] = await Promise.all([
    matching && childrenView(reads, path, pageIn(matching, offset, PAGE_SIZE)),
    shown.owner === undefined ? undefined : ownerOf(reads, shown.owner),
    names && lockView(reads, path, CONTENDERS_SHOWN, names),
  ])
  return { path, stat: shown, acl: acl.map(aclText), children, owner, lock }
}

/** The key of a shared map, if the name has it escaped. */
function keyIn(name: string): string | undefined {
  return (name.includes('%') && keyOfName(name)) || undefined
}

/** One page of the children of each branch. A branch that is missing or unreadable has none. */
export function branchesView(reads: TreeReads, open: readonly OpenBranch[]): Promise<BranchView[]> {
  return Promise.all(
    open.map(async ([path, position]) => {
      const names = await namesAt(reads, path)
      const index = typeof position === 'string' ? names.indexOf(position) : position
      const page = pageIn(names, index - (index % BRANCH_SIZE), BRANCH_SIZE)
      const rows = await withStats(reads.zk, path, page.rows)
      // Without versions and times, a busy branch is not sent again every second.
      const brief = ({ path, stat }: Child) => ({
        name: nameOf(path),
        key: keyIn(nameOf(path)),
        children: stat?.numChildren,
        owner: stat && statView(stat).owner,
      })
      return { ...page, path, rows: rows.map(brief) }
    }),
  )
}

/** @param zxid for the value right after that transaction */
export async function valueView(zk: Client, path: string, zxid: bigint | undefined): Promise<ValueView> {
  // Reading such a path could start a backup. The read is fresh, because a change may have gone to another member.
  const found = path.startsWith(PEER_PATHS)
    ? undefined
    : await (zxid === undefined ? zk.get(path, { fresh: true }) : zk.getAt(path, zxid))
  if (found === undefined) throw new ZooKeeperError('NO_NODE', `there is no znode ${path}`, { path })
  const { value, stat } = found
  const base64 = value === undefined ? null : Buffer.from(value).toString('base64')
  const cbor = value && cborText(value, { depth: null, maxArrayLength: null, maxStringLength: null })
  return { base64, ...(cbor && { cbor }), version: stat.version, mzxid: formatId(stat.mzxid) }
}

function withStats(zk: Client, parent: string, names: readonly string[]): Promise<Child[]> {
  const paths = names.map(name => joinPath(parent, name))
  return Promise.all(paths.map(async path => ({ path, stat: await ifReadable(zk.exists(path)) })))
}

async function childrenView({ zk, previews }: TreeReads, parent: string, page: Paged<string>): Promise<ChildrenView> {
  const children = await withStats(zk, parent, page.rows)
  const texts = await previews.of(zk, children)
  const rows = children.map(({ path, stat }, at) => ({
    name: nameOf(path),
    key: keyIn(nameOf(path)),
    stat: stat && statView(stat),
    preview: texts[at],
  }))
  return { ...page, rows }
}

async function ownerOf({ list }: TreeReads, owner: string): Promise<InspectedSession | undefined> {
  const lists = await except(['UNIMPLEMENTED', 'NO_AUTH'], list('sessions', owner))
  return lists && mergedSessions(lists).rows.find(({ session }) => session === owner)
}

/** The hash of a password does not leave the server. */
function aclText({ scheme, id, perms }: AclEntry): string {
  const granted = letters.flatMap(([letter, bit]) => (perms & bit ? [letter] : [])).join('')
  return `${scheme}:${scheme === 'digest' ? id.split(':', 1)[0] : id}:${granted}`
}

export const HISTORY_SHOWN = 10
export const HISTORY_SHOWN_MAX = HISTORY_LIMIT_MAX

/** The earlier values of a znode. A peer has them only with `historyKept`. */
export async function historyView(zk: Client, path: string, limit: number): Promise<HistoryView> {
  // The system's znodes have no history.
  if (`${path}/`.startsWith('/zookeeper/')) return { kept: true, rows: [], hasMore: false }
  const changes = await except('UNIMPLEMENTED', zk.history(path, { limit }))
  if (changes === undefined) return { kept: false, rows: [], hasMore: false }
  const rows = changes
    .filter(({ kind }) => kind !== 'aclChanged')
    .map(
      ({ zxid, time, after, author }): HistoryRow =>
        after === undefined ? { zxid: formatId(zxid), time, author } : { ...rowOf(after, zxid), author },
    )
  // The value that the oldest change replaced. Its own zxid may be older than the history.
  const oldest = changes.at(-1)
  if (oldest?.before !== undefined) rows.push(rowOf(oldest.before, oldest.zxid - 1n))
  return { kept: true, rows, hasMore: changes.length === limit }
}

function rowOf({ value, stat }: PastData<Uint8Array>, zxid: bigint): HistoryRow {
  const { mtime: time, version, dataLength, ephemeralOwner } = stat
  const state = { version, dataLength, preview: previewOf(value), ephemeral: ephemeralOwner !== 0n }
  return { zxid: formatId(zxid), time, state }
}
