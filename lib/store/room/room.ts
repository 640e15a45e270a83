/**
 * Frees room after a refused write: garbage first, then one copy at a time, and the former backup last.
 * - It deletes no part of the latest backup, or of the newest intact one.
 * - It deletes a backup only after the index without it is written, except on a full local disk. A store that refuses
 *   the index too may gain no room by deletes, as under etcd's space alarm.
 * - The store must take the index before the refusal too. Otherwise the end of such an alarm would cost a backup.
 * - Where a delete frees no room soon, it gives up one backup for each ten minutes of refusals (lasting-refusals.ts).
 * - Changes never take the room of the former backup. Only a new base can replace them, and that needs this room.
 *   Once a base has needed it, they get no further part until a base is committed. So deletes can make one fit.
 */
import { reasonIn } from '../../model/errors.ts'
import type { Clock } from '../../platform/clock.ts'
import { pause } from '../../platform/waits.ts'
import {
  dueIn,
  type Entry,
  type Index,
  layersOf,
  mapOlder,
  partName,
  type Upload,
  unlistedIn,
  uploadsOf,
} from '../backup-index.ts'
import type { EncryptedStore } from '../encrypted-store.ts'
import type { PartReader } from '../part-reader.ts'
import type { Garbage } from './garbage.ts'
import { IntactBackups } from './intact-backups.ts'
import { isLackOfRoom, isOfLocalDisk } from './lack-of-room.ts'
import { LastingRefusals } from './lasting-refusals.ts'

/**
 * What the refused write is for.
 * - `copy` frees only garbage, `changes` also copies, and `base` also the former backup.
 * - `other`: an object beside the backups. It frees as much as `base`, but only while the latest backup is intact.
 */
export type Purpose = 'copy' | 'changes' | 'base' | 'other'

export interface RoomOptions {
  /** Objects that may be deleted at any time. Members need one of them, and create it again. */
  readonly spareObjects?: readonly string[]
  /** Gets a sentence about each backup that is given up. */
  readonly gaveUp?: (message: string) => void
}

interface RoomContext extends RoomOptions {
  readonly store: EncryptedStore
  readonly garbage: Garbage
  readonly reader: PartReader
  readonly clock: Pick<Clock, 'now' | 'schedule'>
  readIndex(signal: AbortSignal): Promise<Index | undefined>
  /** Writes the changed index, as `withoutDropped` leaves it. Resolves with undefined if there is none. */
  updateIndex(change: (index: Index) => Index, signal: AbortSignal): Promise<Index | undefined>
  /** Turns an unfinished upload into garbage, unless this peer is still at it. */
  endUnfinished(signal: AbortSignal): Promise<void>
}

/** A ResourceQuota of Kubernetes counts a deleted object for a moment longer. */
const QUOTA_LAG_MS = 1000
const RETRY_MS = 200
const RETRYING_MS_MAX = 30_000
/** For this long after a backup was given up, no new copy is made, and the former backup goes without a warning. */
const SHORT_MS = 3_600_000
const DROPPED_MAX = 64

export class Room {
  readonly #context: RoomContext
  readonly #intact: IntactBackups
  readonly #refusals: LastingRefusals
  /** Uploads that are missing or deleted. The index may still list them. */
  #dropped: readonly Upload[] = []
  /** When the store has taken the last index that was written here. */
  #indexTakenAt = Number.NEGATIVE_INFINITY
  #gaveUpAt = Number.NEGATIVE_INFINITY
  #warnedOfFormerAt = Number.NEGATIVE_INFINITY
  /** The last refusal of a base, and the id of the base that it was to replace. */
  #refusedBase: { readonly refusal: unknown; readonly replaces: number | undefined } | undefined

  constructor(context: RoomContext) {
    this.#context = context
    this.#intact = new IntactBackups(context.reader, context.clock)
    this.#refusals = new LastingRefusals(context.clock)
  }

  get isShort(): boolean {
    return this.#context.clock.now() < this.#gaveUpAt + SHORT_MS
  }

  /** The next index lacks each older backup that needs this upload. */
  drop(upload: Upload): void {
    this.#dropped = [...this.#dropped, upload].slice(-DROPPED_MAX)
  }

  withoutDropped(index: Index): Index {
    return without(index, this.#dropped)
  }

  /** Throws the refusal of the last base if the free room is kept for its next attempt. */
  requireRoomForPart(purpose: Purpose, index: Index | undefined): void {
    const refused = this.#refusedBase
    if (purpose === 'base' || index?.latest === undefined || index.latest.id !== refused?.replaces) return
    if (this.withoutDropped(index).former === undefined) throw refused.refusal
  }

  /** Repeats `write` for as long as it is refused for lack of room, and there is room to free. */
  async retrying<T>(purpose: Purpose, signal: AbortSignal, write: () => Promise<T>): Promise<T> {
    const limit = this.#context.clock.now() + RETRYING_MS_MAX
    for (;;) {
      try {
        return await write()
      } catch (error) {
        if (!(await this.free(error, purpose, signal)) || this.#context.clock.now() > limit) throw error
      }
    }
  }

  /** Takes one step. Resolves with whether the write should be tried again, and never rejects. */
  async free(refusal: unknown, purpose: Purpose, signal: AbortSignal): Promise<boolean> {
    // The caller reports the refusal, which says more than a failure here.
    return isLackOfRoom(refusal) && this.#free(refusal, purpose, signal).catch(() => false)
  }

  async #free(refusal: unknown, purpose: Purpose, signal: AbortSignal): Promise<boolean> {
    const { store, garbage, clock, readIndex, endUnfinished } = this.#context
    const wasIndexTaken = clock.now() < this.#indexTakenAt + RETRYING_MS_MAX
    await endUnfinished(signal).catch(unlessFull)
    const index = await readIndex(signal)
    if (purpose === 'base') this.#refusedBase = { refusal, replaces: index?.latest?.id }
    const mayGiveUp = this.#refusals.note(index && this.withoutDropped(index)) || !store.traits.keepsDeleted?.()
    if (await garbage.sweep(index ? dueIn(index) : [], signal, 0)) return true
    if (purpose === 'copy') return false
    // If the store refuses all deletes, a backup would be given up for nothing.
    await store.delete(partName(0, 0), signal)
    if (clock.now() < garbage.deletedAt + QUOTA_LAG_MS) return pause(clock, RETRY_MS, signal).then(() => true)
    if (await this.#deleteSpare(1, signal)) return true
    const listed = index && this.withoutDropped(index)
    const takesFormer = purpose !== 'changes'
    if (mayGiveUp && listed && leastNeeded(listed, undefined, takesFormer)) {
      if (!wasIndexTaken && (await this.#writeIndex([], signal))) return true
      if (!wasIndexTaken && !isOfLocalDisk(refusal)) return false
      const intact = await this.#intact.newest(listed, signal)
      if (purpose === 'other' && intact !== listed.latest) return false
      const upload = leastNeeded(listed, intact, takesFormer)
      if (upload !== undefined) return this.#giveUp(upload, listed, refusal, signal)
    }
    return purpose === 'base' && this.#deleteSpare(0, signal)
  }

  /** Writes it without the older backups that need these uploads. Resolves with false if the store has no room. */
  async #writeIndex(uploads: readonly Upload[], signal: AbortSignal): Promise<boolean> {
    const { clock, updateIndex } = this.#context
    const written = await updateIndex(index => without(index, uploads), signal).catch(unlessFull)
    this.#indexTakenAt = written ? clock.now() : Number.NEGATIVE_INFINITY
    return written !== undefined
  }

  async #deleteSpare(kept: number, signal: AbortSignal): Promise<boolean> {
    const { store, garbage, spareObjects = [] } = this.#context
    const existing = async () => {
      const exist = await Promise.all(spareObjects.map(name => store.has(name, signal)))
      return spareObjects.filter((_, at) => exist[at])
    }
    const before = await existing()
    if (before.length <= kept) return false
    await Promise.allSettled(before.slice(kept).map(name => garbage.deleteObject(name, signal)))
    // A finalizer of Kubernetes keeps an object after its delete.
    return (await existing()).length < before.length
  }

  /** Resolves with false if the backups that need this upload stay. */
  async #giveUp(upload: Upload, index: Index, refusal: unknown, signal: AbortSignal): Promise<boolean> {
    const { garbage, clock, gaveUp } = this.#context
    const isWritten = await this.#writeIndex([upload], signal)
    // A full disk takes no new index before the parts are gone.
    if (!isWritten && !isOfLocalDisk(refusal)) return false
    this.drop(upload)
    this.#gaveUpAt = clock.now()
    for (const [name, entry] of inOrderOfLoss(index).filter(([, entry]) => needs(entry, upload))) {
      if (entry === index.former) {
        if (clock.now() < this.#warnedOfFormerAt + SHORT_MS) continue
        this.#warnedOfFormerAt = clock.now()
      }
      const time = new Date(layersOf(entry).at(-1)!.time).toISOString()
      gaveUp?.(`the store is full, so this instance deletes the ${name} of ${time} (${reasonIn(refusal)})`)
    }
    for (const parts of unlistedIn(without(index, [upload]), index)) await garbage.delete(parts, signal)
    if (!isWritten) await this.#writeIndex([upload], signal)
    return true
  }
}

/** Without the older backups that need one of these uploads. */
function without(index: Index, uploads: readonly Upload[]): Index {
  return mapOlder(index, entry => (uploads.some(each => needs(entry, each)) ? undefined : entry))
}

/** An upload that neither the latest backup nor `kept` needs. Several older backups may share it. */
function leastNeeded(index: Index, kept: Entry | undefined, takesFormer: boolean): Upload | undefined {
  const uploads = inOrderOfLoss(index)
    .flatMap(([, entry]) => uploadsOf(entry).reverse())
    .filter(each => !needs(index.latest, each) && !needs(kept, each))
  return uploads.find(each => !needs(index.former, each)) ?? (takesFormer ? uploads[0] : undefined)
}

function inOrderOfLoss({ daily = [], hourly = [], former }: Index): (readonly [name: string, entry: Entry])[] {
  const named = (name: string, entries: readonly Entry[]) => entries.toReversed().map(each => [name, each] as const)
  return [
    ...named('daily copy', daily),
    ...named('hourly copy', hourly),
    ...named('former backup', former ? [former] : []),
  ]
}

/** An index that was rolled back gives an id again, so the checksum counts too. */
function needs(entry: Entry | undefined, { id, sha256 }: Upload): boolean {
  return entry !== undefined && uploadsOf(entry).some(each => each.id === id && each.sha256 === sha256)
}

function unlessFull(error: unknown): undefined {
  if (!isLackOfRoom(error)) throw error
}
