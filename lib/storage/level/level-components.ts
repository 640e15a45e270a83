/**
 * Opens and closes the components of a store on disk: a first start, a recovery, and the replacement of damaged data.
 * If opening fails, no component stays open.
 */

import { randomBytes } from 'node:crypto'
import path from 'node:path'
import { ZooKeeperError } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import { EMPTY_DIGEST } from '../../model/tree/digest.ts'
import { ZERO } from '../../model/zxid.ts'
import { restoreOwner } from '../../platform/files/file-owner.ts'
import type { LogRetention } from '../log-retention.ts'
import type { Recovered, StorageIdentity } from '../storage.ts'
import { type HistoryKept, historyLimits } from '../znode-history.ts'
import { beginSettingAside, endSettingAside, findDamagedData, setAside } from './directory/damaged-data.ts'
import { DataDirectory, takeLock } from './directory/data-directory.ts'
import { directoryIdOf, lockIdOf } from './directory/directory-owner.ts'
import { readIdentity } from './directory/identity.ts'
import { isFileCopy, markAsOriginal } from './directory/inode-file.ts'
import { ownDirectory } from './directory/own-directory.ts'
import { deleteZnodeHistory, LevelZnodeHistory } from './history/level-znode-history.ts'
import {
  clearSlowly,
  type Database,
  dataLost,
  labelOf,
  openDatabase,
  requireLabel,
  withoutAdvice,
  writeBatch,
} from './leveldb/database.ts'
import type { FailStop } from './leveldb/fail-stop.ts'
import { allKeys } from './leveldb/keys.ts'
import { repeatSplitDeletions } from './leveldb/split-keys.ts'
import { DurableWatermark } from './log/durable-watermark.ts'
import { epochsRecords, loadEpochs } from './log/epoch-store.ts'
import { baseRecord, LogStore } from './log/log-store.ts'
import { checkpointOperation } from './tree/checkpoint-record.ts'
import { TreeStore } from './tree/tree-store.ts'

export interface LevelStorageOptions extends LogRetention {
  /**
   * Created with mode 0700 if it does not exist. It belongs to one peer and nothing else.
   * If another user owns it, the data go into `vivarium` below it.
   */
  readonly dataDir: string
  readonly ensemble: string
  readonly peer: PeerId
  /** For a first start: 32 hexadecimal digits. @default 16 random bytes */
  readonly incarnation?: string | undefined
  /** The call site that DATA_DIR_LOCKED reports to a second opener. @default the caller of the constructor */
  readonly opener?: string | undefined
  /** Keeps the znode history. @default none; that of an earlier run is deleted */
  readonly historyKept?: HistoryKept | undefined
  /** @internal Its history has `keepForOthers`, also without `historyKept`. */
  readonly keepsHistoryForOthers?: boolean | undefined
  /** LevelDB begins a new write-ahead file after so many bytes. Default 4 MiB. */
  readonly writeBufferBytes?: number
  /** Changed znodes are packed in the background once they have so many bytes. Default 8 MiB. */
  readonly packBytes?: number
  /** The log is compacted once it has so many stale bytes, and the tree at half of that. Default 32 MiB. */
  readonly compactBytes?: number
  /** Monotonic ms. Long work yields every 4 ms by this clock. Without it, only entries and bytes limit a slice. */
  readonly now?: () => number
}

export interface Components {
  readonly directory: DataDirectory
  readonly treeDatabase: Database
  readonly mark: DurableWatermark
  readonly log: LogStore
  readonly tree: TreeStore
  readonly znodeHistory: LevelZnodeHistory | undefined
}

/**
 * How open() handles the states that a crash or a lost write can leave.
 * G, B and C are the checkpoint record's generation, chain base and zxid. Log entries are those of generation G.
 *
 * | log, for a checkpoint at C | result |
 * | --- | --- |
 * | base ≤ C ≤ last, watermark ≤ last | the tree, with the entries after C as suffix |
 * | broken, but intact up to last, with C ≤ last and watermark ≤ last | torn tail: truncated after last |
 * | breaks before C, continues at or before C | shorter log: the base moves to where it continues |
 * | ends before C or the watermark | DATA_CORRUPT: acknowledged entries are lost |
 * | breaks before C or the watermark, continues only after C | DATA_CORRUPT: acknowledged entries are lost |
 * | base > C | DATA_CORRUPT: the checkpoint is lost |
 *
 * | tree, for any log | result |
 * | --- | --- |
 * | journal begun, record not written | the previous checkpoint; the journal is cleared |
 * | record names a journal | the journal is applied, then as above |
 * | entries of G + 1, record not written | the snapshot was aborted; its entries are cleared |
 * | packing interrupted | the tree before or after a step: each step is one batch |
 *
 * | log, for a tree switched to a snapshot in G | result |
 * | --- | --- |
 * | base record and entries of G − 1, C = B | the snapshot, with an empty log from B; the old log is cleared |
 * | log of G, watermark of G − 1 | the snapshot and its log; the watermark is ignored |
 * | base record or watermark of a generation after G | DATA_CORRUPT: the installed snapshot is lost |
 *
 * | directory | result |
 * | --- | --- |
 * | log/ or tree/ is missing, or another peer's | DATA_CORRUPT (D8) |
 * | damaged/ without its `ready` | DATA_CORRUPT: beginRepair must run again |
 * | damaged/ with its `ready` | as above, and reported as damaged |
 * | discarded/ | as above, not damaged; discarded/ is deleted |
 *
 * In test/components/, crash-pairs.test.ts enumerates the states, and crash-repair.test.ts the last three.
 * crash-table.test.ts kills a store before each write and continues from there.
 */
export class ComponentOpener {
  readonly #options: LevelStorageOptions
  /** The code that created the store, for the message of DATA_DIR_LOCKED. */
  readonly #opener: string
  #location: string | undefined

  constructor(options: LevelStorageOptions, opener: string) {
    this.#options = options
    this.#opener = opener
  }

  /** Undefined until the directory is known to be this peer's. */
  get location(): string | undefined {
    return this.#location
  }

  /** Closes what it has opened if it fails. */
  async open(failStop: FailStop): Promise<{ readonly components: Components; readonly recovered: Recovered }> {
    const { location, warnings: found } = await ownDirectory(this.#options.dataDir, identity =>
      this.#requireOwn(identity),
    )
    const warnings = [...found]
    this.#location = location
    const damaged = await findDamagedData(location)
    if (damaged?.ready === false) {
      const why = `its data were found damaged (${damaged.reason}), and have not been replaced yet`
      throw dataLost(`${location}: ${why}`)
    }
    const directory = await DataDirectory.take(location, this.#opener, this.#options)
    const undo: (() => Promise<void>)[] = [() => directory.release()]
    try {
      const treeDatabase = await directory.openTree()
      undo.unshift(() => treeDatabase.close())
      const identity = directory.identity ?? (await this.#firstStart(directory, treeDatabase))
      await directory.settle()
      this.#requireOwn(identity)
      await requireLabel(directory.log, identity.incarnation, 'log')
      await requireLabel(treeDatabase, identity.incarnation, 'tree')
      await repeatSplitDeletions(treeDatabase)
      const mark = await DurableWatermark.open(directory.file('mark'), failStop)
      undo.unshift(() => mark.close())
      const epochs = await loadEpochs(directory.log, mark.value.epochs)
      const tree = await TreeStore.open(treeDatabase, this.#options)
      const { log, scanned } = await LogStore.open(directory.log, mark, tree.checkpoint, this.#options.now)
      const image = await tree.load()
      const znodeHistory = await this.#openHistory(location, identity, tree, warnings)
      const isCopy = await isFileCopy(location, identity.incarnation)
      // On a full disk the former file stays, which is right too.
      if (!isCopy) await markAsOriginal(location, identity.incarnation).catch(() => {})
      restoreOwner(location)
      mark.advance({ epochs })
      const { suffix, history, lost: lostHistory } = scanned
      const recovered = {
        identity: { ...identity, place: await directoryIdOf(directory.location, identity.incarnation) },
        ...{ epochs, image, suffix, history, committed: mark.value.committed },
        lockId: await lockIdOf(location),
        ...(damaged === undefined ? {} : { damage: { reason: withoutAdvice(damaged.reason) } }),
        ...(isCopy && { isCopy }),
        ...(lostHistory === undefined ? {} : { lostHistory }),
        ...(warnings.length === 0 ? {} : { warnings }),
      }
      return { components: { directory, treeDatabase, mark, log, tree, znodeHistory }, recovered }
    } catch (error) {
      await closeAll(undo).catch(() => {})
      throw error
    }
  }

  async #openHistory(
    location: string,
    { incarnation }: StorageIdentity,
    { checkpoint }: TreeStore,
    warnings: string[],
  ): Promise<LevelZnodeHistory | undefined> {
    const { historyKept, keepsHistoryForOthers } = this.#options
    if (historyKept !== undefined || keepsHistoryForOthers) {
      const limits = historyKept && historyLimits(historyKept)
      const warn = (message: string) => warnings.push(message)
      return LevelZnodeHistory.open(location, incarnation, checkpoint, limits, warn, keepsHistoryForOthers)
    }
    await deleteZnodeHistory(location)
    return undefined
  }

  /** Also restarts an interrupted first start: the peer promises nothing before that completes. */
  async #firstStart(directory: DataDirectory, treeDatabase: Database): Promise<StorageIdentity> {
    const { ensemble, peer, incarnation = randomBytes(16).toString('hex') } = this.#options
    const epochs = { accepted: 0, current: 0 }
    const { log } = directory
    for (const database of [log, treeDatabase]) await clearSlowly(database, [allKeys], () => false)
    await writeFirstRecords(log, treeDatabase, incarnation, epochs)
    await DurableWatermark.create(directory.file('mark'), { generation: 1, zxid: ZERO, epochs })
    await directory.complete({ ensemble, peer, incarnation })
    return { ensemble, peer, incarnation }
  }

  /**
   * Keeps identity and epochs, and replaces the rest. The epochs come from the durable watermark, which records every
   * promise before it is sent. Both of its slots must be intact.
   *
   * This order is safe to repeat after any crash: damaged/ without `ready`, both databases set aside, both recreated,
   * the watermark lowered, `ready`.
   */
  async replaceDamaged(location: string, reason: string, failStop: FailStop): Promise<void> {
    const lock = await takeLock(location)
    const undo: (() => Promise<void>)[] = [() => lock.release()]
    try {
      const identity = await readIdentity(location)
      this.#requireOwn(identity)
      const mark = await DurableWatermark.open(path.join(location, 'mark'), failStop)
      undo.unshift(() => mark.close())
      const { epochs } = mark.value
      if (!mark.intact) {
        const why = `${reason} One slot of the durable watermark is damaged too, so the epochs are in doubt`
        throw dataLost(`${location}: ${why}`)
      }
      await deleteZnodeHistory(location)
      await beginSettingAside(location, reason)
      for (const name of ['log', 'tree'] as const) await setAside(location, name)
      const log = await openDatabase(path.join(location, 'log'), true)
      undo.unshift(() => log.close())
      const tree = await openDatabase(path.join(location, 'tree'), true)
      undo.unshift(() => tree.close())
      await writeFirstRecords(log, tree, identity.incarnation, epochs)
      await mark.lower({ generation: 1, zxid: ZERO, epochs, committed: ZERO })
      await endSettingAside(location)
    } finally {
      await closeAll(undo)
    }
  }

  #requireOwn(identity: StorageIdentity): void {
    const { ensemble, peer, dataDir } = this.#options
    if (identity.ensemble === ensemble && identity.peer === peer) return
    throw new ZooKeeperError(
      'ENSEMBLE_MISMATCH',
      `${dataDir} holds the data of peer ${identity.peer} of ensemble '${identity.ensemble}', not of peer ${peer} of '${ensemble}'. ` +
        'Give it that id and ensemble, or another directory',
    )
  }
}

/** @param isReplaced the files at the directory's path are not those of these components */
export async function closeComponents(components: Components, isReplaced = false): Promise<void> {
  const { mark, znodeHistory, treeDatabase, directory } = components
  await closeAll([
    () => mark.close(),
    async () => znodeHistory?.close(),
    () => treeDatabase.close(),
    () => directory.release(isReplaced),
  ])
}

async function writeFirstRecords(log: Database, tree: Database, incarnation: string, epochs: Epochs): Promise<void> {
  const none = { zxid: ZERO, time: 0, digest: EMPTY_DIGEST }
  const nothing = { ...none, generation: 1, chainBase: ZERO, number: 0, journalChunks: 0, packed: false }
  await writeBatch(log, [labelOf(incarnation, 'log'), baseRecord(1, ZERO), ...epochsRecords(epochs)])
  await writeBatch(tree, [labelOf(incarnation, 'tree'), checkpointOperation(nothing)])
}

async function closeAll(steps: readonly (() => Promise<void>)[]): Promise<void> {
  const failures: unknown[] = []
  for (const step of steps) await step().catch(error => failures.push(error))
  if (failures.length > 0) throw failures[0]
}
