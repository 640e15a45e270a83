/** Reads a history of the first layout, with one LevelDB entry for each state. docs/format.md "Znode history". */
import { asBuffer, CborReader } from '../../../model/codec/cbor-reader.js'
import { openEnvelope } from '../../../model/codec/checksum.js'
import { readSession } from '../../../model/codec/field-codec.js'
import { PieceWriter } from '../../../model/codec/history-piece.js'
import { decodeZnode } from '../../../model/codec/tree-codec.js'
import type { HistoryPiece, ReplacedZnode } from '../../../model/tree/history-piece.js'
import type { Database, Operation } from '../leveldb/database.js'

const VERSION = 1
const ITEMS = 5
const ZXID_BYTES = 8

/** The bytes of the pieces are valid until the next iteration. */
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
  reader.arrayOf(ITEMS)
  const time = reader.uint53()
  const session = readSession(reader)
  const before = reader.isNull() ? undefined : decodeZnode(reader.bytes())
  reader.finish()
  const pathEnd = key.length - 1 - ZXID_BYTES
  const zxid = { epoch: key.readUInt32BE(pathEnd + 1), counter: key.readUInt32BE(pathEnd + 5) }
  return { path: key.toString('utf8', 1, pathEnd), before, zxid, time, session }
}

function readerOf(value: Buffer, what: string): CborReader {
  return new CborReader(value, 1, openEnvelope(value, 0, value.length, VERSION, what), 'DATA_CORRUPT')
}
