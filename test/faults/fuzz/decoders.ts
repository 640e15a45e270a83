/**
 * One row for every decoder of untrusted bytes: from the wire, from a file, from an application.
 * - A row has valid samples, how to decode and to encode again, and the errors that are allowed.
 * - `encode`: accepted input must be encoded to the same bytes (R5), because each value has one encoding.
 * - `loose`: for text that people write and an application's CBOR, it must at least not change a second time.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Arbitrary } from 'fast-check'
import * as fc from 'fast-check'
import { decodeCborValue, encodeCborValue } from '../../../lib/model/codec/cbor.ts'
import { crc32 } from '../../../lib/model/codec/checksum.ts'
import { decodeMessage, encodeMessage } from '../../../lib/model/codec/message-codec.ts'
import { decodeGroup, decodeRecord, encodeGroup, recordOf } from '../../../lib/model/codec/record.ts'
import {
  decodeSnapshotChunk,
  SnapshotChunkReader,
  SnapshotChunkWriter,
} from '../../../lib/model/codec/snapshot-chunk.ts'
import {
  decodeSession,
  decodeStoredZnode,
  decodeZnode,
  encodeSession,
  encodeZnode,
  SharedParts,
} from '../../../lib/model/codec/tree-codec.ts'
import { type ErrorCode, ZooKeeperError } from '../../../lib/model/errors.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { FrameDecoder, frameHeader } from '../../../lib/platform/transport/frame.ts'
import {
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  refusalCodes,
} from '../../../lib/platform/transport/handshake.ts'
import { decodeMembershipView, encodeMembershipView } from '../../../lib/platform/transport/membership-view.ts'
import { decodeIdentity, encodeIdentity } from '../../../lib/storage/level/directory/identity.ts'
import { Malformed } from '../../../lib/storage/level/leveldb/byte-reader.ts'
import { maskedCrc32c, viewOf } from '../../../lib/storage/level/leveldb/crc32c.ts'
import { decodeWords, encodeWords } from '../../../lib/storage/level/leveldb/fixed-record.ts'
import { readManifest } from '../../../lib/storage/level/leveldb/manifest.ts'
import { uncompress } from '../../../lib/storage/level/leveldb/snappy.ts'
import { damagedBlocks } from '../../../lib/storage/level/leveldb/table-file.ts'
import { decodeSlot, encodeSlot } from '../../../lib/storage/level/log/durable-watermark.ts'
import {
  type CheckpointRecord,
  checkpointOperation,
  decodeCheckpoint,
} from '../../../lib/storage/level/tree/checkpoint-record.ts'
import { decodeTreeEntry, encodeTreeEntry } from '../../../lib/storage/level/tree/tree-entry.ts'
import { JuteReader } from '../../../lib/zookeeper/jute/reader.ts'
import { translate } from '../../../lib/zookeeper/jute/translate.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'
import { SecretExchange } from '../../../transports/tcp/secret-exchange.ts'
import { SharedSecret } from '../../../transports/tcp/shared-secret.ts'
import * as arbitrary from '../../support/arbitraries.ts'
import { juteRequests, juteValues } from '../../support/zookeeper/jute-values.ts'
import { foreignCbor } from '../../unit/model/codec/foreign-cbor.ts'
import { decodeTxn, encodeTxn } from '../../unit/model/codec/txn-bytes.ts'
import { authDecoders } from './auth-decoders.ts'
import { backupDecoders } from './backup-decoders.ts'
import type { Decoder } from './decoder.ts'
import { joinDecoders } from './join-decoders.ts'
import { memberDecoders } from './member-decoders.ts'

function row<T>(decoder: Decoder<T>): Decoder {
  return decoder as unknown as Decoder
}

function sampled<T>(values: Arbitrary<T>, encode: (value: T) => Uint8Array): Decoder['samples'] {
  return async (seed, count) =>
    (await fc.sample(values, { seed, numRuns: count })).map(value => Uint8Array.from(encode(value)))
}

/** Accepts only a ZooKeeperError with one of these codes that hides no other error. */
export function codes(...allowed: readonly ErrorCode[]): (error: unknown) => boolean {
  return error =>
    error instanceof ZooKeeperError &&
    allowed.includes(error.code) &&
    (error.cause === undefined || error.cause instanceof ZooKeeperError)
}

const onDisk = codes('DATA_CORRUPT', 'DATA_TOO_NEW')

/** Writes the CRC32 of bytes[start, end − 4) into the last four bytes of the range. */
function reseal(bytes: Buffer, start = 0, end = bytes.length): void {
  if (end - start < 5 || end > bytes.length) return
  bytes.writeUInt32BE(crc32(bytes, start, end - 4), end - 4)
}

function resealGroup(bytes: Buffer): void {
  for (let at = 5; at + 8 <= bytes.length;) {
    const end = at + 4 + bytes.readUInt32BE(at)
    if (end > bytes.length - 4) break
    reseal(bytes, at + 4, end)
    at = end
  }
  reseal(bytes)
}

/** Corrects the checksum of the record at the end of a proposal message. */
function resealMessage(bytes: Buffer): void {
  if (bytes.length < 4 || bytes[0] !== 0x82 || (bytes[1] !== 10 && bytes[1] !== 11)) return
  const head = bytes[2]!
  if (head >= 0x58 && head <= 0x5a) reseal(bytes, 3 + (1 << (head - 0x58)))
  else if (head >= 0x40 && head < 0x58) reseal(bytes, 3)
}

/** Corrects the checksums of the values of a chunk, then that of the chunk. */
function resealChunk(bytes: Buffer): void {
  for (let at = 5; at + 9 <= bytes.length;) {
    const valueAt = at + 5 + bytes.readUInt32BE(at + 1)
    if (valueAt + 4 > bytes.length) break
    const end = valueAt + 4 + bytes.readUInt32BE(valueAt)
    if (end > bytes.length - 4) break
    reseal(bytes, valueAt + 4, end)
    at = end
  }
  reseal(bytes)
}

function resealTreeEntry(bytes: Buffer): void {
  if (bytes.length < 9) return
  const keyEnd = 5 + bytes.readUInt32BE(1)
  if (keyEnd + 4 > bytes.length) return
  bytes.writeUInt32BE(crc32(bytes, 0, keyEnd), keyEnd)
  reseal(bytes, keyEnd + 4)
}

function resealIdentity(bytes: Buffer): void {
  const text = bytes.toString('latin1')
  const at = text.lastIndexOf('crc32 ')
  if (at < 0 || at + 15 > bytes.length) return
  const signed = Buffer.from(bytes.toString('utf8', 0, at))
  bytes.write(`crc32 ${crc32(signed).toString(16).padStart(8, '0')}\n`, at)
}

function resealManifest(bytes: Buffer): void {
  for (let at = 0; at + 7 <= bytes.length;) {
    const end = at + 7 + bytes.readUInt16LE(at + 4)
    if (end > bytes.length) return
    bytes.writeUInt32LE(maskedCrc32c(viewOf(bytes), at + 6, end), at)
    at = end
  }
}

/** Corrects the checksums of the blocks that the footer names: the metaindex and the index. */
function resealTable(bytes: Buffer): void {
  const footer = bytes.length - 48
  if (footer < 0) return
  const numbers: number[] = []
  for (let at = footer; at < footer + 40 && numbers.length < 4;) {
    let value = 0
    for (let factor = 1; ; factor *= 0x80) {
      const byte = bytes[at++]!
      value += (byte & 0x7f) * factor
      if (byte < 0x80 || factor > 2 ** 40) break
    }
    numbers.push(value)
  }
  for (const [offset, size] of [numbers.slice(0, 2), numbers.slice(2)] as [number, number][]) {
    const end = offset + size
    if (end + 5 <= footer) bytes.writeUInt32LE(maskedCrc32c(viewOf(bytes), offset, end + 1), end + 1)
  }
}

const withoutRecord = ({ record: _, ...proposal }: Proposal): Proposal => proposal

function messageBytes(message: PeerMessage): Uint8Array {
  const plain = 'proposal' in message ? { ...message, proposal: withoutRecord(message.proposal) } : message
  return Buffer.concat(encodeMessage(plain))
}

function chunkOf(entries: readonly { kind: 'node' | 'session'; key: string; value: Uint8Array }[]): Uint8Array {
  const writer = new SnapshotChunkWriter(2 ** 30)
  for (const { kind, key, value } of entries) writer.add(kind, key, value)
  return writer.end() ?? emptyChunk
}

const emptyChunk = (() => {
  const bytes = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0, 0])
  reseal(bytes)
  return bytes
})()

const session32 = fc.uint8Array({ minLength: 16, maxLength: 16 }).map(bytes => Buffer.from(bytes).toString('hex'))
const hello = fc
  .record({
    protocolLowest: fc.integer({ min: 1, max: 9 }),
    protocolHighest: fc.integer({ min: 9, max: 65_535 }),
    ensemble: arbitrary.text.filter(text => text.length > 0 && Buffer.byteLength(text) <= 255),
    ensembleId: fc.option(session32, { nil: undefined }),
    peer: arbitrary.peerId,
    incarnation: session32,
    membersHash: arbitrary.sessionId,
    role: fc.constantFrom('participant' as const, 'observer' as const),
  })
  .map(({ ensembleId, ...rest }) => (ensembleId === undefined ? rest : { ...rest, ensembleId }))

const whereabouts = fc.record({
  peer: arbitrary.peerId,
  incarnation: session32,
  address: fc.constant('tcp://zoo:2888'),
})
const membershipView = fc
  .tuple(whereabouts, fc.array(whereabouts, { maxLength: 2 }))
  .map(([{ peer, ...own }, moved]) => {
    const members = [{ id: peer, role: 'participant' as const, ...own }]
    const list = { version: { epoch: peer, counter: 1 }, members, former: members, lastId: peer, founding: 'f' }
    return { ...own, membersHash: '0', left: moved.map(({ address }) => address), moved, ...(peer % 4 > 0 && { list }) }
  })

const epochs = fc.record({ accepted: arbitrary.uint32, current: arbitrary.uint32 })
const mark = fc.record({ generation: arbitrary.uint32, zxid: arbitrary.zxid, epochs })
const checkpoint: Arbitrary<CheckpointRecord> = fc.record({
  generation: arbitrary.uint32,
  number: arbitrary.uint32,
  journalChunks: arbitrary.uint32,
  zxid: arbitrary.zxid,
  time: arbitrary.uint53,
  digest: arbitrary.digest,
  chainBase: arbitrary.zxid,
  packed: fc.boolean(),
})
const chunkEntry = fc.oneof(
  fc.record({ kind: fc.constant('node' as const), key: arbitrary.path, value: arbitrary.znode.map(encodeZnode) }),
  fc.record({
    kind: fc.constant('session' as const),
    key: arbitrary.sessionId,
    value: arbitrary.sessionRecord.map(encodeSession),
  }),
)
const nodeEntry = chunkEntry.filter(({ kind }) => kind === 'node')
const cborValue = fc.anything({ withDate: true, withMap: true, withSet: true, withTypedArray: true, maxDepth: 4 })

const golden = join(import.meta.dirname, '../../release/golden')
function goldenFiles(pattern: RegExp, bytesMax: number): readonly Uint8Array[] {
  const names = readdirSync(golden, { recursive: true }) as string[]
  const files = names.filter(name => pattern.test(name)).sort()
  return files.map(name => readFileSync(join(golden, name))).filter(bytes => bytes.length <= bytesMax)
}

/** Valid Snappy: literals, and copies of earlier output. */
function snappySamples(seed: number, count: number) {
  const part = fc.record({
    literal: fc.uint8Array({ minLength: 1, maxLength: 60 }),
    copy: fc.integer({ min: 1, max: 64 }),
  })
  return sampled(fc.array(part, { minLength: 1, maxLength: 6 }), parts => {
    const bytes: number[] = []
    let length = 0
    for (const { literal, copy } of parts) {
      bytes.push((literal.length - 1) << 2, ...literal, ((copy - 1) << 2) | 2, 1, 0)
      length += literal.length + copy
    }
    return Uint8Array.from([...(length < 128 ? [length] : [(length & 0x7f) | 0x80, length >>> 7]), ...bytes])
  })(seed, count)
}

/** The first byte is the size of the pieces in which the rest arrives. */
function framesOf(bytes: Buffer): { step: number; frames: Buffer[]; rest: Buffer } {
  if (bytes.length === 0) throw new ZooKeeperError('PROTOCOL_ERROR', 'nothing to divide')
  const step = bytes[0]!
  const stream = bytes.subarray(1)
  const decoder = new FrameDecoder({ firstFrameBytesMax: 16 * 1024, frameBytesMax: 64 * 1024 })
  decoder.established()
  const frames: Buffer[] = []
  let used = 0
  for (let at = 0; at < stream.length; at += step || stream.length) {
    decoder.push(stream.subarray(at, at + (step || stream.length)))
    for (let frame = decoder.next(); frame !== undefined; frame = decoder.next()) {
      frames.push(Buffer.from(frame))
      used += 4 + frame.length
    }
  }
  const rest = stream.subarray(used)
  if (decoder.midFrame !== rest.length > 0)
    throw new Error(`midFrame is ${decoder.midFrame} with ${rest.length} bytes left`)
  return { step, frames, rest }
}

/** The first byte selects the record type of the rest. */
const juteRecord: Decoder<{ index: number; value: unknown }> = {
  name: 'record of jute',
  async samples(seed, count) {
    const numRuns = Math.ceil(count / juteValues.length)
    const all = await Promise.all(juteValues.map(([, , values]) => fc.sample(values, { seed, numRuns })))
    return all.flatMap((values, index) => values.map(value => encodeJute({ index, value })))
  },
  decode(bytes) {
    const index = bytes.length === 0 ? 0 : bytes[0]! % juteValues.length
    return { index, value: juteValues[index]![1].read(new JuteReader(bytes.subarray(1))) }
  },
  encode: encodeJute,
  // Bytes after the last field belong to a later version. Any byte but 0 is true. Invalid UTF-8 becomes U+FFFD.
  loose: true,
  isTyped: codes('PROTOCOL_ERROR'),
}

function encodeJute({ index, value }: { index: number; value: unknown }): Uint8Array {
  const writer = new JuteWriter()
  writer.byte(index)
  juteValues[index]![1].write(writer, value as never)
  return Uint8Array.from(writer.take())
}

const secrets = [new SharedSecret(Buffer.from('a secret of the fuzz test, long enough'))]

export const decoders: readonly Decoder[] = [
  row({
    name: 'peer message',
    samples: sampled(arbitrary.peerMessage, messageBytes),
    decode: decodeMessage,
    encode: messageBytes,
    isTyped: codes('PROTOCOL_ERROR'),
    repair: resealMessage,
  }),
  row({
    name: 'frames of a stream',
    samples: sampled(fc.array(fc.uint8Array({ maxLength: 150 }), { minLength: 1, maxLength: 4 }), frames =>
      Buffer.concat([Buffer.from([7]), ...frames.flatMap(frame => [frameHeader(frame.length), frame])]),
    ),
    decode: framesOf,
    encode: ({ step, frames, rest }) =>
      Buffer.concat([Buffer.from([step]), ...frames.flatMap(frame => [frameHeader(frame.length), frame]), rest]),
    isTyped: codes('PROTOCOL_ERROR'),
  }),
  row(juteRecord),
  row({
    name: 'request of a ZooKeeper client',
    samples: sampled(juteRequests, bytes => bytes),
    decode(bytes) {
      const reader = new JuteReader(bytes)
      return translate(reader.int(), reader).request
    },
    isTyped: codes('PROTOCOL_ERROR'),
  }),
  row({
    name: 'hello',
    samples: sampled(hello, encodeHello),
    decode: decodeHello,
    encode: encodeHello,
    isTyped: codes('PROTOCOL_ERROR', ...refusalCodes),
  }),
  row({
    name: 'membership view',
    samples: sampled(membershipView, encodeMembershipView),
    decode: decodeMembershipView,
    encode: encodeMembershipView,
    loose: true,
    isTyped: codes('PROTOCOL_ERROR'),
  }),
  row({
    name: 'refusal',
    samples: sampled(fc.record({ code: fc.constantFrom(...refusalCodes), reason: arbitrary.text }), encodeRefusal),
    decode: decodeRefusal,
    encode: encodeRefusal,
    loose: true,
    isTyped: codes('PROTOCOL_ERROR'),
  }),
  row({
    name: 'exchange of a secret',
    samples: () => [new SecretExchange({ role: 'dialler', secrets, methods: 3 }).opening()!],
    decode: bytes => new SecretExchange({ role: 'acceptor', secrets, methods: 3 }).take(bytes),
    isTyped: codes('PROTOCOL_ERROR', 'HANDSHAKE_REFUSED'),
  }),
  row({
    name: 'log record',
    samples: sampled(arbitrary.proposal, recordOf),
    decode: decodeRecord,
    encode: proposal => recordOf(withoutRecord(proposal)),
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'log group',
    samples: sampled(fc.array(arbitrary.proposal, { minLength: 1, maxLength: 4 }), encodeGroup),
    decode: decodeGroup,
    encode: group => encodeGroup(group.map(withoutRecord)),
    isTyped: onDisk,
    repair: resealGroup,
  }),
  row({
    name: 'txn',
    samples: sampled(arbitrary.txn, encodeTxn),
    decode: decodeTxn,
    encode: encodeTxn,
    isTyped: onDisk,
  }),
  row({
    name: 'znode',
    samples: sampled(arbitrary.znode, encodeZnode),
    decode: bytes => decodeZnode(bytes),
    encode: encodeZnode,
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'session',
    samples: sampled(arbitrary.sessionRecord, encodeSession),
    decode: decodeSession,
    encode: encodeSession,
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'tree entry',
    samples: sampled(nodeEntry, ({ kind, key, value }) => encodeTreeEntry(kind, key, value)),
    decode(bytes) {
      const { key, value } = decodeTreeEntry('node', bytes)
      return { key, znode: value.length === 0 ? undefined : decodeZnode(value) }
    },
    encode: ({ key, znode }) =>
      encodeTreeEntry('node', key, znode === undefined ? new Uint8Array(0) : encodeZnode(znode)),
    isTyped: onDisk,
    repair: resealTreeEntry,
  }),
  row({
    name: 'snapshot chunk',
    samples: sampled(fc.array(chunkEntry, { minLength: 1, maxLength: 4 }), chunkOf),
    decode: decodeSnapshotChunk,
    encode: chunkOf,
    isTyped: onDisk,
    repair: resealChunk,
  }),
  row({
    // Decodes as a load does. A load does not check the checksum of a value again, so it may be wrong.
    name: 'pack of znodes',
    samples: sampled(fc.array(nodeEntry, { minLength: 1, maxLength: 4 }), chunkOf),
    decode(bytes) {
      const reader = new SnapshotChunkReader(bytes)
      const shared = new SharedParts()
      const nodes: { key: string; znode: ReturnType<typeof decodeStoredZnode> }[] = []
      while (reader.next())
        nodes.push({
          key: reader.key(),
          znode: decodeStoredZnode(reader.frame, reader.valueStart, reader.valueEnd, 0, shared, true),
        })
      return nodes
    },
    encode: nodes => chunkOf(nodes.map(({ key, znode }) => ({ kind: 'node', key, value: encodeZnode(znode) }))),
    loose: true,
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'identity',
    samples: sampled(
      fc.record({ ensemble: arbitrary.text, peer: arbitrary.peerId, incarnation: session32 }),
      encodeIdentity,
    ),
    decode: bytes => decodeIdentity(bytes, 'identity'),
    encode: encodeIdentity,
    isTyped: onDisk,
    repair: resealIdentity,
  }),
  row({
    name: 'durable mark',
    samples: sampled(fc.record({ sequence: arbitrary.uint53, mark }), ({ sequence, mark }) =>
      encodeSlot(sequence, mark),
    ),
    decode(bytes) {
      const slot = decodeSlot(bytes, 0)
      if (slot === undefined || bytes.length !== 33) throw new ZooKeeperError('DATA_CORRUPT', 'no slot')
      return slot
    },
    encode: ({ sequence, mark }) => encodeSlot(sequence, mark),
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'checkpoint record',
    samples: sampled(checkpoint, record => (checkpointOperation(record) as { value: Uint8Array }).value),
    decode: bytes => ({ version: bytes[0]!, record: decodeCheckpoint(bytes, 'checkpoint') }),
    // There is no encoder for the version without packs.
    encode: ({ version, record }) =>
      version === 1
        ? encodeWords(1, decodeWords((checkpointOperation(record) as { value: Buffer }).value, 2, 12, '').slice(0, 11))
        : (checkpointOperation(record) as { value: Uint8Array }).value,
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'epochs',
    samples: sampled(epochs, ({ accepted, current }) => encodeWords(1, [accepted, current])),
    decode: bytes => decodeWords(bytes, 1, 2, 'epochs'),
    encode: words => encodeWords(1, words),
    isTyped: onDisk,
    repair: reseal,
  }),
  row({
    name: 'MANIFEST',
    samples: () => goldenFiles(/MANIFEST-\d+$/, 8192),
    decode: readManifest,
    isTyped: error => error instanceof Malformed,
    repair: resealManifest,
  }),
  row({
    name: 'table',
    samples: () => goldenFiles(/\.ldb$/, 12 * 1024),
    decode(bytes) {
      if (damagedBlocks(bytes).length > 0) throw new Malformed('a block is damaged')
    },
    isTyped: error => error instanceof Malformed,
    repair: resealTable,
  }),
  row({
    name: 'Snappy',
    samples: snappySamples,
    decode(bytes) {
      const output = uncompress(bytes, 256 * 1024 * 1024)
      if (output === undefined) throw new Malformed('no Snappy')
      return output
    },
    isTyped: error => error instanceof Malformed,
  }),
  row({
    name: 'CBOR of an application',
    samples: sampled(cborValue, value => {
      try {
        return encodeCborValue(value)
      } catch {
        return encodeCborValue([1, 'a', { b: 2.5 }])
      }
    }),
    decode: decodeCborValue,
    encode: encodeCborValue,
    loose: true,
    isTyped: codes('CODEC_ERROR'),
  }),
  row({
    name: 'CBOR of another language',
    samples: sampled(foreignCbor, ({ bytes }) => bytes),
    decode: decodeCborValue,
    encode: encodeCborValue,
    loose: true,
    isTyped: codes('CODEC_ERROR'),
  }),
  ...authDecoders,
  ...joinDecoders,
  ...backupDecoders,
  ...memberDecoders,
]
