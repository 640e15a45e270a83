/**
 * Randomness from the operating system's cryptographic generator, since session ids and passwords come from here.
 * Small draws are served from a pool, which saves a system call for each.
 */
import { randomBytes } from 'node:crypto'
import type { Random } from '../model/random.ts'

const POOL_BYTES = 4096

export function systemRandom(): Random {
  let pool: Buffer = Buffer.alloc(0)
  let offset = 0
  /** Returns where the bytes begin. The caller zeroes them, so that no copy of a secret stays in the pool. */
  const reserve = (length: number): number => {
    if (offset + length > pool.length) {
      pool = randomBytes(POOL_BYTES)
      offset = 0
    }
    offset += length
    return offset - length
  }
  return {
    uint32() {
      const start = reserve(4)
      const value = pool.readUInt32BE(start)
      pool.writeUInt32BE(0, start)
      return value
    },
    bytes(length) {
      if (length > POOL_BYTES) return new Uint8Array(randomBytes(length))
      const start = reserve(length)
      const bytes = new Uint8Array(pool.subarray(start, offset))
      pool.fill(0, start, offset)
      return bytes
    },
  }
}
