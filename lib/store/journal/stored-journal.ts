/**
 * The journal of a store. It begins as an upload of one part, which gives the key of its frames. In a directory its
 * leader then overwrites that part in place, and in a database it inserts rows.
 * - Its frames follow the latest backup, and count as layers of it.
 * - The index loses a journal only when the latest backup has all its frames, and never to an earlier leader.
 */
import type { KeyObject } from 'node:crypto'
import { ZooKeeperError } from '../../model/errors.ts'
import { isAfter, later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import {
  type BackupOrigin,
  dueIn,
  hasAtLeast,
  type Index,
  type Journal,
  lastZxidOf,
  partName,
  type Upload,
} from '../backup-index.ts'
import type { BackupObjects } from '../backup-objects.ts'
import { withAppendix } from '../backup-parts.ts'
import type { EncryptedStore } from '../encrypted-store.ts'
import { ReplacedError } from '../part-reader.ts'
import type { Row } from '../store.ts'
import { type FoundFrames, type Frame, findFrames, hasZerosAtEnd, withoutGap } from './frames.ts'
import { deleteFormerFrames, framesOf, JournalRows, zxidOfFrame } from './journal-rows.ts'
import { type FramePlace, JournalWriter } from './journal-writer.ts'

const JOURNAL_BYTES_MAX = 2 * 1024 * 1024
/** To a reader without the index, such bytes are an upload that has just begun. */
const UNUSED = 0xfe
const KEY_PART_BYTES = 16
const READS_MAX = 16
/** A gap is damage once so many reads have found one under the same index. */
const READS_OF_DAMAGE = 3

/** What a journal adds to the latest backup. */
export interface JournalTail {
  /** Those that follow the backup without a gap. */
  readonly frames: readonly Frame[]
  /** Of the last write that the journal is known to have had. */
  readonly zxid: Zxid
  /** Writes after `frames` are lost. */
  readonly isDamaged: boolean
}

/** A leader. It may replace a journal once the latest backup has `zxid`. */
export interface JournalOwner extends BackupOrigin {
  readonly epoch: number
}

/** Each method rejects as `EncryptedStore` does. */
export class StoredJournal {
  readonly bytes: number
  readonly #store: EncryptedStore
  readonly #objects: BackupObjects
  readonly #clock: Pick<Clock, 'wall'>

  constructor(store: EncryptedStore, objects: BackupObjects, clock: Pick<Clock, 'wall'>) {
    this.#store = store
    this.#objects = objects
    this.#clock = clock
    this.bytes = Math.min(JOURNAL_BYTES_MAX, store.maxBytes)
  }

  /** Of the journal in the last index. */
  get id(): number | undefined {
    return this.#objects.last?.journal?.id
  }

  /** Whether the index names this journal now, beside this backup or a later one of its ensemble. */
  async isNamed(id: number, backup: BackupOrigin, signal: AbortSignal): Promise<boolean> {
    const index = await this.#objects.current(signal)
    return index?.journal?.id === id && hasAtLeast(index, backup)
  }

  /** Replaces any journal by an empty one. Resolves with undefined if this leader may not. */
  async open(owner: JournalOwner, signal: AbortSignal): Promise<JournalWriter | undefined> {
    const [{ bytes }, hasRows] = [this, this.#store.traits.rows && (true as const)]
    const isObsolete = (index: Index) => !mayReplace(index, owner)
    const add = (index: Index, { id }: Upload) =>
      isObsolete(index) ? undefined : { ...index, journal: { id, bytes, epoch: owner.epoch, hasRows } }
    const compressed = [Buffer.alloc(hasRows ? KEY_PART_BYTES : bytes, UNUSED)]
    const content = { zxid: owner.zxid, time: this.#clock.wall(), compressed }
    const index = await this.#objects.upload({ ...content, purpose: 'copy', isObsolete, add }, signal)
    if (index?.journal === undefined) return undefined
    const { journal } = index
    void this.#objects.garbage.sweep(dueIn(index), signal)
    const rows = hasRows && new JournalRows(this.#store, this.#objects, journal.id)
    void this.deleteFormerFrames(signal)
    const key = (await this.#store.readInPlace(partName(journal.id, 0), signal))?.key
    return key && new JournalWriter(rows ?? (await this.#openFile(journal.id, signal)), key, journal)
  }

  async #openFile(id: number, signal: AbortSignal): Promise<FramePlace> {
    const file = await this.#store.openInPlace(partName(id, 0), signal)
    return {
      write: async ({ bytes, at }, backup, signal) => {
        await file.write(bytes, at)
        // A copy of the directory has the same index, and another file.
        const [isNamed, isFound] = await Promise.all([this.isNamed(id, backup, signal), file.exists()])
        return isNamed && isFound
      },
      review: () => file.exists(),
      close: () => file.close(),
    }
  }

  /** Deletes the rows of journals that the index has lost. It never rejects, since the next journal does it too. */
  async deleteFormerFrames(signal: AbortSignal): Promise<void> {
    if (this.#store.traits.rows) await deleteFormerFrames(this.#store, this.#objects, signal).catch(() => {})
  }

  /** It does nothing if this leader may not. */
  async drop(owner: JournalOwner, signal: AbortSignal): Promise<void> {
    const drop = (index: Index) => (mayReplace(index, owner) ? { ...index, journal: undefined } : undefined)
    const index = await this.#objects.update(drop, signal)
    if (index === undefined) return
    await this.deleteFormerFrames(signal)
    await this.#objects.garbage.sweepBriefly(dueIn(index), signal)
  }

  /** Reads the index and its journal. They have every write that was confirmed before this call. */
  async read(signal: AbortSignal): Promise<{ index: Index | undefined; tail?: JournalTail }> {
    let read = await this.#objects.read(signal)
    for (let [reads, gaps] = [0, 0]; reads < READS_MAX; reads++) {
      const index = read?.index
      if (index?.journal === undefined || index.latest === undefined) return { index }
      const [journal, from] = [index.journal, lastZxidOf(index.latest)]
      const part = await this.#store.readInPlace(partName(journal.id, 0), signal)
      if (journal.hasRows && this.#store.traits.rows) {
        // A leader may delete frames between two statements, and the rest would show no gap.
        const found = await this.#objects.readWithRows(framesOf(journal.id, from), signal)
        read = found.read
        const now = read?.index
        if (now?.journal?.id !== journal.id || !hasAtLeast(now, { ...index.latest, zxid: from })) continue
        const after = lastZxidOf(now.latest!)
        const tail = tailOf(framesInRows(found.rows, part?.key, after), after)
        return tail.isDamaged || tail.frames.length > 0 ? { index: now, tail } : { index: now }
      }
      const tail = tailInFile(journal, part, from)
      if (!tail.isDamaged) return tail.frames.length > 0 ? { index, tail } : { index }
      // A leader that runs may have overwritten frames that a later index has, or have written two during the read.
      const { version } = read!
      read = await this.#objects.read(signal)
      gaps = read?.version === version ? gaps + 1 : 0
      if (gaps === READS_OF_DAMAGE) return { index, tail }
    }
    throw new ReplacedError()
  }
}

/** A row is never torn, so the name of a damaged one tells how far the journal was. */
export function framesInRows(rows: readonly Row[], key: KeyObject | undefined, from: Zxid): FoundFrames {
  const frames = key ? findFrames(Buffer.concat(rows.map(({ data }) => data)), key, from, 0).frames : []
  return { frames, reached: rows.length > 0 ? zxidOfFrame(rows.at(-1)!.name) : ZERO }
}

function tailInFile({ bytes }: Journal, part: Awaited<ReturnType<EncryptedStore['readInPlace']>>, from: Zxid) {
  if (part?.key === undefined) return { frames: [], zxid: from, isDamaged: true }
  const found = findFrames(part.bytes, part.key, from)
  const tail = tailOf(found, from)
  return part.bytes.length < bytes || hasZerosAtEnd(part.bytes, bytes, found.newest, from)
    ? { ...tail, isDamaged: true }
    : tail
}

function tailOf(found: FoundFrames, from: Zxid): JournalTail {
  const frames = withoutGap(found.frames, from)
  const zxid = [found.reached, found.frames.at(-1)?.zxid ?? from].reduce(later)
  return { frames, zxid, isDamaged: isAfter(zxid, frames.at(-1)?.zxid ?? from) }
}

export function layerOfFrame({ records, appendix }: Frame): AsyncIterable<Uint8Array> {
  return { [Symbol.asyncIterator]: () => withAppendix(records, appendix) }
}

export function damagedJournal(): ZooKeeperError {
  return new ZooKeeperError(
    'STORE_DAMAGED',
    'the journal in the store, which has the last writes, is missing or damaged',
  )
}

function mayReplace(index: Index, owner: JournalOwner): boolean {
  return hasAtLeast(index, owner) && (index.journal?.epoch ?? 0) <= owner.epoch
}
