/** The decoders of a backup. Its records are fuzzed without their frames, whose tags would stop every change. */
import { readFileSync } from 'node:fs'
import { BackupCheck } from '../../../lib/host/backup/backup-check.ts'
import { BackupFrames, PREFIX_BYTES } from '../../../lib/host/backup/backup-frames.ts'
import { HEADER_BYTES, secretOf } from '../../../lib/host/backup/backup-header.ts'
import { type BackupRecord, decodeBackupRecord, encodeBackupRecord } from '../../../lib/host/backup/backup-records.ts'
import { crc32 } from '../../../lib/model/codec/checksum.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { Decoder } from './decoder.ts'

const isTyped = (error: unknown) => hasCode(error, 'BACKUP_DAMAGED') || hasCode(error, 'DATA_TOO_NEW')

function goldenRecords(): Buffer[] {
  const file = readFileSync(new URL('../../release/golden/0.1-members/plain.backup', import.meta.url))
  const frames = new BackupFrames(file.subarray(0, HEADER_BYTES), undefined)
  const records: Buffer[] = []
  while (frames.bytes < file.length) {
    const rest = file.subarray(frames.bytes)
    records.push(frames.open(rest.subarray(PREFIX_BYTES, PREFIX_BYTES + frames.lengthIn(rest))))
  }
  return records
}

export const backupDecoders: readonly Decoder[] = [
  {
    name: 'backup record',
    samples: () => [...goldenRecords(), encodeBackupRecord({ kind: 'failure', code: 'NO_AUTH', why: 'no' })],
    decode: decodeBackupRecord,
    encode: record => encodeBackupRecord(record as BackupRecord),
    isTyped,
  },
  {
    name: 'znodes of a backup',
    samples: () =>
      goldenRecords()
        .map(decodeBackupRecord)
        .flatMap(record => (record.kind === 'znodes' ? [record.chunk] : [])),
    decode(chunk) {
      const check = new BackupCheck()
      check.take({ kind: 'head', ensemble: 'fuzz', zxid: ZERO, takenAt: 0 })
      check.take({ kind: 'znodes', chunk })
    },
    repair(bytes) {
      if (bytes.length > 4) bytes.writeUInt32BE(crc32(bytes, 0, bytes.length - 4), bytes.length - 4)
    },
    isTyped,
  },
  {
    name: 'key of a backup',
    samples: () =>
      (['utf8', 'utf16le'] as const).map(encoding => Buffer.from('\ufeffa kéy of some length\r\n', encoding)),
    decode: secretOf,
    isTyped: error => hasCode(error, 'BAD_ARGUMENTS'),
  },
]
