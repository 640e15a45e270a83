/** `vivarium backup --store`. It only reads the store, so the fleet may be running. */
import { SecretFile } from '../../../transports/tcp/secret-file.js'
import { SECRET_BYTES_MIN, SECRETS_MAX } from '../../../transports/tcp/shared-secret.js'
import type { BackupSummary } from '../../host/backup/backup-check.js'
import { copyBackup } from '../../host/backup/read-backup.js'
import { storeKeysOf } from '../../platform/auth/store-keys.js'
import { systemClock } from '../../platform/clock.js'
import { EncryptedStore } from '../../store/encrypted-store.js'
import { openStore } from '../../store/open-store.js'
import { StoredBackups } from '../../store/stored-backups.js'
import { type Call, refuse } from '../command.js'
import { FlagsAndVariables } from '../server-flags.js'
import type { backupFlags } from './import-flags.js'

/** Yields the bytes of an ordinary backup file, which `secret` encrypts. */
export async function* storedBackup(
  { flags, env, signal }: Call<typeof backupFlags>,
  url: string,
  secret: Uint8Array | undefined,
): AsyncGenerator<Uint8Array, BackupSummary> {
  const [keys, clock] = [keysIn(new FlagsAndVariables(flags, env)), systemClock()]
  const store = await openStore(url)
  try {
    const backups = new StoredBackups(new EncryptedStore(store, { secrets: () => keys, clock }), clock)
    return yield* copyBackup(backups.download(flags.former ? 'former' : 'latest', signal), secret)
  } finally {
    await store.close?.()
  }
}

function keysIn(variables: FlagsAndVariables): Uint8Array[] {
  const file = variables.text('VIVARIUM_SECRET_FILE')
  if (file !== undefined) return new SecretFile(file).secrets.map(secret => secret.storeKey())
  const lines = variables.secrets('VIVARIUM_SECRET').map(line => line.trim())
  if (lines.length === 0) refuse('--store needs the secret of the peers: --secret-file, or VIVARIUM_SECRET')
  if (lines.length > SECRETS_MAX || lines.some(line => Buffer.byteLength(line) < SECRET_BYTES_MIN))
    refuse(`VIVARIUM_SECRET must have one or two lines of at least ${SECRET_BYTES_MIN} bytes`)
  return storeKeysOf(lines)
}
