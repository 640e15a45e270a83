/**
 * Storage on disk: the directory, the log, the tree and the durable mark. docs/format.md describes every byte.
 * - No write is atomic across log/ and tree/.
 * - The tree is never newer than its own log explains (Z30), unless it brings a new generation with it.
 * - Calls on the tree run one at a time. The first failure anywhere stops everything (fail-stop.ts).
 * - A peer alone cannot continue after DATA_CORRUPT. A member of several calls beginRepair (damaged-data.ts).
 */
import { readdir, statfs } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../model/errors.js'
import { invariant } from '../../model/invariant.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import type { Proposal } from '../../model/messages/proposal.js'
import type { ReplicaChanges } from '../../model/tree/replica-image.js'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid } from '../../model/zxid.js'
import { callerOf } from '../../platform/caller.js'
import { DEFAULT_RETENTION } from '../log-retention.js'
import type {
  LostHistory,
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
  StorageSizes,
} from '../storage.js'
import { requireBehind, requireRising } from '../storage-order.js'
import type { ZnodeHistory } from '../znode-history.js'
import { clearDiscarded, forgetDamage } from './directory/damaged-data.js'
import { hasLoggedList, raiseFormat } from './directory/directory-format.js'
import { directorySize } from './directory/directory-size.js'
import { readNote, saveNote } from './directory/metadata-files.js'
import { closeParts, type LevelStorageOptions, type Parts, PartsOpening } from './level-parts.js'
import { clearSlowly, ForeignDatabase } from './leveldb/database.js'
import { asStorageError, FailStop, reasonOf } from './leveldb/fail-stop.js'
import { saveEpochs } from './log/epoch-store.js'

export type { LevelStorageOptions }

/**
 * @example
 * const storage = new LevelStorage({ dataDir: '/var/lib/vivarium', ensemble: 'prod', peer: 1 as PeerId })
 * const { image, suffix } = await storage.open()
 */
export class LevelStorage implements Storage {
  readonly #options: LevelStorageOptions
  readonly #opening: PartsOpening
  #failStop = new FailStop()
  readonly #underWay = new Set<Promise<unknown>>()
  #state: 'new' | 'opening' | 'open' | 'closed' = 'new'
  #parts: Parts | undefined
  #epochs: Epochs = { accepted: 0, current: 0 }
  /** Calls on the tree pass one by one. */
  #turnstile: Promise<unknown> = Promise.resolve()
  #clearing: Promise<void> = Promise.resolve()
  #receiving = false
  #closing: Promise<void> | undefined

  constructor(options: LevelStorageOptions) {
    this.#options = options
    this.#opening = new PartsOpening(options, options.opener ?? callerOf(new Error('opened here')))
  }

  async open(): Promise<Recovered> {
    invariant(this.#state === 'new', 'a LevelStorage is opened once')
    this.#state = 'opening'
    const opening = this.#failStop.run(`opening ${this.#options.dataDir}`, () => this.#recover())
    const recovered = await this.#track(opening)
    this.#clearVoid()
    return recovered
  }

  async beginRepair(damage: unknown): Promise<Recovered> {
    invariant(this.#state !== 'new' && this.#state !== 'closed', 'only what was opened has been found damaged')
    if (damage instanceof ForeignDatabase) throw damage
    await this.#letGo()
    this.#failStop = new FailStop()
    this.#state = 'opening'
    const location = this.#opening.location
    const names = location === undefined ? [] : await readdir(location)
    // Without these files the owner of the data is in doubt, so the error of `open` stands.
    if (location === undefined || !names.includes('identity') || !names.includes('mark')) throw damage
    const work = () =>
      this.#opening.replaceDamaged(location, reasonOf(damage), this.#failStop).then(() => this.#recover())
    return this.#track(this.#failStop.run(`setting the damaged data of ${location} aside`, work))
  }

  endRepair(): Promise<void> {
    return this.#perform('ending the repair', async ({ directory }) => {
      await forgetDamage(directory.location)
      this.#clearVoid()
    })
  }

  append(proposals: readonly Proposal[]): Promise<void> {
    return this.#perform('appending to the log', ({ directory, log }) => {
      if (!proposals.some(({ txn }) => txn.kind === 'reconfig')) return log.append(proposals)
      return raiseFormat(directory.location).then(() => log.append(proposals))
    })
  }

  truncate(after: Zxid): Promise<void> {
    return this.#perform('cutting the log', async ({ log, tree }) => {
      requireBehind(tree.checkpoint.zxid, after)
      await log.truncate(after)
    })
  }

  saveEpochs(epochs: Epochs): Promise<void> {
    return this.#perform('saving the epochs', async ({ directory, mark }) => {
      requireRising(this.#epochs, epochs)
      await saveEpochs(directory.log, epochs)
      this.#epochs = epochs
      // The mark has the epochs before the peer promises them, so a promise survives the loss of the log.
      mark.advance({ epochs: this.#epochs })
      await mark.flush()
    })
  }

  readNote(name: NoteName): Promise<string | undefined> {
    return readNote(this.#options.dataDir, name)
  }

  async saveNote(name: NoteName, text: string): Promise<void> {
    if (this.#state !== 'new') this.#requireOpen()
    return this.#track(saveNote(this.#options.dataDir, name, text))
  }

  checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    return this.#perform('writing a checkpoint', async ({ log, tree, past }) => {
      const { zxid } = changes
      const { generation } = tree.checkpoint
      const pending = log.bytesSinceCheckpoint
      invariant(isAtMost(zxid, log.last), `Z30: checkpoint at ${formatZxid(zxid)} is ahead of the log`)
      await this.#inTurn(async () => {
        // After a switch to a snapshot, these changes belong to the former tree.
        if (tree.checkpoint.generation !== generation || isAfter(tree.checkpoint.zxid, zxid)) return
        // An idle tree is not written.
        if (sameZxid(tree.checkpoint.zxid, zxid) && changes.nodes.size + changes.sessions.size === 0) return
        await past?.add(changes)
        await tree.write(changes)
        await log.checkpointed(changes, pending, { ...DEFAULT_RETENTION, ...this.#options })
      })
      this.#clearVoid(true)
      return { base: log.base }
    })
  }

  async *readHistory(after: Zxid): AsyncIterable<readonly Proposal[]> {
    const entries = this.#requireOpen().log.read(after)
    try {
      for (;;) {
        this.#requireOpen()
        const { done, value } = await this.#read('reading the log', () => entries.next())
        if (done) return
        yield value
      }
    } finally {
      await entries.return()
    }
  }

  onHistoryLost(listener: (lost: LostHistory) => void): void {
    this.#requireOpen().log.onHistoryLost(listener)
  }

  readSnapshot(): Promise<SnapshotReader> {
    return this.#perform('reading the tree', ({ tree }) =>
      this.#inTurn(async () => {
        const { header, chunks, close } = tree.freeze()
        return { ...header, chunks: { [Symbol.asyncIterator]: () => this.#guarded('reading the tree', chunks) }, close }
      }),
    )
  }

  installSnapshot(header: SnapshotHeader): Promise<SnapshotInstaller> {
    return this.#perform('receiving a snapshot', async ({ directory, treeDatabase, log, tree, past }) => {
      invariant(!this.#receiving, 'a snapshot is being received already')
      this.#receiving = true
      // Clears what a snapshot that was given up has left in the next generation.
      await this.#clearing
      await clearSlowly(treeDatabase, tree.voidRanges(), () => false)
      this.#failStop.check()
      const received = tree.receive()
      return {
        write: async chunk => {
          this.#requireOpen()
          const operations = await received.take(chunk)
          if (hasLoggedList(chunk)) await this.#perform('raising the format', () => raiseFormat(directory.location))
          await this.#perform('receiving a snapshot', () => tree.writeReceived(operations))
        },
        finish: () =>
          this.#perform('switching to a snapshot', async () => {
            const image = await tree.loadReceived(header, received)
            await this.#inTurn(async () => {
              await tree.switchOver(header, received)
              await log.restart(tree.checkpoint.generation, header.zxid)
              await past?.restart(tree.checkpoint)
            })
            this.#receiving = false
            this.#clearVoid()
            return image
          }),
        abort: async () => {
          this.#receiving = false
          if (this.#state === 'open' && !this.#failStop.failed) this.#clearVoid()
        },
      }
    })
  }

  get znodeHistory(): ZnodeHistory | undefined {
    const past = this.#parts?.past
    return (
      past && {
        since: past.since,
        copiesPieces: true,
        read: query => ({ [Symbol.asyncIterator]: () => this.#guarded('reading the history', past.read(query)) }),
      }
    )
  }

  logBytesSinceCheckpoint(): number {
    return this.#parts?.log.bytesSinceCheckpoint ?? 0
  }

  /** Free bytes for an ordinary user, without those reserved for root. */
  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#options.dataDir)
    return bavail * bsize
  }

  async volumeBytes(): Promise<number> {
    const { blocks, bsize } = await statfs(this.#options.dataDir)
    return blocks * bsize
  }

  async sizes(): Promise<StorageSizes> {
    const location = this.#opening.location ?? this.#options.dataDir
    const [tree, log] = await Promise.all(['tree', 'log'].map(name => directorySize(path.join(location, name))))
    return { tree: tree!, log: log! }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#state = 'closed'
    try {
      await this.#letGo()
    } catch (error) {
      throw asStorageError(`closing ${this.#options.dataDir}`, error)
    }
  }

  async #letGo(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay)
    await this.#clearing
    const parts = this.#parts
    if (parts === undefined) return
    this.#parts = undefined
    await closeParts(parts)
  }

  async #recover(): Promise<Recovered> {
    const { parts, recovered } = await this.#opening.open(this.#failStop)
    this.#parts = parts
    this.#epochs = recovered.epochs
    // If close() was called meanwhile, it waits for this and then closes the parts.
    if (this.#state === 'opening') this.#state = 'open'
    return recovered
  }

  #requireOpen(): Parts {
    if (this.#state !== 'open' || this.#parts === undefined) throw new ZooKeeperError('CLOSED', 'the store is closed')
    this.#failStop.check()
    return this.#parts
  }

  async #perform<T>(what: string, work: (parts: Parts) => Promise<T>): Promise<T> {
    const parts = this.#requireOpen()
    return this.#track(this.#failStop.run(what, () => work(parts)))
  }

  /** A read. close() waits for this step only, and the next one fails. */
  async #read<T>(what: string, work: () => Promise<T>): Promise<T> {
    return this.#track(this.#failStop.run(what, work))
  }

  async *#guarded<T>(what: string, pieces: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    const reading = pieces[Symbol.asyncIterator]()
    try {
      for (;;) {
        this.#requireOpen()
        const { done, value } = await this.#read(what, () => reading.next())
        if (done) return
        yield value
      }
    } finally {
      await reading.return?.()
    }
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#underWay.add(work)
    const forget = () => this.#underWay.delete(work)
    work.then(forget, forget)
    return work
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#turnstile.then(work)
    this.#turnstile = turn.catch(() => {})
    return turn
  }

  /**
   * Clears void data in the background, after the previous clearing. With `packing`, it then packs the tree if that is
   * worthwhile.
   * After a failure, the next call on the store fails.
   */
  #clearVoid(packing = false): void {
    const parts = this.#parts
    if (parts === undefined) return
    const { directory, treeDatabase, log, tree } = parts
    const stopped = () => this.#state !== 'open' || this.#failStop.failed
    this.#clearing = this.#clearing.then(async () => {
      if (stopped()) return
      try {
        await clearDiscarded(directory.location)
        await clearSlowly(directory.log, log.voidRanges(), stopped)
        const held = () => stopped() || this.#receiving
        if (!held()) await clearSlowly(treeDatabase, tree.voidRanges(), held)
        if (packing && !held()) await tree.pack(step => this.#inTurn(step), held)
      } catch (error) {
        this.#failStop.fail('clearing what is void', error)
      }
    })
  }
}
