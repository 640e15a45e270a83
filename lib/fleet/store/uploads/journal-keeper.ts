/**
 * The leader's journal (store/journal/). It confirms a group by one write, and the regular uploads free it.
 * Whenever it cannot take a group, an upload does. It serves one epoch, as its uploader does.
 * - A frame counts only if a reader would find it, and the index then names it and a backup of this ensemble.
 * - It leaves the room of a small or nearly full store to the backups.
 */
import { InvariantViolation } from '../../../model/invariant.ts'
import { later, ZERO, type Zxid } from '../../../model/zxid.ts'
import { queueMicrotask } from '../../../platform/timers.ts'
import { backOff } from '../../../platform/waits.ts'
import type { Frame } from '../../../store/journal/frames.ts'
import type { JournalWriter } from '../../../store/journal/journal-writer.ts'
import type { JournalOwner } from '../../../store/journal/stored-journal.ts'
import { callStore } from '../../../store/store-call.ts'
import type { StoreContext } from '../store-task.ts'
import type { Uploader } from './uploader.ts'

/** After a write has taken this long, uploads go on beside it. */
const OVERDUE_MS = 1000
/** After a failure. A journal in rows costs little to open, and fails with each broken connection. */
const REOPEN_MS = { rows: 2000, max: 60_000 }
/** The free space that it leaves, beside that for two more backups, in its own sizes. */
const SPARE = { toOpen: 4, toKeep: 2 }

export interface JournalEvents {
  /** Asks for a regular upload, and then for a call of `review`. */
  needsUpload(): void
  /** A group has ended. Undefined if the journal has not taken it. */
  appended(zxid: Zxid | undefined): void
}

export class JournalKeeper {
  /** The last frame that counts, and when it was begun. */
  stored = { zxid: ZERO, at: Number.NEGATIVE_INFINITY }
  readonly #context: StoreContext
  readonly #uploader: Uploader
  readonly #events: JournalEvents
  #writer: JournalWriter | undefined
  #secretsId: string | undefined
  /** No closed journal, and none of an earlier leader, has a frame after this zxid. */
  #floor: Zxid
  /** When the group in flight began. */
  #beganAt: number | undefined
  /** The review that runs. It never rejects. */
  #reviewing: Promise<void> | undefined
  /** An answer has waited for the store. */
  #isWanted = false
  #isClosed = false
  #opensAt = Number.NEGATIVE_INFINITY
  /** Since a review has last found the journal sound. */
  #failures = 0

  constructor(context: StoreContext, uploader: Uploader, events: JournalEvents) {
    this.#context = context
    this.#uploader = uploader
    this.#events = events
    this.#floor = context.host.core.replica.zxid
  }

  get isOpen(): boolean {
    return this.#writer !== undefined
  }

  /** Begins a group of all applied txns, unless one is in flight. False if it takes an upload. */
  append(): boolean {
    const { clock } = this.#context.options
    if (this.#beganAt !== undefined) return clock.now() < this.#beganAt + OVERDUE_MS
    this.#isWanted = true
    if (this.#writer === undefined) return false
    this.#beganAt = clock.now()
    // The other txns of this batch share the frame.
    queueMicrotask(this.#write)
    return true
  }

  /** Call it on a serving leader, after each upload. It opens, replaces or drops the journal, beside later uploads. */
  review(signal: AbortSignal): void {
    const { inPlace, rows } = this.#context.store.objects.traits
    if (inPlace === undefined && rows === undefined && this.#context.store.backups.journal.id === undefined) return
    this.#reviewing ??= this.#review(signal)
      .catch(error => (signal.aborted ? undefined : this.#failed(error)))
      .finally(() => {
        this.#reviewing = undefined
      })
  }

  /** Call it on the last voter, after its last upload. The store then has no journal for a restore to read. */
  async drop(signal: AbortSignal): Promise<void> {
    const { journal } = this.#context.store.backups
    this.close()
    await this.#reviewing
    // The stop may have interrupted an earlier drop.
    await (journal.id === undefined ? journal.deleteFormerFrames(signal) : journal.drop(this.#owner, signal))
  }

  close(): void {
    this.#isClosed = true
    this.#closeWriter()
  }

  async #review(signal: AbortSignal): Promise<void> {
    const { host, options, store } = this.#context
    const [{ journal }, { objects }, writer] = [store.backups, store, this.#writer]
    const isDue = this.#isWanted && options.clock.now() >= this.#opensAt
    const mayHave = (writer !== undefined || isDue) && (await this.#hasRoom(signal))
    const isCurrent = writer !== undefined && journal.id === writer.id && objects.secretsId === this.#secretsId
    // The stop of the last voter waits for this review, so each call in it needs a limit.
    const limits = { clock: options.clock, signal }
    const isSound = isCurrent && (await callStore('look for the journal', limits, limit => writer.review(limit)))
    if (isSound) this.#failures = 0
    if (!mayHave || !isSound) this.#closeWriter()
    if (this.#writer !== undefined || this.#isClosed) return
    if (!this.#uploader.has(this.#floor)) return writer && this.#events.needsUpload()
    if (mayHave) {
      this.#secretsId = objects.secretsId
      this.#writer = await journal.open(this.#owner, signal)
      if (this.#isClosed) this.#closeWriter()
    }
    if (this.#writer !== undefined || journal.id === undefined) return
    await journal.drop(this.#owner, signal)
    host.publish()
  }

  async #hasRoom(signal: AbortSignal): Promise<boolean> {
    const { backups, objects } = this.#context.store
    if (backups.isShortOfRoom) return false
    // A database does not tell its free space.
    if (objects.traits.inPlace === undefined) return objects.traits.rows !== undefined
    const spare = (this.#writer ? SPARE.toKeep : SPARE.toOpen) * backups.journal.bytes
    return (await objects.freeBytes(signal)) >= spare + 2 * (this.#uploader.latest?.bytes ?? 0)
  }

  get #owner(): JournalOwner {
    return { bootstrapId: this.#uploader.bootstrapId, epoch: this.#uploader.epoch, zxid: this.#floor }
  }

  readonly #write = async (): Promise<void> => {
    const writer = this.#writer
    const zxid = writer && (await this.#store(writer).catch(error => this.#failed(error, writer)))
    if (zxid !== undefined) this.stored = { zxid, at: this.#beganAt! }
    this.#beganAt = undefined
    this.#events.appended(zxid)
  }

  /** Resolves with the zxid of the frame, or with undefined if it takes an upload. */
  async #store(writer: JournalWriter): Promise<Zxid | undefined> {
    const { host, signal } = this.#context
    const { role, serving } = host.core.status
    if (role !== 'leading' || !serving) return undefined
    const backup = this.#uploader.latest
    const frame = await this.#uploader.frameAfter(writer.last, writer.frameBytesMax)
    if (frame === undefined || writer !== this.#writer || !this.#makeRoom(writer, frame)) return undefined
    if (await writer.append(frame, backup!, signal)) return frame.zxid
    if (writer === this.#writer) this.#closeWriter()
    return undefined
  }

  #makeRoom(writer: JournalWriter, frame: Frame): boolean {
    if (writer.fits(frame)) return true
    if (!this.#uploader.has(writer.lastOfOtherHalf)) return false
    writer.changeHalf()
    this.#events.needsUpload()
    return true
  }

  #failed(error: unknown, writer = this.#writer): undefined {
    const { host, options, signal, store } = this.#context
    if (error instanceof InvariantViolation) host.fail('INTERNAL', error.message)
    if (writer !== this.#writer) return
    this.#closeWriter()
    const firstMs = store.objects.traits.rows ? REOPEN_MS.rows : REOPEN_MS.max
    this.#opensAt = options.clock.now() + backOff(this.#failures++, firstMs, REOPEN_MS.max)
    if (!signal.aborted) host.logger.info('the store takes no journal, so writes wait for uploads', { error })
  }

  #closeWriter(): void {
    const writer = this.#writer
    if (writer === undefined) return
    this.#floor = later(this.#floor, writer.last)
    this.#writer = undefined
    writer.close().catch(() => {}) // each frame is durable, or was never confirmed
  }
}
