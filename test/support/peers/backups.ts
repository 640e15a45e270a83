/** Backups as buffers. */
import { Readable, Writable } from 'node:stream'
import { secretOf } from '../../../lib/host/backup/backup-header.ts'
import { decodeBackupRecord } from '../../../lib/host/backup/backup-records.ts'
import { readBackup } from '../../../lib/host/backup/read-backup.ts'
import type { BackupOptions, Client, Peer } from '../../../lib/index.ts'
import type { Znode } from '../../../lib/storage/index.ts'

export const KEY = 'correct horse battery stáple'

/** @param taken is awaited after each piece, with the number of pieces so far */
export function sink(taken: (count: number) => unknown = () => {}): Writable & { bytes(): Buffer } {
  const pieces: Buffer[] = []
  const stream = new Writable({
    highWaterMark: 1,
    write: (piece, _, done) => void (async () => taken(pieces.push(piece)))().then(() => done(), done),
  })
  return Object.assign(stream, { bytes: () => Buffer.concat(pieces) })
}

export async function backupOf(peer: Peer, options?: BackupOptions): Promise<Buffer> {
  const stream = sink()
  await peer.backup(stream, options)
  return stream.bytes()
}

export async function znodesIn(bytes: Buffer, key?: string | Uint8Array): Promise<Map<string, Znode>> {
  const znodes = new Map<string, Znode>()
  await readBackup(Readable.from([bytes]), key === undefined ? undefined : secretOf(key), znodes)
  return znodes
}

export function kindOfRecord(bytes: Uint8Array): string {
  return decodeBackupRecord(bytes).kind
}

/** Znodes of which each takes a record of its own. They lie between `/a` and `/z`. */
export async function addLarge(zk: Client<string>, count: number): Promise<void> {
  for (let n = 0; n < count; n++) await zk.create(`/large${n}`, `${n % 10}`.repeat(140_000))
}
