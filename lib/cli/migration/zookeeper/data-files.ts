/**
 * Finds Apache ZooKeeper's files in `version-2`: `snapshot.ZXID`, `log.ZXID` and `acceptedEpoch`.
 * A snapshot is named after the last txn before its start, a log after its first txn.
 * ZooKeeper: FileTxnSnapLog.
 */
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import { compareZxid, type Zxid, zxidFromBigint } from '../../../model/zxid.ts'

export interface DataFile {
  readonly file: string
  readonly zxid: Zxid
}

interface DataFiles {
  /** Oldest first, like the logs. */
  readonly snapshots: readonly DataFile[]
  readonly logs: readonly DataFile[]
  /** 0 for a standalone server. */
  readonly acceptedEpoch: number
}

const FOLDER = 'version-2'
const SNAPSHOT_NAME = /^snapshot\.([0-9a-f]{1,16})(?:\.gz|\.snappy)?$/
const LOG_NAME = /^log\.([0-9a-f]{1,16})$/

/** Each directory may also be `version-2` itself. Rejects with BAD_ARGUMENTS if there is no log. */
export async function findDataFiles(dataDir: string, logDir = dataDir): Promise<DataFiles> {
  const inData = await filesIn(dataDir)
  const snapshots = numbered(inData, SNAPSHOT_NAME)
  const logs = numbered(await filesIn(logDir), LOG_NAME)
  if (logs.length === 0) {
    const remedy =
      snapshots.length === 0
        ? "Name the dataDir of ZooKeeper's zoo.cfg"
        : 'Name the dataLogDir of zoo.cfg with --log-dir. To import a snapshot without later writes, name its file'
    throw new ZooKeeperError('BAD_ARGUMENTS', `${logDir} has no log of ZooKeeper. ${remedy}`)
  }
  const epochFile = inData.find(file => path.basename(file) === 'acceptedEpoch')
  return { snapshots, logs, acceptedEpoch: epochFile === undefined ? 0 : await epochIn(epochFile) }
}

/** Whether the directory holds a snapshot or a log. False if it cannot be read. */
export async function hasDataFiles(directory: string): Promise<boolean> {
  const files = await filesIn(directory).catch(() => [])
  return [SNAPSHOT_NAME, LOG_NAME].some(name => numbered(files, name).length > 0)
}

/** The zxid in the name of a snapshot file. Undefined for any other name. */
export function snapshotZxid(file: string): Zxid | undefined {
  return numbered([file], SNAPSHOT_NAME)[0]?.zxid
}

async function filesIn(directory: string): Promise<string[]> {
  const folder = (await readdir(directory)).includes(FOLDER) ? path.join(directory, FOLDER) : directory
  return (await readdir(folder)).map(name => path.join(folder, name))
}

function numbered(files: readonly string[], name: RegExp): DataFile[] {
  const found = files.flatMap(file => {
    const digits = name.exec(path.basename(file))?.[1]
    return digits === undefined ? [] : { file, zxid: zxidFromBigint(BigInt(`0x${digits}`)) }
  })
  return found.sort((a, b) => compareZxid(a.zxid, b.zxid))
}

async function epochIn(file: string): Promise<number> {
  const text = (await readFile(file, 'utf8')).trim()
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new ZooKeeperError('DATA_CORRUPT', `${file} does not hold an epoch. Use the directory of another server`)
}
