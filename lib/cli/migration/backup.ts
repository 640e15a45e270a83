/** The implementation of `vivarium backup` and `verify`. The key comes from a flag or the environment. */
import { createReadStream, existsSync, statSync } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import type { BackupSummary } from '../../host/backup/backup-check.ts'
import { beginsAsBackup, secretOf } from '../../host/backup/backup-header.ts'
import { readBackup } from '../../host/backup/read-backup.ts'
import { takeBackup } from '../../host/backup/take-backup.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { formatId } from '../../model/ids.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { Variables } from '../../start/variables.ts'
import { type Call, refuse } from '../command.ts'
import { isTerminal, readInput, unreadable } from '../input.ts'
import type { Output } from '../output.ts'
import { refuseOtherFile } from '../output-file.ts'
import { connectionFlags, storeIn } from '../server-flags.ts'
import { saveFile } from './export-output.ts'
import { type backupFlags, type keyFlag, refuseFlags, storedFlags } from './import-flags.ts'

type BackupCall = Call<typeof keyFlag>

export async function backup(call: Call<typeof backupFlags>): Promise<void> {
  const { out, signal } = call
  const file = call.operands[0]!
  if (file === '-' && isTerminal(out.stdout))
    refuse('a backup is binary. Name a file, or redirect the output. Run kubectl exec or docker exec without -t')
  const secret = await secretFor(call)
  if (file !== '-' && !call.flags.force) await refuseOtherFile(file, 'a backup', beginsAsBackup)
  const wantsStored = Object.keys(storedFlags).some(name => name in call.flags)
  const store = call.flags.store ?? (wantsStored ? storeIn(call.env) : undefined)
  const { 'secret-file': _, ...ofServer } = connectionFlags
  if (store === undefined) refuseFlags(call, storedFlags, 'needs --store or VIVARIUM_STORE')
  else refuseFlags(call, ofServer, 'has no effect with --store')
  const source =
    store === undefined
      ? takeBackup(await call.connect(), secret, signal)
      : (await import('./stored-backup.ts')).storedBackup(call, store, secret)
  let summary!: BackupSummary
  async function* bytes(): AsyncGenerator<Uint8Array> {
    summary = yield* source
  }
  await (file === '-' ? print(bytes(), out) : saveFile(bytes(), file, signal))
  out[file === '-' ? 'diagnostic' : 'result']({ kind: 'saved', ...summary }, `saved: ${describe(summary)}`)
}

export async function verify(call: BackupCall): Promise<void> {
  const summary = await readNamedBackup(call)
  call.out.result({ kind: 'intact', ...summary }, `intact: ${describe(summary)}`)
}

/**
 * @param collected receives every znode
 * @param opened the bytes, if the caller has opened the file
 */
export async function readNamedBackup(
  call: BackupCall,
  collected?: Map<string, Znode>,
  opened?: AsyncIterable<Uint8Array>,
): Promise<BackupSummary> {
  const file = call.operands[0]!
  const secret = await secretFor(call)
  const stream = opened ?? addAbortSignal(call.signal, file === '-' ? call.stdin : createReadStream(file))
  return readBackup(stream, secret, collected).catch(error => {
    throw error instanceof Error && 'syscall' in error ? unreadable(file, error) : error
  })
}

export function describe({ ensemble, zxid, takenAt, znodes, bytes, encrypted }: BackupSummary): string {
  const origin = `the ensemble ${JSON.stringify(ensemble)} at ${formatId(zxid)}, ${new Date(takenAt).toISOString()}`
  return `${origin}; znodes: ${znodes}, bytes: ${bytes}, ${encrypted ? 'encrypted' : 'not encrypted'}`
}

/** An empty variable is refused like any short key: a missing secret must not yield an unencrypted backup. */
async function secretFor(call: BackupCall): Promise<Uint8Array | undefined> {
  const { VIVARIUM_BACKUP_KEY: key, VIVARIUM_BACKUP_KEY_FILE: keyFile } = call.env
  const variables = new Variables({ VIVARIUM_BACKUP_KEY: key, VIVARIUM_BACKUP_KEY_FILE: keyFile })
  if (!('key-file' in call.flags)) for (const warning of variables.warnings) call.out.warn(warning)
  const file = call.flags['key-file'] ?? variables.text('VIVARIUM_BACKUP_KEY_FILE') ?? keyFile
  if (file === undefined) return key === undefined ? undefined : secretOf(key)
  if (!('key-file' in call.flags) && key !== undefined)
    refuse('VIVARIUM_BACKUP_KEY and VIVARIUM_BACKUP_KEY_FILE are both set. Unset one')
  if (fileIdOf(file) === fileIdOf(call.operands[0]!)) refuse(`${file} cannot be both the key and the backup`)
  return secretOf(await readInput(call, file))
}

function fileIdOf(file: string): string {
  const stats = existsSync(file) ? statSync(file, { bigint: true }) : undefined
  return stats?.isFile() ? `${stats.dev}:${stats.ino}` : file
}

/** A closed pipe is a failure here, unlike for commands that print text. */
async function print(bytes: AsyncIterable<Uint8Array>, out: Output): Promise<void> {
  for await (const piece of bytes) {
    out.bytes(piece)
    await out.drained().catch((cause: Error) => {
      throw new ZooKeeperError('STORAGE_FAILED', cause.message, { cause })
    })
  }
}
