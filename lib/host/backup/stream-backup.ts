/** Implements `peer.backup`: pipes a backup into the application's stream, through a client of its own. */
import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { Client } from '../../client/client.js'
import { badArguments, type CallOptions, checkCallOptions } from '../../client/values/client-options.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { BackupSummary } from './backup-check.js'
import { secretOf } from './backup-key.js'
import { takeBackup } from './take-backup.js'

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
    if (cause instanceof ZooKeeperError) throw cause
    throw new ZooKeeperError('STORAGE_FAILED', `the backup cannot be written: ${String(cause)}`, { cause })
  }
}

function writableOf(stream: BackupStream): Writable {
  const given = stream as Writable | undefined
  if (typeof given?.write === 'function' && typeof given.on === 'function' && given.writable !== false) return given
  if (stream instanceof WritableStream && !stream.locked) return Writable.fromWeb(stream)
  throw badArguments('a backup needs a stream that is open for writing, such as createWriteStream(file)')
}
