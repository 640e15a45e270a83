/**
 * The records of a backup as bytes: a head, the znodes in chunks, an end. docs/internals/format.md "Backup".
 * A peer may send a failure instead of a record. A file never contains one.
 */
import { asBuffer, CborReader } from '../../model/codec/cbor-reader.ts'
import { CborWriter } from '../../model/codec/cbor-writer.ts'
import {
  readChoice,
  readStateDigest,
  readZxid,
  writeChoice,
  writeStateDigest,
  writeZxid,
} from '../../model/codec/field-codec.ts'
import type { StateDigest } from '../../model/tree/digest.ts'
import type { Zxid } from '../../model/zxid.ts'

export interface BackupHead {
  readonly kind: 'head'
  readonly ensemble: string
  readonly zxid: Zxid
  /** Milliseconds since 1970, by the clock of the peer. */
  readonly takenAt: number
}

const failureCodes = ['NO_AUTH', 'OVERLOADED', 'CONNECTION_LOSS', 'STORAGE_FAILED'] as const

export interface BackupFailure {
  readonly kind: 'failure'
  readonly code: (typeof failureCodes)[number]
  readonly why: string
}

export type BackupRecord =
  | BackupHead
  | { readonly kind: 'znodes'; readonly chunk: Uint8Array }
  /** The digest is that of the tree, without sessions. */
  | { readonly kind: 'end'; readonly digest: StateDigest }
  | BackupFailure

const kinds = ['head', 'znodes', 'end', 'failure'] as const

export function encodeBackupRecord(record: BackupRecord): Uint8Array {
  return Buffer.concat(backupRecordParts(record))
}

/** The same bytes, without a copy of the record's chunk. */
export function backupRecordParts(record: BackupRecord): readonly Uint8Array[] {
  const writer = new CborWriter(256)
  writer.begin()
  writeChoice(writer, kinds, record.kind)
  switch (record.kind) {
    case 'head':
      writer.text(record.ensemble)
      writeZxid(writer, record.zxid)
      writer.uint53(record.takenAt)
      break
    case 'znodes':
      writer.lastBytes(record.chunk)
      break
    case 'end':
      writer.bool(record.digest.system !== undefined)
      writeStateDigest(writer, record.digest)
      break
    case 'failure':
      writeChoice(writer, failureCodes, record.code)
      writer.text(record.why)
  }
  return writer.finishParts()
}

/** Throws BACKUP_DAMAGED. */
export function decodeBackupRecord(bytes: Uint8Array): BackupRecord {
  const reader = new CborReader(asBuffer(bytes), 0, bytes.length, 'BACKUP_DAMAGED')
  const record = readRecord(reader)
  reader.finish()
  return record
}

function readRecord(reader: CborReader): BackupRecord {
  const kind = readChoice(reader, kinds)
  switch (kind) {
    case 'head':
      return { kind, ensemble: reader.text(), zxid: readZxid(reader), takenAt: reader.uint53() }
    case 'znodes':
      return { kind, chunk: reader.bytes() }
    case 'end':
      return { kind, digest: readStateDigest(reader, reader.bool()) }
    case 'failure':
      return { kind, code: readChoice(reader, failureCodes), why: reader.text() }
  }
}
