/**
 * The znode history on disk, in history/: files of pieces, and a database that indexes them.
 * - It is written before the checkpoint that it belongs to. The next start drops what the checkpoint does not cover,
 *   and replaying the log restores it.
 * - It belongs to one generation of the tree. A snapshot replaces it. It is reset after a gap, a repair or damage.
 * - With a store, it also keeps the paths of its last run until `keepForOthers` names others. Most peers without limits
 *   of their own never get a path, so the folder and the database come with the first one.
 * - A peer can run without it, so its tables are not verified at a start.
 */

import { constants, readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from '../../../model/codec/checksum.ts'
import { piecesFor, statesIn } from '../../../model/codec/history-piece.ts'
import { reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { coverageAfter, type KeptSubtree } from '../../../model/tree/history-coverage.ts'
import type { HistoryImage, HistoryPiece, ReplacedZnode } from '../../../model/tree/history-piece.ts'
import type { ReplicaChanges } from '../../../model/tree/replica-image.ts'
import { formatZxid, isAfter, later, type Zxid } from '../../../model/zxid.ts'
import {
  removeFile,
  removeFolder,
  renameEntry,
  syncDirectory,
  syncFile,
  unlessMissing,
  withFile,
} from '../../../platform/files/durable-file.ts'
import {
  adopted,
  type FleetHistory,
  type HistoryLimits,
  limitsWithOthers,
  NO_HISTORY,
  outdated,
  type ReplacedQuery,
  shareOf,
  type ZnodeHistory,
} from '../../znode-history.ts'
import type { SizedRange } from '../leveldb/compactor.ts'
import { clearSlowly, type Database, openDatabase, writeBatch } from '../leveldb/database.ts'
import { allKeys } from '../leveldb/keys.ts'
import type { CheckpointRecord } from '../tree/checkpoint-record.ts'
import {
  allPieces,
  coverageOperation,
  decodePiece,
  formerPieces,
  historyLabel,
  pieceDeletion,
  pieceOperation,
  rangeOperation,
  readCoverage,
  readRange,
  type StoredPiece,
} from './history-index.ts'

const NAME = 'history'
const ENDING = '.states'
const SPARE = 'spare'
/** What the index has for a piece, beside its filter. */
const INDEX_ENTRY_BYTES = 80

type TreePosition = Pick<CheckpointRecord, 'generation' | 'zxid' | 'time'>

/** Deletes the history that a run with `historyKept` left behind. */
export function deleteZnodeHistory(location: string): Promise<void> {
  return removeFolder(path.join(location, NAME))
}

export class LevelZnodeHistory implements ZnodeHistory {
  readonly #folder: string
  #database: Database | undefined
  readonly isForOthers: boolean
  limits: HistoryLimits
  coverage: readonly KeptSubtree[] = []
  readonly #own: HistoryLimits | undefined
  readonly #incarnation: string
  #generation: number
  #since: Zxid
  /** Of the last snapshot, which the replica gets only after the storage, or of the checkpoint at the start. */
  #installed: Zxid
  #pieces: StoredPiece[] = []

  private constructor(folder: string, limits: HistoryLimits | undefined, incarnation: string, at: TreePosition) {
    this.#folder = folder
    this.#own = limits
    this.isForOthers = limits === undefined
    this.limits = limitsWithOthers(limits, NO_HISTORY)
    this.#incarnation = incarnation
    this.#generation = at.generation
    this.#since = this.#installed = at.zxid
  }

  /** @param warn gets the reason when an unreadable history is replaced by an empty one */
  static async open(
    location: string,
    incarnation: string,
    checkpoint: TreePosition,
    limits: HistoryLimits | undefined,
    warn: (message: string) => void,
    keepsForOthers = false,
  ): Promise<LevelZnodeHistory> {
    const folder = path.join(location, NAME)
    const found = new LevelZnodeHistory(folder, limits, incarnation, checkpoint)
    try {
      if (limits === undefined && !(await stat(folder).catch(unlessMissing))) return found
      if (!(await found.#continues(checkpoint, keepsForOthers))) await found.restart(checkpoint)
      if (limits !== undefined || found.coverage.length > 0) return found
    } catch (error) {
      warn(`the history of znodes in ${folder} cannot be read (${reasonIn(error)}). It is replaced by an empty one`)
    }
    await found.close()
    await deleteZnodeHistory(location)
    const history = new LevelZnodeHistory(folder, limits, incarnation, checkpoint)
    await history.restart(checkpoint)
    return history
  }

  get since(): Zxid {
    return this.#since
  }

  get index(): Database | undefined {
    return this.#database
  }

  usedShare(): number {
    return shareOf(this.#pieces, this.limits)
  }

  sizedRanges(): readonly SizedRange[] {
    const liveBytes = this.#pieces.reduce((sum, { filter }) => sum + filter.length + INDEX_ENTRY_BYTES, 0)
    return [{ ...allPieces, liveBytes }]
  }

  /** As in `ZnodeHistory`. Only the next `add` changes the disk. */
  keep(kept: FleetHistory, applied: Zxid): void {
    this.limits = limitsWithOthers(this.#own, kept)
    this.coverage = coverageAfter(this.coverage, this.limits.paths, later(applied, this.#installed))
  }

  /** Called before the checkpoint is written. */
  async add({ replaced = [], zxid, time }: Pick<ReplicaChanges, 'replaced' | 'zxid' | 'time'>): Promise<void> {
    const isOff = this.coverage.length === 0
    if (isOff && this.#pieces.length === 0) return
    await this.#opened()
    const added = await writePieces(this.#folder, isOff ? [] : replaced)
    this.#pieces = this.#pieces.concat(added)
    const gone = this.#pieces.splice(0, isOff ? this.#pieces.length : outdated(this.#pieces, this.limits, time))
    // Advance `since` first, so that readers do not take the released files for damage.
    this.#since = later(this.#since, gone.at(-1)?.last ?? this.#since)
    await this.#save(zxid, added, gone)
  }

  /** A snapshot has replaced the tree. */
  async restart(snapshot: TreePosition, image?: HistoryImage): Promise<void> {
    const { generation, zxid } = snapshot
    const { since, coverage, pieces } = adopted(image, this.limits, snapshot)
    this.#since = this.#installed = zxid
    this.#generation = generation
    this.#pieces = []
    if (this.isForOthers && this.#database === undefined && coverage.length === 0) return
    const database = await this.#opened()
    await clearSlowly(database, [allKeys], () => false)
    await this.#releaseFiles()
    const stored = await writePieces(this.#folder, coverage.length === 0 ? [] : pieces)
    const label = historyLabel(this.#incarnation, generation)
    await writeBatch(database, [
      label,
      rangeOperation(since, zxid),
      coverageOperation(coverage),
      ...stored.map(pieceOperation),
    ])
    this.#since = since
    // `keep` may have changed the paths meanwhile.
    this.coverage = coverageAfter(coverage, this.limits.paths, zxid)
    this.#pieces = stored
  }

  /** A damaged piece ends them. The history then begins after that piece. */
  async *pieces(after: Zxid): AsyncIterable<HistoryPiece> {
    for (const piece of this.#pieces.filter(({ last }) => isAfter(last, after)).reverse()) {
      const states = await readPiece(this.#folder, piece)
      if (states === undefined) {
        this.#since = later(this.#since, piece.last)
        return
      }
      yield { ...piece, states }
    }
  }

  /** A damaged piece ends the read with HISTORY_PURGED. The history then begins after that piece. */
  async *read(query: ReplacedQuery): AsyncIterable<readonly ReplacedZnode[]> {
    const location = this.#folder
    for (const piece of piecesFor(this.#pieces, query)) {
      const states = await readPiece(location, piece)
      if (!isAfter(piece.last, this.#since)) continue
      if (states === undefined) {
        if (!this.#pieces.includes(piece))
          throw new ZooKeeperError('HISTORY_PURGED', 'a snapshot has just replaced the history. Try again')
        this.#since = piece.last
        const why = `a file in ${location} is damaged, so the history of this peer begins at ${formatZxid(piece.last)}`
        throw new ZooKeeperError('HISTORY_PURGED', why)
      }
      yield statesIn(states, query)
    }
  }

  async close(): Promise<void> {
    await this.#database?.close()
  }

  async #opened(): Promise<Database> {
    this.#database ??= await openDatabase(this.#folder, true)
    return this.#database
  }

  /** Drops what the checkpoint does not cover. False if the stored history does not lead up to this checkpoint. */
  async #continues({ generation, zxid }: TreePosition, keepsForOthers: boolean): Promise<boolean> {
    const database = await this.#opened()
    const label = historyLabel(this.#incarnation, generation)
    if ((await database.get(label.key))?.equals(label.value) !== true) return false
    const range = await readRange(database)
    if (isAfter(zxid, range.until) || isAfter(range.since, zxid)) return false
    this.#since = range.since
    const former = await readCoverage(database)
    if (keepsForOthers) this.limits = limitsWithOthers(this.limits, { paths: former.map(({ path }) => path), ageMs: 0 })
    this.coverage = coverageAfter(former, this.limits.paths, zxid)
    for await (const { pieces, deletions } of formerPieces(database)) {
      const stored = await writePieces(this.#folder, pieces)
      await writeBatch(database, [...deletions, ...stored.map(pieceOperation)])
    }
    const uncovered: StoredPiece[] = []
    for await (const [key, value] of database.iterator(allPieces)) {
      const piece = decodePiece(key, value)
      if (isAfter(piece.last, zxid)) uncovered.push(piece)
      else this.#pieces.push(piece)
    }
    await this.#save(zxid, [], uncovered)
    return true
  }

  /** Updates the index in one batch, then releases the files that the index does not refer to. */
  async #save(until: Zxid, added: readonly StoredPiece[], gone: readonly StoredPiece[]): Promise<void> {
    const label = historyLabel(this.#incarnation, this.#generation)
    const extent = [label, rangeOperation(this.#since, until), coverageOperation(this.coverage)]
    await writeBatch(this.#database!, [...added.map(pieceOperation), ...gone.map(pieceDeletion), ...extent])
    await this.#releaseFiles()
  }

  async #releaseFiles(): Promise<void> {
    await releaseOtherFiles(this.#folder, this.#pieces)
    // Earlier values may be secrets.
    if (this.limits.paths.length === 0) await removeFile(path.join(this.#folder, SPARE))
  }
}

/**
 * Writes the states of one checkpoint to a file, which is later released whole. Inside LevelDB, compactions would
 * rewrite them several times.
 * - A file and its name are durable before the index refers to it.
 * - The next file overwrites the last released one. Allocating new page-cache pages took two to ten times the CPU time
 *   (measured).
 */

async function writePieces(directory: string, pieces: readonly HistoryPiece[]): Promise<StoredPiece[]> {
  const file = pieces.at(-1)?.last
  if (file === undefined) return []
  const stored: StoredPiece[] = []
  let offset = 0
  for (const { states, ...summary } of pieces) {
    stored.push({ ...summary, file, offset, length: states.length, checksum: crc32(states) })
    offset += states.length
  }
  const location = path.join(directory, nameOf(file))
  await renameEntry(path.join(directory, SPARE), location).catch(unlessMissing)
  await withFile(location, constants.O_WRONLY | constants.O_CREAT, async handle => {
    const { bytesWritten } = await handle.writev(pieces.map(({ states }) => states))
    if (bytesWritten !== offset) throw new Error(`wrote only ${bytesWritten} of ${offset} bytes to ${location}`)
    await handle.truncate(offset)
    await syncFile(handle)
  })
  await syncDirectory(directory)
  return stored
}

/** The states of a piece. Undefined if they are deleted or damaged. */
function readPiece(directory: string, piece: StoredPiece): Promise<Uint8Array | undefined> {
  return withFile(path.join(directory, nameOf(piece.file)), 'r', async handle => {
    const { buffer } = await handle.read(Buffer.alloc(piece.length), 0, piece.length, piece.offset)
    return crc32(buffer) === piece.checksum ? buffer : undefined
  }).catch(unlessMissing)
}

/** Releases the files that contain none of these pieces. Each becomes the spare file, replacing the previous one. */
async function releaseOtherFiles(directory: string, kept: readonly StoredPiece[]): Promise<void> {
  const names = new Set(kept.map(({ file }) => nameOf(file)))
  for (const name of await readdir(directory))
    if (name.endsWith(ENDING) && !names.has(name))
      await renameEntry(path.join(directory, name), path.join(directory, SPARE)).catch(unlessMissing)
}

function nameOf(file: Zxid): string {
  return `${formatZxid(file)}${ENDING}`
}
