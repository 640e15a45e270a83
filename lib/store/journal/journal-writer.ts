/** Appends frames to a journal. They fill its two halves in turn, so the uploads can free one while the other fills. */
import type { KeyObject } from 'node:crypto'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import type { BackupOrigin } from '../backup-index.ts'
import { encodeFrame, FRAMES_AT, type Frame, frameBytes, layoutOf } from './frames.ts'

export interface FrameWrite {
  readonly bytes: Buffer
  readonly zxid: Zxid
  /** Its position in the journal. */
  readonly at: number
}

/** Where the frames go: a file (stored-journal.ts), or rows (journal-rows.ts). */
export interface FramePlace {
  /** Resolves with whether the frame counts: it is durable, and follows `backup` or a later one of its ensemble. */
  write(frame: FrameWrite, backup: BackupOrigin, signal: AbortSignal): Promise<boolean>
  /** Call it after each upload. Resolves with false if a reader would find no further frame. */
  review(signal: AbortSignal): Promise<boolean>
  close(): Promise<void>
}

export class JournalWriter {
  readonly id: number
  readonly frameBytesMax: number
  /** Of the last frame that was begun. */
  last = ZERO
  /** The latest backup must have this zxid before the other half is used. */
  lastOfOtherHalf = ZERO
  readonly #place: FramePlace
  readonly #key: KeyObject
  readonly #halfBytes: number
  #start = FRAMES_AT
  #at = FRAMES_AT

  constructor(place: FramePlace, key: KeyObject, { id, bytes }: { readonly id: number; readonly bytes: number }) {
    this.id = id
    this.#place = place
    this.#key = key
    const { halfBytes, frameBytesMax } = layoutOf(bytes)
    this.#halfBytes = halfBytes
    this.frameBytesMax = frameBytesMax
  }

  fits(frame: Frame): boolean {
    return this.#at + frameBytes(frame) <= this.#start + this.#halfBytes
  }

  /** Call it only if the latest backup has `lastOfOtherHalf`. */
  changeHalf(): void {
    this.#at = this.#start = this.#start === FRAMES_AT ? FRAMES_AT + this.#halfBytes : FRAMES_AT
    this.lastOfOtherHalf = this.last
  }

  /** As `FramePlace.write`. Call it one at a time, with growing zxids, and never after a frame that does not count. */
  append(frame: Frame, backup: BackupOrigin, signal: AbortSignal): Promise<boolean> {
    const [bytes, at] = [encodeFrame(frame, this.#key), this.#at]
    this.last = frame.zxid
    this.#at += bytes.length
    return this.#place.write({ bytes, zxid: frame.zxid, at }, backup, signal)
  }

  review(signal: AbortSignal): Promise<boolean> {
    return this.#place.review(signal)
  }

  close(): Promise<void> {
    return this.#place.close()
  }
}
