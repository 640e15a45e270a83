/**
 * Encodes an application's values as CBOR. Only this file calls cbor-x. Peer messages and the log do not use it.
 *
 * - cbor-x decodes only what `scanCbor` has accepted. Encoded values pass the same scan, so stored values can be read.
 * - Every error is CODEC_ERROR.
 * - cbor-x keeps state between calls. So calls are synchronous, and a failure replaces the encoder and decoder.
 * client/ may not import this file. It is injected by `makeCodec('cbor', encodeCborValue, decodeCborValue)`.
 */
import { Decoder, Encoder } from 'cbor-x'
import { hasCode, ZooKeeperError } from '../errors.js'
import { scanCbor } from './cbor-scan.js'
import { storable } from './storable.js'

/** No records, which cbor-x would compile. No tag on byte strings, which are read as copies. */
const options = { useRecords: false, mapsAsObjects: true, tagUint8Array: false, copyBuffers: true }

let encoder = new Encoder(options)
let decoder = new Decoder(options)

/**
 * Encodes null, undefined, booleans, numbers, 64-bit bigints, strings, byte arrays, arrays and objects with string
 * keys, at most 64 levels deep.
 *
 * - −0 is read back as 0. An integer in 64-bit form is read back as a bigint, so a small bigint stays one.
 * - An object with `toJSON` is stored as its result, as in JSON: a URL becomes its text.
 * - An object of a class is read back as a plain object with its fields.
 * - A Date, Map, Set, RegExp, Promise, function, cycle, lone surrogate or key `__proto__` throws CODEC_ERROR, because
 *   it could not be read back unchanged.
 *
 * @example decodeCborValue(encodeCborValue({ dark: true, sizes: [1, 2.5] })) // { dark: true, sizes: [1, 2.5] }
 */
export function encodeCborValue(value: unknown): Uint8Array {
  try {
    // A copy of exactly its size: cbor-x returns a view of a buffer that it writes to again.
    const bytes = new Uint8Array(encoder.encode(storable(value)))
    scanCbor(Buffer.from(bytes.buffer))
    return bytes
  } catch (error) {
    encoder = new Encoder(options)
    throw asCodecError(error, 'the value cannot be encoded')
  }
}

/** Decodes a value. Its byte strings are copies. If a map has equal keys, the last one counts. Throws CODEC_ERROR. */
export function decodeCborValue(bytes: Uint8Array): unknown {
  try {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    scanCbor(buffer)
    return decoder.decode(buffer)
  } catch (error) {
    decoder = new Decoder(options)
    throw asCodecError(error, 'the bytes cannot be decoded')
  }
}

function asCodecError(error: unknown, what: string): unknown {
  if (hasCode(error, 'CODEC_ERROR')) return error
  const why = error instanceof Error ? error.message : String(error)
  return new ZooKeeperError('CODEC_ERROR', `CBOR: ${what}: ${why}`, { cause: error })
}
