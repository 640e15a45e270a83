/** Appends frames to a journal. They fill its two halves in turn, so the uploads can free one while the other fills. */
import type { KeyObject } from 'node:crypto'
import { ZERO } from '../../model/zxid.ts'
import type { OpenObject } from '../store.ts'
import { encodeFrame, FRAMES_AT, type Frame, frameBytes } from './frames.ts'

export class JournalWriter {
  readonly id: number
  /** Larger groups become uploads, which are compressed in slices. */
  readonly frameBytesMax: number
  /** Of the last frame that was begun. */
  last = ZERO
  /** The latest backup must have this zxid before the other half is used. */
  lastOfOtherHalf = ZERO
  readonly #object: OpenObject
  readonly #key: KeyObject
  readonly #halfBytes: number
  #start = FRAMES_AT
  #at = FRAMES_AT

  constructor(object: OpenObject, key: KeyObject, { id, bytes }: { readonly id: number; readonly bytes: number }) {
    this.id = id
    this.#object = object
    this.#key = key
    this.#halfBytes = Math.floor((bytes - FRAMES_AT) / 2)
    this.frameBytesMax = Math.floor(this.#halfBytes / 4)
  }

  fits(frame: Frame): boolean {
    return this.#at + frameBytes(frame) <= this.#start + this.#halfBytes
  }

  /** Call it only if the latest backup has `lastOfOtherHalf`. */
  changeHalf(): void {
    this.#at = this.#start = this.#start === FRAMES_AT ? FRAMES_AT + this.#halfBytes : FRAMES_AT
    this.lastOfOtherHalf = this.last
  }

  /** Resolves when the frame is durable. Call it one at a time, with growing zxids, and never after it has rejected. */
  append(frame: Frame): Promise<void> {
    const [bytes, at] = [encodeFrame(frame, this.#key), this.#at]
    this.last = frame.zxid
    this.#at += bytes.length
    return this.#object.write(bytes, at)
  }

  exists(): Promise<boolean> {
    return this.#object.exists()
  }

  close(): Promise<void> {
    return this.#object.close()
  }
}
