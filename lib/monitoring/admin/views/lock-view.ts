/**
 * Locks, elections and semaphores with their holders and queues, read from the names of their contenders.
 * As in the recipes, Curator and kazoo, the first contender holds, and readers hold until the first writer.
 * The layouts are those of recipes/lease/wait-queue.ts and recipes/locks/permits.ts.
 */
import { ROWS_MAX, type Rows } from '../../../model/messages/inspection.ts'
import { joinPath, nameOf, parentOf } from '../../../model/tree/path.ts'
import { busPartOf, contenderOf } from '../../../model/tree/recipe-marks.ts'
import { MEMBER, membersPath } from '../../../recipes/groups/partition-view.ts'
import type { Contender, LockView } from '../page/answers.ts'
import { readFound } from './recipe-search.ts'
import { folded, ifReadable, isBus, namesAt, statView, type TreeReads } from './tree-reads.ts'

const LOCKS_SHOWN = 100
const SEARCHED_MAX = ROWS_MAX
const CONTENDERS_SHOWN = 10
const NAME_BYTES_MAX = 200
const READERS = ['-__READ__', '__rlock__']
/** A bus writes this before the name of a process. */
const INSTANCE_ID = /^[\da-f]{16} /
const MEMBER_ID = new RegExp(`^_c_[\\da-f-]{36}${MEMBER}-?\\d+$`)

interface Entry {
  readonly path: string
  readonly label: string
  readonly number: number
}

/**
 * The locks whose paths or contenders' names contain `filter`, each with at most `shown` holders and as many waiters.
 * The services of buses come last, each in place of its many locks, unless the filter is a path among those.
 */
export async function locksView(reads: TreeReads, filter: string, shown = CONTENDERS_SHOWN): Promise<Rows<LockView>> {
  const isUnfolded = busPartOf(filter)?.shares !== undefined
  const byPath = await readLocks(reads, isUnfolded ? 'lines' : 'locks', filter, shown)
  if (filter === '' || filter.startsWith('/') || (byPath.total > 0 && filter.startsWith('0x'))) return byPath
  // The name of a contender is the data of its znode, which a peer does not search.
  const all = await readLocks(reads, 'locks', '', shown, SEARCHED_MAX)
  const isNamed = ({ name, process = name }: Contender) => folded(process).includes(folded(filter))
  const byName = all.rows.filter(
    ({ path, holders, waiters }) =>
      [...holders.rows, ...waiters.rows].some(isNamed) && !byPath.rows.some(lock => lock.path === path),
  )
  return {
    rows: [...byPath.rows, ...byName].slice(0, LOCKS_SHOWN),
    total: byPath.total + byName.length,
    partial: byPath.partial || all.partial || all.total > all.rows.length,
  }
}

export async function readLocks(
  reads: TreeReads,
  kind: 'lines' | 'locks',
  filter: string,
  shown: number,
  locksMax = LOCKS_SHOWN,
): Promise<Rows<LockView>> {
  const { rows: queues, total, partial } = await reads.find(kind, filter)
  const services = new Set<string>()
  const pathOf = async (queue: string): Promise<string> => {
    const part = kind === 'locks' ? busPartOf(queue) : undefined
    if (part?.shares === undefined || !(await isBus(reads.zk, part.bus))) return lockOf(reads, queue)
    services.add(parentOf(part.shares))
    return parentOf(part.shares)
  }
  const rows = [...new Set(await Promise.all(queues.map(pathOf)))]
  const found = { rows, total: total - (queues.length - rows.length), partial }
  const read = (path: string) => (services.has(path) ? serviceView(reads, path, shown) : lockView(reads, path, shown))
  return readFound(found, locksMax, read, services)
}

/** A service of a bus, with the processes that serve it as its holders. */
async function serviceView(reads: TreeReads, path: string, shown: number): Promise<LockView | undefined> {
  const kind = 'Bus service'
  const names = await namesAt(reads, membersPath(path))
  const read = (name: string) => contenderAt(reads, { path: joinPath(membersPath(path), name), label: MEMBER }, kind)
  const members = await Promise.all(names.slice(0, shown).map(read))
  const rows = members.flatMap(each => (each ? { ...each, process: each.name.replace(INSTANCE_ID, '') } : []))
  if (rows.length === 0) return undefined
  const holders = { rows: rows.sort((a, b) => a.since - b.since), total: names.length, partial: false }
  return { path, kind, holders, waiters: { rows: [], total: 0, partial: false } }
}

/** Undefined if this path has no contenders. */
export async function lockView(
  reads: TreeReads,
  path: string,
  shown: number,
  children?: readonly string[],
): Promise<LockView | undefined> {
  const names = children ?? (await namesAt(reads, path))
  const { kind, holders, waiters } = names.includes('leases')
    ? await semaphoreAt(reads, path)
    : queueOf(entriesOf(path, names))
  if (holders.length + waiters.length === 0) return undefined
  const rowsOf = async (entries: readonly Entry[]): Promise<Rows<Contender>> => {
    const rows = await Promise.all(entries.slice(0, shown).map(entry => contenderAt(reads, entry, kind)))
    return { rows: rows.filter(row => row !== undefined), total: entries.length, partial: false }
  }
  return { path, kind, holders: await rowsOf(holders), waiters: await rowsOf(waiters) }
}

/** A semaphore has two wait queues, `leases` and `locks`, below its own path. */
async function lockOf({ zk }: TreeReads, queue: string): Promise<string> {
  if (!['leases', 'locks'].includes(nameOf(queue))) return queue
  return (await ifReadable(zk.exists(joinPath(parentOf(queue), 'leases')))) ? parentOf(queue) : queue
}

function queueOf(entries: readonly Entry[]) {
  const firstWriter = entries.findIndex(({ label }) => !READERS.includes(label))
  const held = firstWriter < 0 ? entries.length : Math.max(1, firstWriter)
  const isShared = entries.some(({ label }) => READERS.includes(label) || label === '-__WRIT__')
  const kind = isShared ? 'Read-write lock' : entries[0]?.label === '-lease-' ? 'Semaphore' : 'Lock or election'
  const count = kind === 'Semaphore' ? entries.length : held
  return { kind, holders: entries.slice(0, count), waiters: entries.slice(count) } as const
}

/** Curator's next holder creates its lease before a permit is free. The data of `leases` are the number of permits. */
async function semaphoreAt(reads: TreeReads, path: string) {
  const entriesAt = async (queue: string) => entriesOf(queue, await namesAt(reads, queue))
  const [leases, waiters, data] = await Promise.all([
    entriesAt(joinPath(path, 'leases')),
    entriesAt(joinPath(path, 'locks')),
    ifReadable(reads.zk.get(joinPath(path, 'leases'))),
  ])
  const permits = Number(textOf(data?.value)) || leases.length
  return { kind: 'Semaphore', holders: leases.slice(0, permits), waiters } as const
}

/** Caches the parsed contenders of each list of names. */
const known = new WeakMap<readonly string[], readonly Entry[]>()

function entriesOf(queue: string, names: readonly string[]): readonly Entry[] {
  const entryOf = (name: string): Entry[] => {
    const contender = contenderOf(name)
    return contender === undefined ? [] : [{ path: joinPath(queue, name), ...contender }]
  }
  // The numbers wrap at 32 bits.
  return known.getOrInsertComputed(names, () => names.flatMap(entryOf).sort((a, b) => (a.number - b.number) | 0))
}

async function contenderAt(
  { zk }: TreeReads,
  { path, label }: Omit<Entry, 'number'>,
  kind: string,
): Promise<Contender | undefined> {
  const found = await ifReadable(zk.get(path))
  if (found === undefined) return undefined
  const mode = kind !== 'Read-write lock' ? undefined : READERS.includes(label) ? 'read' : 'write'
  const name = textOf(found.value)
  const contender = { path, name, since: found.stat.ctime, session: statView(found.stat).owner, mode } as const
  if (!MEMBER_ID.test(name)) return contender
  // The contender for a share of a partition names the znode of its member, which names the process.
  const partition = parentOf(parentOf(parentOf(path)))
  const member = await ifReadable(zk.get(joinPath(membersPath(partition), name)))
  return member === undefined ? contender : { ...contender, process: textOf(member.value).replace(INSTANCE_ID, '') }
}

function textOf(bytes: Uint8Array | undefined): string {
  return new TextDecoder().decode(bytes?.subarray(0, NAME_BYTES_MAX))
}
