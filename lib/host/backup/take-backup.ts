/**
 * Reads a backup from the peer of a client, record by record, and makes the bytes of its file.
 * - A sync comes first, so the backup has every write that any member had acknowledged.
 * - The end is written only after all znodes have been checked. A failed backup is always a truncated file.
 * - The key is never sent to the peer.
 */

import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { Client } from '../../client/client.ts'
import { badArguments, type CallOptions, checkCallOptions } from '../../client/values/client-options.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { BACKUP_PATHS } from '../../model/messages/peer-paths.ts'
import { withCallers } from '../../platform/caller.ts'
import { BackupCheck, type BackupSummary } from './backup-check.ts'
import { newHeader, secretOf } from './backup-header.ts'
import { decodeBackupRecord } from './backup-records.ts'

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
    try {
      check.take(record)
    } catch (error) {
      // The error of the check is the more important one.
      if (record.kind === 'znodes') await skipRest(zk, index + 1, signal).catch(() => {})
      throw error
    }
    if (index === 0) yield header
    yield frames.seal(bytes)
  }
  return withJsonForm({ ...check.contents, bytes: frames.bytes, encrypted: secret !== undefined })
}

/** The peer finds damage of its own checkpoint only at the end (D15). */
async function skipRest(zk: Client, from: number, signal: AbortSignal | undefined): Promise<void> {
  let index = from
  while (decodeBackupRecord(await recordAt(zk, index, signal)).kind === 'znodes') index++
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

/**
 * Options of `peer.backup`.
 *
 * A backup has data, Stats, ACLs and quotas, and no sessions or znode history. The peer reads only as fast as the
 * stream takes the bytes, and fails with CONNECTION_LOSS if it takes none for 5 minutes.
 */
export interface BackupOptions {
  /**
   * Encrypts the backup: text or the contents of a key file, of at least 16 bytes. Text is trimmed.
   * `undefined` is refused, because it is often an unset environment variable. @default no encryption
   */
  readonly key?: string | Uint8Array
  readonly signal?: AbortSignal | undefined
  /** How long each step waits for the ensemble, in ms. It does not limit the whole backup. @default 30_000 */
  readonly timeout?: number | undefined
}

/** A `Writable` of Node.js, or a `WritableStream` of the web. */
export type BackupStream = { write(chunk: Uint8Array): unknown; end(): unknown } | { getWriter(): unknown }

const optionNames: ReadonlySet<string> = new Set(['key', 'signal', 'timeout'])

/** Implements `peer.backup`: pipes a backup into the application's stream, through a client of its own. */
export async function streamBackup(
  openClient: (options: CallOptions) => Promise<Client>,
  stream: BackupStream,
  options: BackupOptions,
): Promise<BackupSummary> {
  checkCallOptions(options, optionNames)
  const { signal, timeout } = options
  const secret = 'key' in options ? secretOf(options.key) : undefined
  const target = writableOf(stream)
  let summary: BackupSummary | undefined
  async function* bytes(): AsyncGenerator<Uint8Array> {
    const zk = await openClient({ signal, timeout })
    try {
      summary = yield* takeBackup(zk, secret, signal)
    } finally {
      await zk.close()
    }
  }
  try {
    await pipeline(bytes(), target, { signal })
    return summary!
  } catch (cause) {
    if (signal?.aborted) throw new ZooKeeperError('ABORTED', 'the backup was aborted', { cause: signal.reason })
    if (cause instanceof ZooKeeperError) throw withCallers(cause)
    throw new ZooKeeperError('STORAGE_FAILED', `the backup cannot be written: ${String(cause)}`, { cause })
  }
}

function writableOf(stream: BackupStream): Writable {
  const given = stream as Writable | undefined
  if (typeof given?.write === 'function' && typeof given.on === 'function' && given.writable !== false) return given
  if (stream instanceof WritableStream && !stream.locked) return Writable.fromWeb(stream)
  throw badArguments('a backup needs a stream that is open for writing, such as createWriteStream(file)')
}
