/**
 * The records of the database history/: where the history begins and ends, and where each piece is.
 * docs/format.md "Znode history".
 */

import { asBuffer, CborReader } from '../../../model/codec/cbor-reader.js'
import { CborWriter } from '../../../model/codec/cbor-writer.js'
import { openEnvelope } from '../../../model/codec/checksum.js'
import { readZxid, writeZxid } from '../../../model/codec/field-codec.js'
import type { PieceSummary } from '../../../model/tree/history-piece.js'
import { type Zxid, zxid } from '../../../model/zxid.js'
import type { Operation } from '../leveldb/database.js'
import { decodeWords, encodeWords } from '../leveldb/fixed-record.js'
import { type KeyRange, LABEL_KEY } from '../leveldb/keys.js'

const VERSION = 1
const RANGE_KEY = Buffer.from('B')
const PIECE = 'M'.charCodeAt(0)
/** Bumped with the layout of the states, so that an earlier release resets the history. The record is unchanged. */
const PIECE_VERSION = 3
const FORMER_PIECE_VERSION = 2
const PIECE_ITEMS = 12

const writer = new CborWriter()

export interface StoredPiece extends PieceSummary {
  /** The last txn of its file, which names the file. */
  readonly file: Zxid
  readonly offset: number
  readonly length: number
  /** CRC32 of its states. */
  readonly checksum: number
}

/** Complete after `since`, up to the checkpoint `until`. */
interface HistoryRange {
  readonly since: Zxid
  readonly until: Zxid
}

/** Identifies the tree that this history belongs to. A snapshot begins a new generation. */
export function historyLabel(incarnation: string, generation: number): Operation & { readonly type: 'put' } {
  const digits = Buffer.from(incarnation, 'hex')
  const words = [0, 4, 8, 12].map(at => digits.readUInt32BE(at))
  return { type: 'put', key: LABEL_KEY, value: encodeWords(VERSION, [...words, 3, generation]) }
}

export function rangeOperation({ since, until }: HistoryRange): Operation {
  const words = [since.epoch, since.counter, until.epoch, until.counter]
  return { type: 'put', key: RANGE_KEY, value: encodeWords(VERSION, words) }
}

export async function readRange(get: (key: Buffer) => Promise<Buffer | undefined>): Promise<HistoryRange> {
  const words = decodeWords(await get(RANGE_KEY), VERSION, 4, 'range of the history')
  return { since: zxid(words[0]!, words[1]!), until: zxid(words[2]!, words[3]!) }
}

export const allPieces: KeyRange = { gte: Buffer.from([PIECE]), lt: Buffer.from([PIECE + 1]) }

export function pieceOperation(piece: StoredPiece): Operation {
  writer.begin()
  writer.fixed8(PIECE_VERSION)
  writer.array(PIECE_ITEMS)
  writer.uint53(piece.time)
  writer.uint(piece.changes)
  writer.uint53(piece.bytes)
  writeZxid(writer, piece.file)
  writer.uint53(piece.offset)
  writer.uint(piece.length)
  writer.uint(piece.checksum)
  writer.bytes(piece.filter)
  return { type: 'put', key: pieceKey(piece.last), value: asBuffer(writer.finishSealed()) }
}

/** Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function decodePiece(key: Buffer, value: Buffer): StoredPiece {
  const end = openEnvelope(value, 0, value.length, PIECE_VERSION, 'piece of the history', false, FORMER_PIECE_VERSION)
  const reader = new CborReader(value, 1, end, 'DATA_CORRUPT')
  reader.arrayOf(PIECE_ITEMS)
  return {
    last: { epoch: key.readUInt32BE(1), counter: key.readUInt32BE(5) },
    time: reader.uint53(),
    changes: reader.uint(),
    bytes: reader.uint53(),
    file: readZxid(reader),
    offset: reader.uint53(),
    length: reader.uint(),
    checksum: reader.uint(),
    filter: reader.bytes(),
  }
}

export function pieceDeletion({ last }: PieceSummary): Operation {
  return { type: 'del', key: pieceKey(last) }
}

function pieceKey({ epoch, counter }: Zxid): Buffer {
  const key = Buffer.allocUnsafe(9)
  key[0] = PIECE
  key.writeUInt32BE(epoch, 1)
  key.writeUInt32BE(counter, 5)
  return key
}
