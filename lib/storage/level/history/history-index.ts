/**
 * The records of the database history/: where the history begins and ends, and where each piece is.
 * docs/internals/format.md "Znode history".
 */

import { asBuffer, CborReader } from '../../../model/codec/cbor-reader.ts'
import { CborWriter } from '../../../model/codec/cbor-writer.ts'
import { openEnvelope } from '../../../model/codec/checksum.ts'
import { readSession, readZxid, writeZxid } from '../../../model/codec/field-codec.ts'
import { decodeHistory, encodeHistory } from '../../../model/codec/history-image.ts'
import { PieceWriter } from '../../../model/codec/history-piece.ts'
import { decodeZnode } from '../../../model/codec/tree-codec.ts'
import { type KeptSubtree, WHOLE_TREE } from '../../../model/tree/history-coverage.ts'
import type { HistoryPiece, PieceSummary, ReplacedZnode } from '../../../model/tree/history-piece.ts'
import { ZERO, type Zxid, zxid } from '../../../model/zxid.ts'
import type { Database, Operation, Put } from '../leveldb/database.ts'
import { decodeWords, encodeWords } from '../leveldb/fixed-record.ts'
import { type KeyRange, LABEL_KEY } from '../leveldb/keys.ts'

const VERSION = 1
const RANGE_KEY = Buffer.from('B')
const COVERAGE_KEY = Buffer.from('C')
const PIECE = 'M'.charCodeAt(0)
/** Bumped with the layout of the states, so that an earlier release resets the history. The record is unchanged. */
const PIECE_VERSION = 3
const FORMER_PIECE_VERSION = 2
const PIECE_ITEMS = 12
const STATE_VERSION = 1
const STATE_ITEMS = 5
const ZXID_BYTES = 8

const writer = new CborWriter()

export interface StoredPiece extends PieceSummary {
  /** The last txn of its file, which names the file. */
  readonly file: Zxid
  readonly offset: number
  readonly length: number
  /** CRC32 of its states. */
  readonly checksum: number
}

/** Identifies the tree that this history belongs to. A snapshot begins a new generation. */
export function historyLabel(incarnation: string, generation: number): Put {
  const digits = Buffer.from(incarnation, 'hex')
  const words = [0, 4, 8, 12].map(at => digits.readUInt32BE(at))
  return { type: 'put', key: LABEL_KEY, value: encodeWords(VERSION, [...words, 3, generation]) }
}

/** The history is complete after `since`, up to the checkpoint `until`. */
export function rangeOperation(since: Zxid, until: Zxid): Operation {
  const words = [since.epoch, since.counter, until.epoch, until.counter]
  return { type: 'put', key: RANGE_KEY, value: encodeWords(VERSION, words) }
}

export async function readRange(database: Database): Promise<{ readonly since: Zxid; readonly until: Zxid }> {
  const words = decodeWords(await database.get(RANGE_KEY), VERSION, 4, 'range of the history')
  return { since: zxid(words[0]!, words[1]!), until: zxid(words[2]!, words[3]!) }
}

export function coverageOperation(coverage: readonly KeptSubtree[]): Operation {
  return { type: 'put', key: COVERAGE_KEY, value: asBuffer(encodeHistory({ since: ZERO, coverage, pieces: [] })) }
}

/** Release 0.4 writes no such record, and keeps all paths. */
export async function readCoverage(database: Database): Promise<readonly KeptSubtree[]> {
  const value = await database.get(COVERAGE_KEY)
  return value === undefined ? WHOLE_TREE : decodeHistory(value).coverage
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

/** Reads the first layout, with one entry per state. The bytes of the pieces are valid until the next iteration. */
export async function* formerPieces(
  database: Database,
): AsyncIterable<{ readonly pieces: readonly HistoryPiece[]; readonly deletions: readonly Operation[] }> {
  const writer = new PieceWriter()
  for await (const [listKey, list] of database.iterator({ gte: Buffer.from('K'), lt: Buffer.from('L') })) {
    const reader = readerOf(list, 'keys of the history')
    const keys = Array.from({ length: reader.array() }, () => asBuffer(reader.bytes()))
    const values = await database.getMany(keys)
    for (const [at, key] of keys.entries()) writer.add(decodeState(key, values[at] ?? Buffer.alloc(0)))
    const summaryKey = Buffer.concat([Buffer.from('M'), listKey.subarray(1)])
    const pieces = writer.take()
    yield { pieces, deletions: [...keys, listKey, summaryKey].map(key => ({ type: 'del', key })) }
    writer.recycle(pieces)
  }
}

function decodeState(key: Buffer, value: Buffer): ReplacedZnode {
  const reader = readerOf(value, 'past state of a znode')
  reader.arrayOf(STATE_ITEMS)
  const time = reader.uint53()
  const session = readSession(reader)
  const before = reader.isNull() ? undefined : decodeZnode(reader.bytes())
  reader.finish()
  const pathEnd = key.length - 1 - ZXID_BYTES
  const zxid = { epoch: key.readUInt32BE(pathEnd + 1), counter: key.readUInt32BE(pathEnd + 5) }
  return { path: key.toString('utf8', 1, pathEnd), before, zxid, time, session }
}

function readerOf(value: Buffer, what: string): CborReader {
  return new CborReader(value, 1, openEnvelope(value, 0, value.length, STATE_VERSION, what), 'DATA_CORRUPT')
}
