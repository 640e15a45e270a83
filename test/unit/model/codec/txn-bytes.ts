/** A txn as bytes of its own, without the record around it. */
import { asBuffer, CborReader } from '../../../../lib/model/codec/cbor-reader.ts'
import { CborWriter } from '../../../../lib/model/codec/cbor-writer.ts'
import { readTxn, txnCodec } from '../../../../lib/model/codec/txn-codec.ts'
import type { Txn } from '../../../../lib/model/messages/txn.ts'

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
