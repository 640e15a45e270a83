/** `vivarium import`. */
import { validatePath } from '../../../model/tree/path.ts'
import { command, refuse } from '../../command.ts'
import {
  directoryFlags,
  ensembleFlags,
  type ImportCall,
  importFlags,
  KEY_SOURCES,
  refuseFlags,
} from '../../migration/import-flags.ts'
import { connectionFlags } from '../../server-flags.ts'

export const importTree = command({
  name: 'import',
  writes: true,
  summary: "copies znodes from an export, a backup, ZooKeeper's files or a running ensemble",
  details:
    "SOURCE is an export or a backup, - for standard input, ZooKeeper's dataDir, or one snapshot.\n" +
    'The target is the running ensemble at --server, or a new --data-dir, which also keeps versions and zxids.\n' +
    'Without --yes nothing is written. With it, every znode is read back and compared.',
  operands: [{ name: 'SOURCE', kind: 'file', optional: true }],
  flags: importFlags,
  examples: [
    'vivarium import app.jsonl',
    'vivarium import app.jsonl --to /staging/app --yes',
    'vivarium import shop.backup --key-file backup.key --server app1:2181 --overwrite --yes',
    'vivarium import /var/lib/zookeeper --data-dir ./data/1 --id 1 --yes',
    'vivarium import --from zk1:2181,zk2:2181 --path /app --server app1:2181 --yes',
  ],
  exitCodes: {
    1: 'verification found a difference',
    3: 'znodes differ in the target, without --overwrite or --missing',
  },
  hints: {
    NO_AUTH: '--auth gives an identity for the target, and --from-auth for the source',
    BACKUP_KEY_WRONG: KEY_SOURCES,
  },
  async run(call) {
    checkFlags(call)
    const { withSource } = await import('../../migration/import-source.ts')
    const { intoDirectory, intoEnsemble } = await import('../../migration/import-targets.ts')
    const dataDir = call.flags['data-dir']
    return withSource(call, source =>
      dataDir === undefined ? intoEnsemble(call, source) : intoDirectory(call, source, dataDir),
    )
  },
})

function checkFlags(call: ImportCall): void {
  const { flags, operands } = call
  if ('from' in flags === operands.length > 0) refuse('name one source: SOURCE, or a running ensemble with --from')
  if (flags.yes && flags['dry-run']) refuse('--yes and --dry-run exclude each other')
  if (flags.missing && (flags.overwrite || flags.prune)) refuse('--missing excludes --overwrite and --prune')
  if (flags['data-dir'] === '') refuse('--data-dir is empty')
  const { timeout: _, ...ofServer } = connectionFlags
  if ('data-dir' in flags)
    refuseFlags(call, { ...ensembleFlags, ...ofServer }, 'is for a running target, not for --data-dir')
  else refuseFlags(call, directoryFlags, 'needs --data-dir')
  for (const name of ['path', 'to'] as const) {
    const invalid = validatePath(flags[name] ?? '/')
    if (invalid !== undefined) refuse(`--${name} ${JSON.stringify(flags[name])} is not a znode path: ${invalid}`)
  }
}
