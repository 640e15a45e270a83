/**
 * Reads the tree from Apache ZooKeeper's files: the newest intact snapshot, and the txn logs after it.
 * - No file is changed.
 * - The result is the exact state after one txn. The logs must cover every txn that any snapshot reflects.
 * - If ZooKeeper recorded a digest for that state, the result must match it.
 */
import { ZooKeeperError } from '../../../model/errors.ts'
import { parentOf, validatePath } from '../../../model/tree/path.ts'
import { formatZxid, isAfter, later, sameZxid, ZERO, type Zxid } from '../../../model/zxid.ts'
import { EMPTY_ZNODE, noteOn, type TreeCopy } from '../tree-copy.ts'
import { type DataFile, findDataFiles, snapshotZxid } from './data-files.ts'
import { owningSession } from './fuzzy-tree.ts'
import { damageOf, lossAfter, type Replayed, replay } from './replay.ts'
import { readSnapshot, type Snapshot, UNLISTED_ACL } from './snapshot-reader.ts'
import { hasDigest } from './tree-digest.ts'

interface DataDirOptions {
  /** ZooKeeper's `dataLogDir`. @default the data directory */
  readonly logDir?: string | undefined
  /** The last txn to keep. @default the last one in the logs */
  readonly until?: Zxid | undefined
  /** Accepts a tree whose digest differs from the recorded one. @default false */
  readonly ignoreDigest?: boolean | undefined
}

/**
 * @example const { znodes, zxid } = await readDataDir('/var/lib/zookeeper')
 * Rejects with BAD_ARGUMENTS, DATA_CORRUPT, DATA_TOO_LARGE, or an error of the file system.
 */
export async function readDataDir(dataDir: string, options: DataDirOptions = {}): Promise<TreeCopy> {
  const { until } = options
  const { snapshots, logs, acceptedEpoch } = await findDataFiles(dataDir, options.logDir)
  const notes: string[] = []
  const base = (await newestIntact(snapshots, until, notes)) ?? emptyBase(dataDir, logs, notes)
  const replayed = replay(base, base.zxid, logs, until)
  const { zxid, txns } = replayed
  if (until !== undefined && !sameZxid(zxid, until)) {
    const why = `the logs have no txn ${formatZxid(until)}. The last one before it is ${formatZxid(zxid)}`
    throw new ZooKeeperError('BAD_ARGUMENTS', why)
  }
  // A zxid with counter 0 marks the start of an epoch and appears in no log.
  const traces = [base.reaches, ...snapshots.map(each => each.zxid)].filter(each => each.counter > 0)
  const known = traces.reduce(later, ZERO)
  if (until === undefined && isAfter(known, zxid))
    throw lossAfter(zxid, `the logs end before ${formatZxid(known)}, which a snapshot has reached`)
  notes.push(`read ${base.file} and ${txns} later txns`, ...replayed.notes)
  const epoch = Math.max(acceptedEpoch, zxid.epoch, logs.at(-1)!.zxid.epoch)
  return { ...copyOf(base, { ...replayed, notes }, options), epoch }
}

/** Reads one snapshot without logs. Rejects with DATA_CORRUPT if it is damaged, or was written during writes. */
export async function readLoneSnapshot(file: string, options: DataDirOptions = {}): Promise<TreeCopy> {
  const snapshot = await readSnapshot(file).catch(error => {
    throw corrupt(damageOf(file, error))
  })
  const zxid = snapshotZxid(file) ?? snapshot.reaches
  if (isAfter(snapshot.reaches, zxid))
    throw corrupt(`${file} has only parts of the txns after ${formatZxid(zxid)}. Name its directory, with the logs`)
  return copyOf(snapshot, { zxid, txns: 0, digest: snapshot.digest, notes: [`read ${file} without logs`] }, options)
}

type Base = Snapshot & DataFile

async function newestIntact(
  snapshots: readonly DataFile[],
  until: Zxid | undefined,
  notes: string[],
): Promise<Base | undefined> {
  const isTooNew = (zxid: Zxid) => until !== undefined && isAfter(zxid, until)
  for (const { file, zxid } of snapshots.toReversed()) {
    if (isTooNew(zxid)) continue
    try {
      const snapshot = await readSnapshot(file)
      if (!isTooNew(snapshot.reaches)) return { ...snapshot, file, zxid }
    } catch (error) {
      notes.push(damageOf(file, error))
    }
  }
  return undefined
}

/** ZooKeeper 3.4 writes no snapshot at its first start. */
function emptyBase(dataDir: string, logs: readonly DataFile[], damage: readonly string[]): Base {
  const first = logs[0]!.zxid
  if (first.epoch > 1 || first.counter !== 1) {
    const why = `${dataDir} has no usable snapshot, and the logs begin only at ${formatZxid(first)}`
    throw corrupt([why, ...damage].join('. '))
  }
  const znodes = new Map(['/', '/zookeeper', '/zookeeper/quota'].map(path => [path, EMPTY_ZNODE]))
  return { file: 'no snapshot', zxid: ZERO, znodes, reaches: ZERO, digest: undefined }
}

function copyOf({ znodes }: Snapshot, replayed: Replayed, options: DataDirOptions): TreeCopy {
  const verdict = checkDigest(znodes, replayed, options)
  const kept: Snapshot['znodes'] = new Map()
  const ephemerals: string[] = []
  for (const path of [...znodes.keys()].sort()) {
    const znode = znodes.get(path)!
    const invalid = validatePath(path)
    if (owningSession(znode) !== undefined) ephemerals.push(path)
    else if (invalid !== undefined) throw corrupt(`the path ${JSON.stringify(path)} is invalid: ${invalid}`)
    else if (path !== '/' && !kept.has(parentOf(path))) throw corrupt(`${path} has no parent after the last txn`)
    else if (znode.acl === UNLISTED_ACL) throw corrupt(`neither the snapshot nor a log has the ACL of ${path}`)
    else kept.set(path, znode)
  }
  const notes = [...replayed.notes, verdict, ...noteOn('ephemeral znodes are left out', ephemerals)]
  return { root: '/', znodes: kept, zxid: replayed.zxid, epoch: replayed.zxid.epoch, notes }
}

function checkDigest(znodes: Snapshot['znodes'], { digest, zxid }: Replayed, { ignoreDigest }: DataDirOptions): string {
  if (digest === undefined) return 'the files have no digest to compare the tree with'
  const recorded = `the digest that ZooKeeper recorded for ${formatZxid(zxid)}`
  if (hasDigest(znodes, digest)) return `the tree has ${recorded}`
  const why = `the tree does not have ${recorded}`
  if (ignoreDigest) return why
  const causes = "A log may be missing, or the server's JVM had a rare charset"
  throw corrupt(`${why}. ${causes}. Use the directory of another server, or accept it with --ignore-digest`)
}

function corrupt(why: string): ZooKeeperError {
  return new ZooKeeperError('DATA_CORRUPT', why)
}
