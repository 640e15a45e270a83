/** Examines a stopped peer's data directory without changing it. fsck and recover both work from the result. */

import { join, relative } from 'node:path'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import { openOriginalOf } from '../../storage/level/directory/directory-owner.ts'
import { decodeIdentity } from '../../storage/level/directory/identity.ts'
import { RECOVERING } from '../../storage/level/directory/own-directory.ts'
import { checkTables, type DamagedFile } from '../../storage/level/leveldb/table-check.ts'
import { decodeWatermark } from '../../storage/level/log/durable-watermark.ts'
import type { OfflineDirectory } from '../../storage/level/offline/offline-directory.ts'
import type { StorageIdentity } from '../../storage/storage.ts'
import { refuse } from '../command.ts'
import { type ExaminedLog, type ExaminedTree, Examiner, type Unreadable } from './examiner.ts'

export type FileFault = { readonly fault: string; readonly tooNew?: true }
export type Watermark = NonNullable<ReturnType<typeof decodeWatermark>>

/** A log and the tree that belongs to it. */
export interface DataSet {
  /** Path segments within the directory. */
  readonly log: readonly string[]
  readonly tree: readonly string[]
  readonly examinedLog: ExaminedLog | Unreadable
  readonly examinedTree: ExaminedTree | Unreadable
  /** Damaged LevelDB files. Startup refuses a database that has one, even if its entries are readable. */
  readonly damagedFiles: readonly DamagedFile[]
  /**
   * Databases whose last MANIFEST record names a table that was lost in a power cut. Startup rolls that record back,
   * and so does this examination.
   */
  readonly tornEdits: readonly string[]
  /** Undefined if no state is complete. */
  readonly lastIntact: LastIntact | undefined
}

/** The last transaction whose state is provably complete. */
interface LastIntact {
  readonly zxid: Zxid
  /** What the log applies to: the checkpoint, or an empty tree if the log has the first transaction. */
  readonly from: 'checkpoint' | 'empty tree'
}

export interface Examination {
  readonly names: readonly string[]
  readonly identity: StorageIdentity | FileFault
  readonly owner: string | undefined
  /** Set if this directory is a copy of one that a peer had open. */
  readonly original: string | undefined
  readonly mark: Watermark | FileFault
  readonly data: DataSet
  /** Present while the member is being repaired. `data` is then what the repair has received so far. */
  readonly damaged: { readonly reason: string | undefined; readonly ready: boolean; readonly data: DataSet } | undefined
}

/** Starts its own examiner unless one is given. Rejects with BAD_ARGUMENTS if this is not a data directory. */
export async function examine(directory: OfflineDirectory, shared: Examiner | undefined): Promise<Examination> {
  const examiner = shared ?? new Examiner()
  try {
    return await examineWith(directory, examiner)
  } finally {
    if (shared === undefined) await examiner.close()
  }
}

async function examineWith(directory: OfflineDirectory, examiner: Examiner): Promise<Examination> {
  const names = await directory.list()
  if (!['identity', 'log', 'tree', 'mark', 'first-start', RECOVERING].some(name => names.includes(name)))
    refuse(`${directory.location} is not the data directory of a peer`)
  const identity = await fileOf(directory, 'identity', bytes => decodeIdentity(bytes, 'identity'))
  const incarnation = 'fault' in identity ? undefined : identity.incarnation
  const mark = await fileOf(directory, 'mark', bytes => decodeWatermark(bytes) ?? { fault: 'both halves are damaged' })
  const data = await examineSet(directory, examiner, { log: ['log'], tree: ['tree'] }, incarnation)
  const owner = (await directory.read('owner'))?.toString('utf8')
  const common = { names, identity, owner, original: await openOriginalOf(directory.location), mark, data }
  if (!names.includes('damaged')) return { ...common, damaged: undefined }
  const moved = await directory.list('damaged')
  const ready = moved.includes('ready')
  // Until `ready` exists, a database that has not been moved yet is still at its original path.
  const pathOf = (name: string) => (ready || moved.includes(name) ? ['damaged', name] : [name])
  const places = { log: pathOf('log'), tree: pathOf('tree') }
  const reason = (await directory.read('damaged', 'reason'))?.toString('utf8')
  const set = await examineSet(directory, examiner, places, incarnation)
  return { ...common, damaged: { reason, ready, data: set } }
}

async function examineSet(
  directory: OfflineDirectory,
  examiner: Examiner,
  { log, tree }: Pick<DataSet, 'log' | 'tree'>,
  incarnation: string | undefined,
): Promise<DataSet> {
  const files = { damagedFiles: [], tornEdits: [] }
  const examinedTree = await withCopy(directory, tree, files, (copy, isDamaged) =>
    examiner.examine({ name: 'tree', copy, incarnation }, isDamaged),
  )
  const checkpoint = 'checkpoint' in examinedTree ? examinedTree.checkpoint : undefined
  const examinedLog = await withCopy(directory, log, files, (copy, isDamaged) =>
    examiner.examine({ name: 'log', copy, incarnation, tree: checkpoint }, isDamaged),
  )
  const lastIntact = lastIntactOf(examinedLog, examinedTree)
  return { log, tree, examinedLog, examinedTree, ...files, lastIntact }
}

async function withCopy<T>(
  directory: OfflineDirectory,
  place: readonly string[],
  files: { readonly damagedFiles: DamagedFile[]; readonly tornEdits: string[] },
  work: (copy: string, isDamaged: boolean) => Promise<T>,
): Promise<T | Unreadable> {
  const names = await directory.list(...place)
  if (names.length === 0) return { unreadable: 'missing' }
  if (!names.includes('CURRENT')) return { unreadable: 'its file CURRENT is missing' }
  const { copy, tornEdit } = await directory.copyOf(...place)
  try {
    const damaged = await checkTables(copy)
    files.damagedFiles.push(...damaged.map(({ file, why }) => ({ file: join(...place, relative(copy, file)), why })))
    if (tornEdit) files.tornEdits.push(place.join('/'))
    return await work(copy, damaged.length > 0)
  } finally {
    await directory.discard(copy)
  }
}

function lastIntactOf(log: ExaminedLog | Unreadable, tree: ExaminedTree | Unreadable): LastIntact | undefined {
  const ownLog = 'unreadable' in log || log.label === "another directory's" ? undefined : log
  if ('checkpoint' in tree && tree.whole && tree.label !== "another directory's") {
    // A fault before the checkpoint does not matter: the tree has those transactions.
    const run = ownLog?.runs.find(({ hasCheckpoint }) => hasCheckpoint)
    return { zxid: run?.to ?? tree.checkpoint!.zxid, from: 'checkpoint' }
  }
  const first = ownLog?.runs[0]
  if (first === undefined || !sameZxid(first.from, ZERO) || sameZxid(first.to, ZERO)) return undefined
  return { zxid: first.to, from: 'empty tree' }
}

async function fileOf<T>(
  directory: OfflineDirectory,
  name: string,
  decode: (bytes: Buffer) => T | FileFault,
): Promise<T | FileFault> {
  const bytes = await directory.read(name)
  if (bytes === undefined) return { fault: 'missing' }
  try {
    return decode(bytes)
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error
    return { fault: reasonIn(error), ...(hasCode(error, 'DATA_TOO_NEW') ? { tooNew: true } : {}) }
  }
}
