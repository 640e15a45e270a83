/**
 * An endless sequence of malformed inputs from one seed: valid encodings with one to four changes, or random bytes.
 * - Equal seeds and equal samples give equal inputs.
 * - An input is valid until the next one is requested.
 * - Checksums are corrected in three of four inputs (`repair`). Otherwise nothing behind a checksum would be reached.
 */
import type { FaultRandom } from '../fault-random.ts'

const INPUT_BYTES_MAX = 96 * 1024

/** Bytes that are special to a decoder of CBOR, UTF-8 or lengths. */
const SHARP = [
  ...[
    0x00, 0x01, 0x17, 0x18, 0x19, 0x1a, 0x1b, 0x1f, 0x20, 0x3b, 0x3f, 0x40, 0x58, 0x5a, 0x5b, 0x5f, 0x60, 0x78, 0x7a,
    0x7b,
  ],
  ...[
    0x7f, 0x80, 0x81, 0x98, 0x9a, 0x9b, 0x9f, 0xa0, 0xba, 0xbf, 0xc0, 0xc2, 0xc3, 0xd8, 0xed, 0xf4, 0xf5, 0xf6, 0xf7,
    0xf8,
  ],
  ...[0xf9, 0xfa, 0xfb, 0xfe, 0xff],
]
const LENGTHS = [0, 1, 4, 255, 256, 65_535, 65_536, 2 ** 24, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1]
const NESTING = [0x81, 0x82, 0x9f, 0xa1, 0xbf, 0x5f, 0x7f, 0xc1]
const PIECES = [
  // Integers beyond 53 and 64 bits, a tagged bignum, and the same number as a long byte string.
  [0x1b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
  [0x3b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
  [0x1b, 0x00, 0x20, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00],
  [0xc2, 0x5a, 0x00, 0x01, 0x00, 0x00],
  [0xc2, 0x49, 0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00],
  [0xfb, 0x7f, 0xf8, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00],
  // An endless varint, and one in a longer form than necessary.
  [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f],
  [0x18, 0x00],
  [0x19, 0x00, 0x17],
  // UTF-8: overlong, a surrogate, beyond Unicode, cut off, a byte order mark.
  [0xc0, 0x80],
  [0xed, 0xa0, 0x80],
  [0xf5, 0x80, 0x80, 0x80],
  [0xe2, 0x82],
  [0xef, 0xbb, 0xbf],
]

export class Mutator {
  readonly #random: FaultRandom
  readonly #samples: readonly Uint8Array[]
  readonly #repair: ((bytes: Buffer) => void) | undefined
  readonly #scratch = Buffer.alloc(INPUT_BYTES_MAX)
  #length = 0

  constructor(random: FaultRandom, samples: readonly Uint8Array[], repair?: (bytes: Buffer) => void) {
    this.#random = random
    this.#samples = samples
    this.#repair = repair
  }

  next(): Buffer {
    const random = this.#random
    if (random.withProbability(0.04)) this.#fillRandomly(random.integer(0, random.withProbability(0.05) ? 8192 : 96))
    else {
      this.#take(random.pick(this.#samples))
      // Some inputs stay unchanged, because valid input must be accepted.
      for (let left = random.integer(0, 30) === 0 ? 0 : random.integer(1, 4); left > 0; left--) this.#mutate()
    }
    const input = this.#scratch.subarray(0, this.#length)
    if (this.#repair !== undefined && random.withProbability(0.75)) this.#repair(input)
    return input
  }

  #take(sample: Uint8Array): void {
    this.#length = Math.min(sample.length, INPUT_BYTES_MAX)
    this.#scratch.set(sample.subarray(0, this.#length), 0)
  }

  #fillRandomly(length: number): void {
    this.#length = length
    for (let at = 0; at < length; at++) this.#scratch[at] = this.#random.fraction() * 256
  }

  #mutate(): void {
    const random = this.#random
    const scratch = this.#scratch
    const at = random.integer(0, Math.max(0, this.#length - 1))
    switch (random.integer(0, 13)) {
      case 0:
      case 1:
        scratch[at] = scratch[at]! ^ (1 << random.integer(0, 7))
        return
      case 2:
      case 3:
        scratch[at] = random.pick(SHARP)
        return
      case 4:
        scratch[at] = scratch[at]! + random.integer(-2, 2)
        return
      case 5:
        this.#length = random.withProbability(0.5) ? at : Math.max(0, this.#length - random.integer(1, 8))
        return
      case 6:
        this.#replace(at, random.integer(1, 16), [])
        return
      case 7:
        this.#replace(
          at,
          0,
          Array.from({ length: random.integer(1, 12) }, () => random.integer(0, 255)),
        )
        return
      case 8:
        // Repeats a piece.
        this.#replace(at, 0, scratch.subarray(at, Math.min(this.#length, at + random.integer(1, 64))).slice())
        return
      case 9: {
        const other = random.pick(this.#samples)
        this.#replace(at, this.#length - at, other.subarray(random.integer(0, other.length)))
        return
      }
      case 10:
      case 11: {
        // Makes a length of one, two or four bytes huge, or slightly wrong.
        const bytes = random.pick([1, 2, 4, 4])
        if (at + bytes > this.#length) return
        const known = scratch.readUIntBE(at, bytes)
        const value = random.withProbability(0.4) ? known + random.integer(-3, 3) : random.pick(LENGTHS)
        scratch.writeUIntBE(((value % 2 ** (8 * bytes)) + 2 ** (8 * bytes)) % 2 ** (8 * bytes), at, bytes)
        return
      }
      case 12: {
        const depth = random.withProbability(0.05) ? random.integer(1, 20_000) : random.integer(1, 80)
        this.#replace(at, 0, Buffer.alloc(depth, random.pick(NESTING)))
        return
      }
      default:
        this.#replace(at, random.integer(0, 4), random.pick(PIECES))
    }
  }

  /** Replaces `count` bytes with `bytes`. What exceeds the maximum length is cut off at the end. */
  #replace(at: number, count: number, bytes: ArrayLike<number>): void {
    const scratch = this.#scratch
    const from = Math.min(this.#length, at + count)
    const inserted = Math.min(bytes.length, INPUT_BYTES_MAX - at)
    const rest = Math.min(this.#length - from, INPUT_BYTES_MAX - at - inserted)
    scratch.copyWithin(at + inserted, from, from + rest)
    for (let n = 0; n < inserted; n++) scratch[at + n] = bytes[n]!
    this.#length = at + inserted + rest
  }
}
