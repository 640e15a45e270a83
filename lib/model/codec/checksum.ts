/**
 * CRC32 (the polynomial of zlib and Ethernet), and the envelope of everything on disk.
 *
 * - An envelope begins with a version byte. Its last four bytes are the CRC32 of everything before them.
 * - Every future version keeps this layout. So a flipped bit in the version byte is detected as damage, not as a newer
 *   format.
 */
import { crcBytes, crcValue } from '../crc32.ts'
import { ZooKeeperError } from '../errors.ts'

const CRC_BYTES = 4

/**
 * CRC32 of bytes[start, end) as a uint32. `seed` is the CRC of the bytes before.
 * @example crc32(Buffer.from('123456789')) // 0xcbf43926
 */
export function crc32(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  return crcValue(crcBytes(~seed, bytes, start, end))
}

/** Reads a big-endian uint32. The caller has checked the bounds. */
export function uint32At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
}

/**
 * Checks the envelope of bytes[start, end) and returns where its content ends. The content begins at start + 1.
 * Throws DATA_CORRUPT if the checksum is wrong.
 * Throws DATA_TOO_NEW if it is right and the version is above `version` or below `lowest`.
 * `trusted` skips the checksum, for bytes inside something whose own checksum was verified.
 */
export function openEnvelope(
  bytes: Uint8Array,
  start: number,
  end: number,
  version: number,
  what: string,
  trusted = false,
  lowest = version,
): number {
  const contentEnd = end - CRC_BYTES
  if (contentEnd <= start) throw new ZooKeeperError('DATA_CORRUPT', `${what}: too short`)
  if (!trusted && crc32(bytes, start, contentEnd) !== uint32At(bytes, contentEnd)) {
    throw new ZooKeeperError('DATA_CORRUPT', `${what}: checksum mismatch`)
  }
  const found = bytes[start]!
  if (found > version || found < lowest)
    throw new ZooKeeperError('DATA_TOO_NEW', `${what}: version ${found}, this release knows ${version}`)
  return contentEnd
}
