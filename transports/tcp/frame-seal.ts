/**
 * The seal after every frame of an unencrypted connection with a secret: a MAC over its number, length and bytes.
 *
 * - Frames count from 0 in each direction. Each direction of each connection has its own key.
 * - So a frame that is replayed, omitted, reordered, changed, reflected or taken from another connection is rejected.
 * - After a rejected frame, all later frames are rejected too.
 * - A seal authenticates. It does not encrypt, and serves only links to release 0.11 on Bun, Deno or Electron.
 */
import { createHmac, type KeyObject, timingSafeEqual } from 'node:crypto'

/** Length of a seal. */
export const SEAL_BYTES = 16

/** Frame number (8 bytes), length (4 bytes). */
const HEAD_BYTES = 12

/** Protects or verifies the frames of one direction of one connection without TLS. Each grows by SEAL_BYTES. */
export interface FrameProtection {
  /** The next frame as it is sent. Its parts have `length` bytes in all. */
  protect(parts: readonly Uint8Array[], length: number): readonly Uint8Array[]
  /** Undefined if it is not the next frame that the other side has sent. */
  open(received: Uint8Array): Uint8Array | undefined
}

export class FrameSeal implements FrameProtection {
  readonly #key: KeyObject
  readonly #head = Buffer.alloc(HEAD_BYTES)
  /** Exact up to 2^53: a million frames a second for 285 years. */
  #count = 0

  constructor(key: KeyObject) {
    this.#key = key
  }

  protect(parts: readonly Uint8Array[], length: number): readonly Uint8Array[] {
    return [...parts, this.seal(parts, length)]
  }

  /** The seal of the next frame, whose parts have `length` bytes in all. */
  seal(parts: readonly Uint8Array[], length: number): Uint8Array {
    const hmac = createHmac('sha256', this.#key)
    hmac.update(this.#nextHead(length))
    for (let i = 0; i < parts.length; i++) hmac.update(parts[i]!)
    return hmac.digest().subarray(0, SEAL_BYTES)
  }

  /** The frame without its seal, as a view. Undefined if it is not the next frame that the other side has sealed. */
  open(sealed: Uint8Array): Uint8Array | undefined {
    const length = sealed.length - SEAL_BYTES
    if (length < 0) return undefined
    const frame = sealed.subarray(0, length)
    return timingSafeEqual(this.seal([frame], length), sealed.subarray(length)) ? frame : undefined
  }

  #nextHead(length: number): Uint8Array {
    const head = this.#head
    head.writeUInt32BE(Math.floor(this.#count / 2 ** 32), 0)
    head.writeUInt32BE(this.#count >>> 0, 4)
    head.writeUInt32BE(length, 8)
    this.#count++
    return head
  }
}
