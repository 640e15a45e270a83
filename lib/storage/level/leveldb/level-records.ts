/**
 * Reads the records of a MANIFEST or a write-ahead file, which have the same format.
 * - A crash may have torn the last record. LevelDB ignores it, and so does this reader.
 * - Everything else is damage. That includes a block of zeros between records, which LevelDB ignores.
 * Source: LevelDB doc/log_format.md, db/log_reader.cc.
 */
import { Malformed } from './byte-reader.ts'
import { maskedCrc32c, viewOf } from './crc32c.ts'

const BLOCK_BYTES = 32 * 1024
const HEADER_BYTES = 7
const [FULL, FIRST, MIDDLE, LAST] = [1, 2, 3, 4]

/** The complete records, each with its offset. Throws Malformed at the first damage. */
export function* recordsIn(
  bytes: Uint8Array,
): Generator<{ readonly at: number; readonly record: Uint8Array }, void, undefined> {
  const view = viewOf(bytes)
  let parts: Uint8Array[] | undefined
  let began = 0
  for (let at = 0; ;) {
    const rest = BLOCK_BYTES - (at % BLOCK_BYTES)
    if (rest < HEADER_BYTES) {
      at += rest
      continue
    }
    // The file is torn, or ends here.
    if (at + HEADER_BYTES > bytes.length) return
    const length = view.getUint16(at + 4, true)
    const type = bytes[at + 6]!
    const end = at + HEADER_BYTES + length
    if (type === 0 && length === 0) {
      if (bytes.length - at <= rest) return
      throw new Malformed(`it has no record at byte ${at}`)
    }
    if (HEADER_BYTES + length > rest) {
      if (bytes.length - at < rest) return
      throw new Malformed(`the record at byte ${at} does not fit`)
    }
    if (end > bytes.length) return
    if (maskedCrc32c(view, at + 6, end) !== view.getUint32(at, true))
      throw new Malformed(`the record at byte ${at} fails its checksum`)
    const part = bytes.subarray(at + HEADER_BYTES, end)
    const begins = type === FULL || type === FIRST
    if (begins ? parts !== undefined : parts === undefined || (type !== MIDDLE && type !== LAST))
      throw new Malformed(`a record is incomplete before byte ${at}`)
    if (begins) {
      parts = []
      began = at
    }
    parts!.push(part)
    if (type === FULL || type === LAST) {
      yield { at: began, record: parts!.length === 1 ? part : Buffer.concat(parts!) }
      parts = undefined
    }
    at = end
  }
}
