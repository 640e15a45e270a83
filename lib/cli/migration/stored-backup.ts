/** `vivarium backup --store`. It only reads the store, so the fleet may be running. */
import { SecretFile } from '../../../transports/tcp/secret-file.ts'
import { SECRET_BYTES_MIN, SECRETS_MAX } from '../../../transports/tcp/shared-secret.ts'
import { mergeLayers } from '../../fleet/store/uploads/backup-layers.ts'
import type { BackupSummary } from '../../host/backup/backup-check.ts'
import { copyBackup } from '../../host/backup/read-backup.ts'
import { storeKeysOf } from '../../platform/auth/store-keys.ts'
import { systemClock } from '../../platform/clock.ts'
import type { BackupChoice } from '../../store/backup-reader.ts'
import { EncryptedStore } from '../../store/encrypted-store.ts'
import { openStore } from '../../store/open-store.ts'
import type { Store } from '../../store/store.ts'
import { StoredBackups } from '../../store/stored-backups.ts'
import { type Call, refuse } from '../command.ts'
import { durationMs } from '../duration.ts'
import { FlagsAndVariables } from '../server-flags.ts'
import type { backupFlags } from './import-flags.ts'
import { salvageLayers } from './store-salvage.ts'

/** Yields the bytes of an ordinary backup file, which `secret` encrypts. */
export async function* storedBackup(
  call: Call<typeof backupFlags>,
  url: string,
  secret: Uint8Array | undefined,
): AsyncGenerator<Uint8Array, BackupSummary> {
  const which = choiceOf(call)
  const { store, objects, backups } = await openBackups(call, url)
  try {
    const { salvage } = call.flags
    const layers = await (salvage === undefined
      ? backups.fetch(which, call.signal)
      : salvageLayers(call, objects, salvage))
    return yield* copyBackup(mergeLayers(layers), secret)
  } finally {
    await store.close?.()
  }
}

/** The caller closes `store`. */
export async function openBackups(
  { flags, env }: Call<Pick<typeof backupFlags, 'secret-file'>>,
  url: string,
): Promise<{ readonly store: Store; readonly objects: EncryptedStore; readonly backups: StoredBackups }> {
  const [keys, clock] = [keysIn(new FlagsAndVariables(flags, env)), systemClock()]
  const store = await openStore(url)
  const objects = new EncryptedStore(store, { secrets: () => keys, clock })
  return { store, objects, backups: new StoredBackups(objects, clock) }
}

function choiceOf({ flags: { former, before, salvage } }: Call<typeof backupFlags>): BackupChoice {
  if (salvage !== undefined && (former || before !== undefined)) refuse('--salvage excludes --former and --before')
  if (before === undefined) return former ? 'former' : 'latest'
  if (former) refuse('--former and --before exclude each other')
  const ageMs = durationMs(before)
  if (ageMs !== undefined) return { before: systemClock().wall() - ageMs }
  // Date.parse guesses at other forms, and takes a time without a zone as local.
  const time = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(before) ? Date.parse(before) : Number.NaN
  if (Number.isNaN(time) || !isCalendarDay(before.slice(0, 10)))
    refuse(`--before must be a time like 2026-03-01T14:30Z or an age like 30m, not "${before}"`)
  return { before: time }
}

/** Date.parse takes 30 February for a day in March. */
function isCalendarDay(day: string): boolean {
  return new Date(day).toISOString().startsWith(day)
}

function keysIn(variables: FlagsAndVariables): Uint8Array[] {
  const file = variables.text('VIVARIUM_SECRET_FILE')
  if (file !== undefined) return new SecretFile(file).secrets.map(secret => secret.storeKey())
  const lines = variables.secrets('VIVARIUM_SECRET').map(line => line.trim())
  if (lines.length === 0) refuse('the store needs the secret of the peers: --secret-file, or VIVARIUM_SECRET')
  if (lines.length > SECRETS_MAX || lines.some(line => Buffer.byteLength(line) < SECRET_BYTES_MIN))
    refuse(`VIVARIUM_SECRET must have one or two lines of at least ${SECRET_BYTES_MIN} bytes`)
  return storeKeysOf(lines)
}
