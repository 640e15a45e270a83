/** A txn as bytes of its own, without the record around it. */
import { asBuffer, CborReader } from '../../../../lib/model/codec/cbor-reader.js'
import { CborWriter } from '../../../../lib/model/codec/cbor-writer.js'
import { readTxn, txnCodec } from '../../../../lib/model/codec/txn-codec.js'
import type { Txn } from '../../../../lib/model/messages/txn.js'

export function encodeTxn(txn: Txn): Uint8Array {
  const writer = new CborWriter()
  writer.begin()
  txnCodec.write(writer, txn)
  return writer.finish()
}

/** Throws DATA_CORRUPT. */
export function decodeTxn(bytes: Uint8Array): Txn {
  return readTxn(new CborReader(asBuffer(bytes), 0, bytes.length, 'DATA_CORRUPT'))
}
