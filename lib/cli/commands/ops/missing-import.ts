/**
 * Keeps `vivarium serve` from answering with an empty tree beside ZooKeeper's files.
 *
 * The files alone are no fault. They stay after an import, also on the members that take the data from the leader.
 * - A peer without a directory is refused before it makes one, unless another member runs.
 * - A member that does open begins no empty ensemble. It waits for imported data.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { PeerOptions } from '../../../host/options/peer-options.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { systemClock } from '../../../platform/clock.ts'
import type { Transport } from '../../../platform/transport/transport.ts'
import { pause, within } from '../../../platform/waits.ts'
import { hasDataFiles } from '../../migration/zookeeper/data-files.ts'
import { MEMORY, type ZooCfg } from '../../zoo-cfg/zoo-cfg.ts'

/** Members that start together find the one with the import within this time. */
const OTHERS_MS = 10_000
const REDIAL_MS = 200

/**
 * Returns further options of the peer.
 * @throws BAD_OPTIONS with the command that imports the files
 */
export async function requireImport(
  cfg: ZooCfg,
  transport: Transport | undefined,
  { say, signal }: { readonly say: (line: string) => void; readonly signal: AbortSignal },
): Promise<Partial<PeerOptions>> {
  const folders = await foldersOfZooKeeper(cfg)
  if (folders.length === 0) return {}
  const { id, options, dataDir } = cfg
  const files = `ZooKeeper's data in ${folders.join(' and ')}`
  const isNew = !existsSync(join(dataDir, 'vivarium', 'identity'))
  if (id === undefined && options.bootstrap !== 'single') return isNew ? { recover: 'backup' } : {}
  if (isNew) {
    const others = Object.entries(options.members ?? {}).flatMap(([each, entry]) =>
      Number(each) === id ? [] : typeof entry === 'string' ? entry : entry.address,
    )
    if (others.length > 0) say(`${files} are not imported here. Waiting for the member that has imported them`)
    if (others.length === 0 || (!(await someListens(transport!, others, signal)) && !signal.aborted)) {
      const where =
        others.length === 0
          ? 'To import them, run'
          : 'No other member runs. Start the one with the import, or run on one only'
      throw new ZooKeeperError(
        'BAD_OPTIONS',
        `this peer would serve an empty tree, because ${files} are not imported. ` +
          `To begin empty, move version-2 away, or name another dataDir. ${where}: ${importCommand(cfg, folders)}`,
      )
    }
  }
  return options.members === undefined ? {} : { awaitsImport: true }
}

/** The folders of the file that hold snapshots or logs of ZooKeeper. */
async function foldersOfZooKeeper({ dataDir, dataLogDir }: ZooCfg): Promise<string[]> {
  const folders: string[] = []
  for (const folder of new Set(dataDir === MEMORY ? [] : [dataDir, dataLogDir ?? dataDir]))
    if (await hasDataFiles(folder)) folders.push(folder)
  return folders
}

function someListens(transport: Transport, addresses: readonly string[], signal: AbortSignal): Promise<boolean> {
  const clock = systemClock()
  const found = new AbortController()
  const dialUntil = async (address: string, limit: AbortSignal): Promise<void> => {
    for (; !limit.aborted; await pause(clock, REDIAL_MS, limit)) {
      // The refusal reports that no dial has succeeded.
      const connection = await transport.dial(address, { signal: limit }).catch(() => undefined)
      connection?.destroy()
      if (connection !== undefined) found.abort()
    }
  }
  return within(clock, OTHERS_MS, AbortSignal.any([signal, found.signal]), async limit => {
    await Promise.all(addresses.map(address => dialUntil(address, limit)))
    return found.signal.aborted
  })
}

function importCommand({ id = 1, dataDir, dataLogDir }: ZooCfg, folders: readonly string[]): string {
  const source = folders.includes(dataDir) ? quoted(dataDir) : 'ZOOKEEPER_DATA_DIR'
  const logs = dataLogDir !== dataDir && folders.includes(dataLogDir!) ? ` --log-dir ${quoted(dataLogDir!)}` : ''
  return `vivarium import ${source}${logs} --data-dir ${quoted(dataDir)} --id ${id} --yes`
}

function quoted(path: string): string {
  return /^[\w./:\\-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`
}
