/**
 * CRC32C (Castagnoli), the checksum of LevelDB's blocks and records. The store's own records use CRC32.
 * Node has no CRC32C, and each start runs every table through this one. So it takes 16 bytes a step (slicing-by-16).
 * That is about 2 GB/s, as fast as WebAssembly (measured).
 */
const SLICES = 16

const tables = (() => {
  const table = new Int32Array(SLICES * 256)
  for (let n = 0; n < 256; n++) {
    let c = n
    for (let bit = 0; bit < 8; bit++) c = c & 1 ? (c >>> 1) ^ 0x82f63b78 : c >>> 1
    table[n] = c
  }
  for (let n = 256; n < SLICES * 256; n++) {
    const before = table[n - 256]!
    table[n] = (before >>> 8) ^ table[before & 0xff]!
  }
  return table
})()

/**
 * The checksum of the bytes [start, end) of `view`, as a uint32.
 * @example crc32c(viewOf(Buffer.from('123456789')), 0, 9) // 0xe3069283
 */
export function crc32c(view: DataView, start: number, end: number): number {
  let crc = ~0
  let at = start
  for (; at + SLICES <= end; at += SLICES) {
    const a = view.getInt32(at, true) ^ crc
    const b = view.getInt32(at + 4, true)
    const c = view.getInt32(at + 8, true)
    const d = view.getInt32(at + 12, true)
    crc =
      tables[0xf00 | (a & 0xff)]! ^
      tables[0xe00 | ((a >>> 8) & 0xff)]! ^
      tables[0xd00 | ((a >>> 16) & 0xff)]! ^
      tables[0xc00 | (a >>> 24)]! ^
      tables[0xb00 | (b & 0xff)]! ^
      tables[0xa00 | ((b >>> 8) & 0xff)]! ^
      tables[0x900 | ((b >>> 16) & 0xff)]! ^
      tables[0x800 | (b >>> 24)]! ^
      tables[0x700 | (c & 0xff)]! ^
      tables[0x600 | ((c >>> 8) & 0xff)]! ^
      tables[0x500 | ((c >>> 16) & 0xff)]! ^
      tables[0x400 | (c >>> 24)]! ^
      tables[0x300 | (d & 0xff)]! ^
      tables[0x200 | ((d >>> 8) & 0xff)]! ^
      tables[0x100 | ((d >>> 16) & 0xff)]! ^
      tables[d >>> 24]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ tables[(crc ^ view.getUint8(at)) & 0xff]!
  return ~crc >>> 0
}

/** The stored form: rotated, plus a constant. A plain CRC is weak over bytes that contain CRCs. */
export function maskedCrc32c(view: DataView, start: number, end: number): number {
  const crc = crc32c(view, start, end)
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
