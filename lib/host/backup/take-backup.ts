/**
 * Reads a backup from the peer of a client, record by record, and makes the bytes of its file.
 * - A sync comes first, so the backup has every write that any member had acknowledged.
 * - The end is written only after all znodes have been checked. A failed backup is always a truncated file.
 * - The key is never sent to the peer.
 */
import type { Client } from '../../client/client.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { BACKUP_PATHS } from '../../model/messages/peer-paths.js'
import { BackupCheck, type BackupSummary } from './backup-check.js'
import { newHeader } from './backup-header.js'
import { decodeBackupRecord } from './backup-records.js'

/** Yields the bytes of the file, and returns its summary. */
export async function* takeBackup(
  zk: Client,
  secret: Uint8Array | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, BackupSummary> {
  const { header, frames } = await newHeader(secret)
  const check = new BackupCheck()
  await zk.sync('/', { signal })
  for (let index = 0; check.contents === undefined; index++) {
    const bytes = await recordAt(zk, index, signal)
    const record = decodeBackupRecord(bytes)
    if (record.kind === 'failure') throw new ZooKeeperError(record.code, record.why)
    check.take(record)
    if (index === 0) yield header
    yield frames.seal(bytes)
  }
  return { ...check.contents, bytes: frames.bytes, encrypted: secret !== undefined }
}

async function recordAt(zk: Client, index: number, signal: AbortSignal | undefined): Promise<Uint8Array> {
  try {
    for (;;) {
      const { value } = await zk.get(`${BACKUP_PATHS}${index}`, { signal })
      if (value?.length) return value
    }
  } catch (cause) {
    if (!hasCode(cause, 'NO_NODE')) throw cause
    const why = 'the server makes no backups: it is Apache ZooKeeper or an older vivarium, or the client has a chroot'
    throw new ZooKeeperError('UNIMPLEMENTED', why, { cause })
  }
}
