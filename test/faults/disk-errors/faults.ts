/**
 * The injected errors. strace fails the N-th call of a kind on a file of the data directory. It counts per thread.
 * With one thread in libuv's pool, N counts the calls of the peer, and separately those of LevelDB's own thread.
 */
import { join } from 'node:path'
import { BACKUP } from '../../../lib/storage/level/leveldb/write-ahead-backup.ts'

export interface Fault {
  readonly name: string
  readonly call: (typeof calls)[number][0]
  readonly error: (typeof calls)[number][1]
  /** Calls after the failing one fail too. */
  readonly persistent: boolean
}

const calls = [
  ['fdatasync', 'EIO'],
  ['write', 'ENOSPC'],
  ['pwrite64', 'ENOSPC'],
  // Covers directories too.
  ['fsync', 'EIO'],
  ['openat', 'EIO'],
  ['rename', 'EIO'],
  ['unlink', 'EIO'],
  ['read', 'EIO'],
  ['pread64', 'EIO'],
  // Reads the names in a directory.
  ['getdents64', 'EIO'],
  ['openat', 'ENOSPC'],
  ['openat', 'EMFILE'],
] as const

export const faults: readonly Fault[] = calls.flatMap(([call, error]) =>
  [false, true].map(persistent => ({
    name: `${error} on ${call}${persistent ? ', from then on' : ''}`,
    call,
    error,
    persistent,
  })),
)

/** More file numbers than a run uses. */
const FILES = 80

/** Every file of a data directory that matters. */
export function filesOf(dataDir: string): string[] {
  const names = ['mark', 'identity', 'identity.new', 'first-start', 'owner']
  const files = [dataDir, ...names.map(name => join(dataDir, name))]
  for (const database of ['log', 'tree']) {
    const backup = join(dataDir, database, BACKUP)
    files.push(backup, `${backup}.partial`)
    files.push(...['', 'CURRENT', 'LOCK', 'LOG'].map(name => join(dataDir, database, name)))
    for (let number = 1; number <= FILES; number++) {
      const digits = String(number).padStart(6, '0')
      for (const name of [`${digits}.log`, `${digits}.ldb`, `${digits}.dbtmp`, `MANIFEST-${digits}`]) {
        files.push(join(dataDir, database, name))
      }
    }
  }
  return files
}

/** The command line that runs `command` and fails its `at`-th call. Without a fault, strace only lists the calls. */
export function straced(
  command: readonly string[],
  { dataDir, output, fault, at }: { dataDir: string; output: string; fault?: Fault | undefined; at?: number },
): string[] {
  const trace = fault?.call ?? [...new Set(calls.map(([call]) => call))].join()
  const inject =
    fault === undefined
      ? []
      : ['-e', `inject=${fault.call}:error=${fault.error}:when=${at}${fault.persistent ? '+' : ''}`]
  const paths = filesOf(dataDir).flatMap(path => ['-P', path])
  return [
    'strace',
    '-f',
    '--seccomp-bpf',
    '-qq',
    '-y',
    '-o',
    output,
    ...paths,
    '-e',
    `trace=${trace}`,
    ...inject,
    ...command,
  ]
}

/** The highest count of each call in one thread, from strace's listing. */
export function callsIn(listing: string): Map<string, number> {
  const perThread = new Map<string, number>()
  for (const line of listing.split('\n')) {
    const [, thread, call] = /^(\d+) +(\w+)\(/.exec(line) ?? []
    if (thread !== undefined) perThread.set(`${thread} ${call}`, (perThread.get(`${thread} ${call}`) ?? 0) + 1)
  }
  const most = new Map<string, number>()
  for (const [key, count] of perThread) {
    const call = key.split(' ')[1]!
    most.set(call, Math.max(most.get(call) ?? 0, count))
  }
  return most
}
