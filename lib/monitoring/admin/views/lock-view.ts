/**
 * Locks, elections and semaphores with their holders and queues, read from the names of their contenders.
 * As in the recipes, Curator and kazoo, the lowest number holds, and readers hold until the first writer.
 * The layouts are those of recipes/lease/wait-queue.ts and recipes/locks/permits.ts.
 */
import { contenderOf, type Rows } from '../../../model/messages/inspection.js'
import { joinPath, nameOf, parentOf, validatePath } from '../../../model/tree/path.js'
import type { Contender, LockView } from '../page/answers.js'
import { ifReadable, statView, type TreeReads, unless } from './tree-reads.js'

const LOCKS_SHOWN = 30
const CONTENDERS_SHOWN = 10
const NAME_BYTES_MAX = 200
const READERS = ['-__READ__', '__rlock__']

interface Place {
  readonly path: string
  readonly label: string
  readonly number: number
}

/** The locks whose paths contain `filter`. Apache ZooKeeper cannot search, so there it must be the whole path. */
export async function locksView(reads: TreeReads, filter: string): Promise<Rows<LockView>> {
  const searching = reads.list('lines', filter)
  const [found] =
    (validatePath(filter) === undefined ? await unless(['UNIMPLEMENTED'], searching) : await searching) ?? []
  const lines = found?.rows ?? [filter]
  const paths = [...new Set(await Promise.all(lines.map(line => lockOf(reads, line))))].sort()
  const views = await Promise.all(paths.slice(0, LOCKS_SHOWN).map(path => lockView(reads, path, CONTENDERS_SHOWN)))
  const rows = views.filter(view => view !== undefined)
  const hidden = Math.max(0, paths.length - LOCKS_SHOWN) + (found?.total ?? 1) - lines.length
  return { rows, total: rows.length + hidden, partial: found?.partial ?? false }
}

/** Undefined if no contender stands at this path. */
export async function lockView(
  reads: TreeReads,
  path: string,
  shown: number,
  children?: readonly string[],
): Promise<LockView | undefined> {
  const names = children ?? (await namesAt(reads, path))
  const { kind, holders, waiters } = names.includes('leases')
    ? await semaphoreAt(reads, path)
    : lineOf(placesOf(path, names))
  if (holders.length + waiters.length === 0) return undefined
  const rowsOf = async (places: readonly Place[]): Promise<Rows<Contender>> => {
    const rows = await Promise.all(places.slice(0, shown).map(place => contenderAt(reads, place, kind)))
    return { rows: rows.filter(row => row !== undefined), total: places.length, partial: false }
  }
  return { path, kind, holders: await rowsOf(holders), waiters: await rowsOf(waiters) }
}

/** A semaphore has two lines, `leases` and `locks`, below its own path. */
async function lockOf({ zk }: TreeReads, line: string): Promise<string> {
  if (!['leases', 'locks'].includes(nameOf(line))) return line
  return (await ifReadable(zk.exists(joinPath(parentOf(line), 'leases')))) ? parentOf(line) : line
}

function lineOf(places: readonly Place[]) {
  const firstWriter = places.findIndex(({ label }) => !READERS.includes(label))
  const held = firstWriter < 0 ? places.length : Math.max(1, firstWriter)
  const isShared = places.some(({ label }) => READERS.includes(label) || label === '-__WRIT__')
  const kind = isShared ? 'Read-write lock' : places[0]?.label === '-lease-' ? 'Semaphore' : 'Lock or election'
  const count = kind === 'Semaphore' ? places.length : held
  return { kind, holders: places.slice(0, count), waiters: places.slice(count) } as const
}

/** Curator's next holder creates its lease before there is room for it. The data of `leases` say how much there is. */
async function semaphoreAt(reads: TreeReads, path: string) {
  const placesAt = async (line: string) => placesOf(line, await namesAt(reads, line))
  const [leases, waiters, data] = await Promise.all([
    placesAt(joinPath(path, 'leases')),
    placesAt(joinPath(path, 'locks')),
    ifReadable(reads.zk.get(joinPath(path, 'leases'))),
  ])
  const permits = Number(textOf(data?.value)) || leases.length
  return { kind: 'Semaphore', holders: leases.slice(0, permits), waiters } as const
}

async function namesAt({ zk, names }: TreeReads, path: string): Promise<readonly string[]> {
  const stat = await ifReadable(zk.exists(path))
  return (stat && (await ifReadable(names.of(zk, path, stat)))) ?? []
}

/** The places of a long list of names are found once. */
const known = new WeakMap<readonly string[], readonly Place[]>()

function placesOf(line: string, names: readonly string[]): readonly Place[] {
  const placeOf = (name: string): Place[] => {
    const contender = contenderOf(name)
    return contender === undefined ? [] : [{ path: joinPath(line, name), ...contender }]
  }
  const places = known.get(names) ?? names.flatMap(placeOf).sort((a, b) => a.number - b.number)
  known.set(names, places)
  return places
}

async function contenderAt({ zk }: TreeReads, { path, label }: Place, kind: string): Promise<Contender | undefined> {
  const found = await ifReadable(zk.get(path))
  if (found === undefined) return undefined
  const mode = kind !== 'Read-write lock' ? undefined : READERS.includes(label) ? 'read' : 'write'
  return { path, name: textOf(found.value), since: found.stat.ctime, session: statView(found.stat).owner, mode }
}

function textOf(bytes: Uint8Array | undefined): string {
  return new TextDecoder().decode(bytes?.subarray(0, NAME_BYTES_MAX))
}
