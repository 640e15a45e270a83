/** Reads the whole source of `vivarium import` before anything is written. */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { addAbortSignal } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { beginsAsBackup, HEADER_BYTES } from '../../host/backup/backup-header.ts'
import { connect } from '../../zookeeper/client/connect.ts'
import { isStoreUrl } from '../../zookeeper/client/connect-string.ts'
import { MAGIC } from '../../zookeeper/jute/snapshot-records.ts'
import { refuse } from '../command.ts'
import { unreadable } from '../input.ts'
import { connectionOf } from '../server-flags.ts'
import { copyFromEnsemble } from './ensemble-reader.ts'
import { withoutExpired, withRecordsAsTtls } from './expired-entries.ts'
import { parseZxid, readExport } from './export-file.ts'
import { digestFlag, FROM, fromFlags, type ImportCall, keyFlag, logFlags, refuseFlags } from './import-flags.ts'
import { copyOfBackup } from './restore.ts'
import { differingPaths, subtreeOf, type TreeCopy, withOpenAcls } from './tree-copy.ts'
import { readDataDir, readLoneSnapshot } from './zookeeper/data-dir.ts'
import { snapshotZxid } from './zookeeper/data-files.ts'

export interface Source {
  readonly copy: TreeCopy
  /** Reads a running ensemble again, and resolves with the paths that have changed since the copy. */
  changes(): Promise<readonly string[]>
}

/** Sorting and comparing a large tree blocks the event loop for seconds. */
const LONG_SESSION = { sessionTimeoutMs: 40_000, onExpiry: 'renew' } as const
const NEEDS_FILES = "needs ZooKeeper's dataDir as SOURCE"
const NEEDS_BACKUP = 'needs a backup as SOURCE'
const LIFETIMES_LOST = 'containers and TTL znodes become persistent: a running ensemble does not show which they are'

export async function withSource<T>(call: ImportCall, use: (source: Source) => Promise<T>): Promise<T> {
  const { from, path, to, 'no-acl': noAcl } = call.flags
  // A new data directory keeps each `mtime`.
  const partOf = (all: TreeCopy) =>
    subtreeOf('data-dir' in call.flags ? all : withoutExpired(withRecordsAsTtls(all), path), path, to)
  if (from === undefined) {
    refuseFlags(call, fromFlags, 'needs --from')
    const name = call.operands[0]!
    const whole = await readFiles(call, name).catch(error => {
      throw error instanceof Error && 'syscall' in error ? unreadable(name, error) : error
    })
    const copy = partOf(whole)
    return use({ copy: noAcl ? withOpenAcls(copy) : copy, changes: async () => [] })
  }
  refuseFlags(call, { ...logFlags, ...digestFlag }, NEEDS_FILES)
  refuseFlags(call, keyFlag, NEEDS_BACKUP)
  const zk = await connect(from, { ...sourceOptions(call), ...LONG_SESSION, signal: call.signal })
  try {
    const read = () => copyFromEnsemble(zk, path ?? '/', { acls: !noAcl, signal: call.signal })
    const first = await read()
    const copy = partOf({ ...first, notes: [...first.notes, LIFETIMES_LOST] })
    return await use({ copy, changes: async () => differingPaths(first.znodes, (await read()).znodes) })
  } finally {
    await zk.close()
  }
}

function sourceOptions({ flags }: ImportCall) {
  const own = Object.entries(flags).filter(([name]) => name in fromFlags || name === 'timeout')
  if (isStoreUrl(flags.from!) !== `${FROM}secret-file` in flags)
    refuse('--from-secret-file and the URL of a store in --from need each other')
  const given = Object.fromEntries(own.map(([name, value]) => [name.replace(FROM, ''), value]))
  return connectionOf({ ...given, server: flags.from! }, {}).options
}

async function readFiles(call: ImportCall, name: string): Promise<TreeCopy> {
  const { 'log-dir': logDir, 'ignore-digest': ignoreDigest } = call.flags
  const kind = name === '-' ? undefined : await stat(name)
  const isOfZooKeeper = kind?.isDirectory() || (kind?.isFile() && (await isSnapshot(name)))
  if (isOfZooKeeper) refuseFlags(call, keyFlag, NEEDS_BACKUP)
  if (kind?.isDirectory()) return readDataDir(name, { logDir, ignoreDigest, until: untilOf(call) })
  refuseFlags(call, logFlags, NEEDS_FILES)
  if (isOfZooKeeper) return readLoneSnapshot(name, { ignoreDigest })
  refuseFlags(call, digestFlag, NEEDS_FILES)
  const stream = addAbortSignal(call.signal, kind === undefined ? call.stdin : createReadStream(name))
  try {
    const { start, whole } = await peeked(stream)
    if (!beginsAsBackup(start)) {
      refuseFlags(call, keyFlag, NEEDS_BACKUP)
      return await readExport(whole, kind === undefined ? 'standard input' : name)
    }
    if ('data-dir' in call.flags)
      refuse('a backup gets a data directory by: vivarium restore FILE --data-dir DIRECTORY --ensemble NAME')
    return await copyOfBackup(call, whole)
  } finally {
    stream.destroy()
  }
}

/** A pipe can be read only once. */
async function peeked(stream: AsyncIterable<Buffer>): Promise<{ start: Buffer; whole: AsyncIterable<Buffer> }> {
  const chunks = stream[Symbol.asyncIterator]()
  let start = Buffer.alloc(0)
  while (start.length < HEADER_BYTES) {
    const { done, value } = await chunks.next()
    if (done) break
    start = Buffer.concat([start, value])
  }
  async function* whole() {
    yield start
    yield* { [Symbol.asyncIterator]: () => chunks }
  }
  return { start, whole: whole() }
}

function untilOf({ flags: { until } }: ImportCall) {
  if (until === undefined) return undefined
  return parseZxid(until) ?? refuse(`--until ${JSON.stringify(until)} is not a zxid, like 0x20000000c`)
}

/** A snapshot from the AdminServer can have any name. */
async function isSnapshot(file: string): Promise<boolean> {
  const start = await buffer(createReadStream(file, { end: 3 }))
  return snapshotZxid(file) !== undefined || (start.length === 4 && start.readInt32BE() === MAGIC)
}
