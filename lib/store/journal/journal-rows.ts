/**
 * The frames of a journal as rows of a database. docs/internals/store.md "The journal in a database".
 * - A frame takes effect only under the index that this leader has last written, so it needs no look afterwards.
 * - It also needs every index since the journal's first to be this leader's. Otherwise earlier frames may be lost.
 * - Frames are deleted only under an index that has their changes.
 */
import { isAfter, ZERO, type Zxid, zxid, zxidFromBigint, zxidToBigint } from '../../model/zxid.ts'
import { type BackupOrigin, hasAtLeast, INDEX, lastZxidOf, partName } from '../backup-index.ts'
import type { BackupObjects, WrittenIndex } from '../backup-objects.ts'
import type { EncryptedStore } from '../encrypted-store.ts'
import type { NameRange } from '../store.ts'
import type { FramePlace, FrameWrite } from './journal-writer.ts'

const ZXID_DIGITS = 20
const LAST = zxid(2 ** 32 - 1, 2 ** 32 - 1)

export class JournalRows implements FramePlace {
  readonly #store: EncryptedStore
  readonly #objects: BackupObjects
  readonly #id: number
  readonly #series: number | undefined
  #last = ZERO
  /** The next delete begins here. While vacuum is held back, it would otherwise visit all earlier rows. */
  #deleted = ZERO

  /** Call it after the write of the first index that names this journal. */
  constructor(store: EncryptedStore, objects: BackupObjects, id: number) {
    this.#store = store
    this.#objects = objects
    this.#id = id
    this.#series = objects.written?.series
  }

  write({ bytes, zxid }: FrameWrite, backup: BackupOrigin, signal: AbortSignal): Promise<boolean> {
    this.#last = zxid
    return underOwnIndex(this.#objects, async own => {
      if (!this.#isNamedIn(own) || !hasAtLeast(own.index, backup)) return false
      // An upload has overtaken it, and the deletes may have passed its name.
      if (hasAtLeast(own.index, { ...backup, zxid })) return true
      return this.#store.insertRow(frameName(this.#id, zxid), bytes, guardOf(own), signal)
    })
  }

  /** It also deletes the frames that the latest backup has. */
  async review(signal: AbortSignal): Promise<boolean> {
    const own = this.#objects.written!
    if (!this.#isNamedIn(own)) return false
    const covered = lastZxidOf(own.index.latest!)
    if (isAfter(this.#last, this.#deleted) && isAfter(covered, this.#deleted)) {
      const range = framesOf(this.#id, this.#deleted, covered)
      if (await this.#store.deleteRows(range, guardOf(own), signal)) this.#deleted = covered
    }
    return this.#store.hasObject!(partName(this.#id, 0), signal)
  }

  async close(): Promise<void> {}

  #isNamedIn({ series, index }: WrittenIndex): boolean {
    return series === this.#series && index.journal?.id === this.#id
  }
}

/** An index loses a journal only when its backup has all frames. So it covers those of each journal before its own. */
export function deleteFormerFrames(
  store: EncryptedStore,
  objects: BackupObjects,
  signal: AbortSignal,
): Promise<boolean> {
  return underOwnIndex(objects, async own => {
    const { latest, journal, nextId } = own.index
    const range = { after: frameName(0, ZERO), until: frameName(journal?.id ?? nextId, ZERO) }
    return latest !== undefined && store.deleteRows(range, guardOf(own), signal)
  })
}

/** Repeats a refused statement if another write of this peer has replaced the index meanwhile. */
async function underOwnIndex(objects: BackupObjects, run: (own: WrittenIndex) => Promise<boolean>): Promise<boolean> {
  for (let own = objects.written; own !== undefined; own = objects.written) {
    if (await run(own)) return true
    await objects.writing
    if (objects.written === own) break
  }
  return false
}

/** The names of the frames of a journal whose zxid is in this range. */
export function framesOf(id: number, after: Zxid, until = LAST): NameRange {
  return { after: frameName(id, after), until: frameName(id, until) }
}

export function zxidOfFrame(name: string): Zxid {
  return zxidFromBigint(BigInt(name.slice(-ZXID_DIGITS)))
}

/** Digits of a fixed number have the same order in every collation. Hexadecimal ones do not. */
function frameName(id: number, at: Zxid): string {
  return `frame-${`${id}`.padStart(16, '0')}-${`${zxidToBigint(at)}`.padStart(ZXID_DIGITS, '0')}`
}

function guardOf({ version }: WrittenIndex) {
  return { name: INDEX, version }
}
