/** `vivarium backup`, `verify` and `restore`. */
import { command } from '../../command.ts'
import { AFTER_DAMAGE, backupFlags, KEY_SOURCES, keyFlag, restoreFlags } from '../../migration/import-flags.ts'
import { jsonFlag } from '../../server-flags.ts'

const operands = [{ name: 'FILE', kind: 'file' }] as const
const exitCodes = { 65: 'the file is truncated, damaged or not a backup', 77: 'the key is wrong or missing' }

export const backup = command({
  name: 'backup',
  summary: 'saves a consistent copy of a running peer',
  details: `The client needs every permission on /, and must be allowed to read every znode.
An earlier backup is replaced only by a complete one; - is standard output. With a key it is encrypted.
${KEY_SOURCES}`,
  operands,
  flags: backupFlags,
  outsideShell: true,
  examples: [
    'vivarium backup shop.backup --key-file backup.key',
    'vivarium backup - --server app1:2181 | gzip > shop.gz',
    'vivarium backup shop.backup --store s3://backups/shop --secret-file /etc/shop/secret',
    'vivarium backup old.backup --store kubernetes://shop --before 30m',
  ],
  hints: {
    NO_AUTH:
      "--sasl-file or --auth-file gives a super user's identity: VIVARIUM_SASL of start(), or superDigest. " +
      '--store URL needs only the secret of the peers',
    STORE_DAMAGED: AFTER_DAMAGE,
  },
  run: async call => (await import('../../migration/backup.ts')).backup(call),
})

export const verify = command({
  name: 'verify',
  summary: 'checks every byte and every znode of a backup',
  details: `FILE may be - for standard input.\n${KEY_SOURCES}`,
  operands,
  flags: { ...keyFlag, ...jsonFlag },
  examples: ['vivarium verify shop.backup --key-file backup.key'],
  exitCodes,
  hints: { BACKUP_KEY_WRONG: KEY_SOURCES },
  run: async call => (await import('../../migration/backup.ts')).verify(call),
})

export const restore = command({
  name: 'restore',
  summary: 'bootstraps a new ensemble from a backup',
  details: `It makes the data directory of one member, which may be waiting to join.
Move the data of the others aside, and start them empty.
Sessions, ephemeral znodes and the member list are left out. FILE may be - for standard input.
${KEY_SOURCES}`,
  seeAlso: 'A running ensemble takes a backup by: vivarium import FILE --server LIST',
  operands,
  flags: restoreFlags,
  examples: ['vivarium restore shop.backup --key-file backup.key --data-dir ./data/1 --ensemble shop-2'],
  exitCodes,
  hints: { BACKUP_KEY_WRONG: KEY_SOURCES },
  run: async call => (await import('../../migration/restore.ts')).restore(call),
})
