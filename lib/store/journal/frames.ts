/**
 * The bytes of a journal: one frame for each group of writes. docs/internals/format.md "The journal".
 * - A frame has the changes between two zxids, as an upload has. So it applies to any backup between them.
 * - A frame is durable before the next is written. So only the last can be torn, and any other gap is damage.
 * - Frames overwrite bytes that are durable and look random. So no crash leaves a run of zeros.
 */
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto'
import { CRC_START, crcBytes, crcValue } from '../../model/crc32.ts'
import { compareZxid, getZxid, isAfter, later, setZxid, ZERO, type Zxid } from '../../model/zxid.ts'

/** The bytes before it are those of an encrypted object, and give the key. No frame shares their sector. */
export const FRAMES_AT = 4096

const MAGIC = Buffer.from('VVJ1')
const AFTER_AT = 4
const TIME_AT = 12
const RECORDS_LENGTH_AT = 20
/** With the zxid after it, this is the nonce. A journal has no zxid twice. */
const LENGTH_AT = 24
const ZXID_AT = 28
const CRC_AT = 36
const HEAD_BYTES = 40
const TAG_BYTES = 16
/** More than a head can have in a row. */
const ZEROS = Buffer.alloc(32)

export interface Frame {
  readonly after: Zxid
  readonly zxid: Zxid
  /** Milliseconds since 1970. */
  readonly time: number
  readonly records: Uint8Array
  /** What the changes add to the znode history. It may be empty. */
  readonly appendix: Uint8Array
}

export interface FoundFrames {
  /** The intact frames after some zxid, in order. There may be gaps between them. */
  readonly frames: readonly Frame[]
  /** The store has had every write up to this zxid: a frame that follows it was begun. */
  readonly reached: Zxid
  /** Where the last frame with an intact head lies. */
  readonly newest?: { readonly zxid: Zxid; readonly at: number; readonly end: number } | undefined
}

/** Frames fill the two halves of a journal in turn. Larger groups become uploads, which are compressed in slices. */
export function layoutOf(journalBytes: number): { halfBytes: number; frameBytesMax: number } {
  const halfBytes = Math.floor((journalBytes - FRAMES_AT) / 2)
  return { halfBytes, frameBytesMax: Math.floor(halfBytes / 4) }
}

export function frameBytes({ records, appendix }: Pick<Frame, 'records' | 'appendix'>): number {
  return HEAD_BYTES + records.length + appendix.length + TAG_BYTES
}

export function encodeFrame(frame: Frame, key: KeyObject): Buffer {
  const { after, zxid, time, records, appendix } = frame
  const bytes = Buffer.allocUnsafe(frameBytes(frame))
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEAD_BYTES)
  bytes.set(MAGIC)
  setZxid(view, AFTER_AT, after)
  view.setFloat64(TIME_AT, time)
  view.setUint32(RECORDS_LENGTH_AT, records.length)
  view.setUint32(LENGTH_AT, bytes.length)
  setZxid(view, ZXID_AT, zxid)
  view.setUint32(CRC_AT, checksum(bytes))
  const cipher = createCipheriv('aes-256-gcm', key, bytes.subarray(LENGTH_AT, CRC_AT))
  bytes.set(cipher.setAAD(bytes.subarray(0, HEAD_BYTES)).update(records), HEAD_BYTES)
  if (appendix.length > 0) bytes.set(cipher.update(appendix), HEAD_BYTES + records.length)
  cipher.final()
  bytes.set(cipher.getAuthTag(), bytes.length - TAG_BYTES)
  return bytes
}

/** It searches all bytes, because later frames overwrite a part of earlier ones, and any frame may be damaged. */
export function findFrames(journal: Buffer, key: KeyObject, from: Zxid, start = FRAMES_AT): FoundFrames {
  const frames: Frame[] = []
  let reached = ZERO
  let newest: FoundFrames['newest']
  for (let at = journal.indexOf(MAGIC, start); at >= 0; at = journal.indexOf(MAGIC, at + 1)) {
    const rest = journal.subarray(at)
    if (rest.length < HEAD_BYTES || rest.readUInt32BE(CRC_AT) !== checksum(rest)) continue
    const view = new DataView(rest.buffer, rest.byteOffset, HEAD_BYTES)
    const [after, zxid] = [getZxid(view, AFTER_AT), getZxid(view, ZXID_AT)]
    reached = later(reached, after)
    if (isAfter(zxid, newest?.zxid ?? ZERO)) newest = { zxid, at, end: at + view.getUint32(LENGTH_AT) }
    const body = isAfter(zxid, from) ? opened(rest.subarray(0, view.getUint32(LENGTH_AT)), key) : undefined
    if (body === undefined) continue
    const end = view.getUint32(RECORDS_LENGTH_AT)
    const time = view.getFloat64(TIME_AT)
    frames.push({ after, zxid, time, records: body.subarray(0, end), appendix: body.subarray(end) })
  }
  return { frames: frames.sort((one, other) => compareZxid(one.zxid, other.zxid)), reached, newest }
}

/** Whether zeros lie where later frames than the intact ones may have been. No gap shows such a loss. */
export function hasZerosAtEnd(journal: Buffer, bytes: number, newest: FoundFrames['newest'], from: Zxid): boolean {
  const { zxid, at, end } = newest ?? { zxid: ZERO, at: FRAMES_AT, end: FRAMES_AT }
  const hasZeros = (start: number, stop: number) => journal.subarray(start, stop).includes(ZEROS)
  const inHead = (head: number) => hasZeros(head + 1 - ZEROS.length, head + HEAD_BYTES - 1 + ZEROS.length)
  const { halfBytes, frameBytesMax } = layoutOf(bytes)
  const middle = FRAMES_AT + halfBytes
  const [halfEnd, otherHalf] = at < middle ? [middle, middle] : [middle + halfBytes, FRAMES_AT]
  const mayChangeHalf = end + frameBytesMax > halfEnd
  return (isAfter(zxid, from) && hasZeros(at, end)) || inHead(end) || (mayChangeHalf && inHead(otherHalf))
}

/** The first of these frames that follow a backup of this zxid without a gap. */
export function withoutGap(frames: readonly Frame[], from: Zxid): readonly Frame[] {
  const gap = frames.findIndex(({ after }, at) => isAfter(after, frames[at - 1]?.zxid ?? from))
  return gap < 0 ? frames : frames.slice(0, gap)
}

/** Undefined for a frame that is torn, damaged, or partly overwritten. */
function opened(frame: Buffer, key: KeyObject): Buffer | undefined {
  if (frame.length < HEAD_BYTES + TAG_BYTES) return undefined
  const decipher = createDecipheriv('aes-256-gcm', key, frame.subarray(LENGTH_AT, CRC_AT), { authTagLength: TAG_BYTES })
  decipher.setAAD(frame.subarray(0, HEAD_BYTES)).setAuthTag(frame.subarray(-TAG_BYTES))
  const body = decipher.update(frame.subarray(HEAD_BYTES, -TAG_BYTES))
  try {
    decipher.final()
    return body
  } catch {
    return undefined
  }
}

function checksum(head: Uint8Array): number {
  return crcValue(crcBytes(CRC_START, head, 0, CRC_AT))
}
