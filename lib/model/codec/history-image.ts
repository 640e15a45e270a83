/** The bytes of a znode history in a snapshot or a store. docs/internals/format.md "History in transit". */
import type { HistoryImage, HistoryPiece } from '../tree/history-piece.ts'
import { asBuffer, CborReader } from './cbor-reader.ts'
import { CborWriter } from './cbor-writer.ts'
import { openEnvelope } from './checksum.ts'
import { readGroups, readZxid, writeZxid } from './field-codec.ts'

const VERSION = 1
const SUBTREE_ITEMS = 3
const PIECE_ITEMS = 9

/** The most that travels with a snapshot, as `historyKept.bytes` counts it. Both peers hold it in memory. */
export const SNAPSHOT_HISTORY_BYTES = 64 * 1024 * 1024

export function encodeHistory({ since, coverage, pieces }: HistoryImage): Uint8Array {
  const writer = new CborWriter(256)
  writer.begin()
  writer.fixed8(VERSION)
  writeZxid(writer, since)
  writer.array(SUBTREE_ITEMS * coverage.length)
  for (const subtree of coverage) {
    writer.text(subtree.path)
    writeZxid(writer, subtree.since)
  }
  writer.array(PIECE_ITEMS * pieces.length)
  for (const piece of pieces) {
    writeZxid(writer, piece.last)
    writer.uint53(piece.time)
    writer.uint(piece.changes)
    writer.uint53(piece.bytes)
    writer.bytes(piece.filter)
    writer.bytes(piece.states)
  }
  return writer.finishSealed()
}

/** The result shares no memory with `bytes`. Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function decodeHistory(bytes: Uint8Array): HistoryImage {
  const frame = asBuffer(bytes)
  const end = openEnvelope(frame, 0, frame.length, VERSION, 'znode history')
  const reader = new CborReader(frame, 1, end, 'DATA_CORRUPT')
  const since = readZxid(reader)
  const coverage = readGroups(reader, SUBTREE_ITEMS, () => ({ path: reader.text(), since: readZxid(reader) }))
  const pieces = readGroups(reader, PIECE_ITEMS, () => readPiece(reader))
  reader.finish()
  return { since, coverage, pieces }
}

function readPiece(reader: CborReader): HistoryPiece {
  return {
    last: readZxid(reader),
    time: reader.uint53(),
    changes: reader.uint(),
    bytes: reader.uint53(),
    filter: reader.bytes(),
    states: reader.bytes(),
  }
}
