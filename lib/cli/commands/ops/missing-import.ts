/**
 * The warning of `vivarium serve` for a forgotten import: the peer serves an empty tree beside ZooKeeper's files.
 *
 * The files alone are no fault. They stay after an import, also on the members that take the data from the leader.
 */
import { join } from 'node:path'
import { filter, take } from 'rxjs'
import type { Peer } from '../../../peer.js'
import { hasDataFiles } from '../../migration/zookeeper/data-files.js'
import { MEMORY, type ZooCfg } from '../../zoo-cfg/zoo-cfg.js'

/** The folders of the file that hold snapshots or logs of ZooKeeper. */
export async function foldersOfZooKeeper({ dataDir, dataLogDir }: ZooCfg): Promise<string[]> {
  const folders: string[] = []
  for (const folder of new Set(dataDir === MEMORY ? [] : [dataDir, dataLogDir ?? dataDir]))
    if (await hasDataFiles(folder)) folders.push(folder)
  return folders
}

/** Calls `warn` if the tree has no znodes of applications when the peer first serves. */
export function warnOfMissingImport(
  peer: Peer,
  { dataDir, dataLogDir }: ZooCfg,
  folders: readonly string[],
  warn: (message: string) => void,
): void {
  if (folders.length === 0) return
  const source = folders.includes(dataDir) ? quoted(dataDir) : 'ZOOKEEPER_DATA_DIR'
  const logs = dataLogDir !== dataDir && folders.includes(dataLogDir!) ? ` --log-dir ${quoted(dataLogDir!)}` : ''
  const message =
    `this peer serves an empty tree, and does not read ZooKeeper's data in ${folders.join(' and ')}. ` +
    `To take them over, stop all members, and move ${join(dataDir, 'vivarium')} away on each. ` +
    `Then run on one member only: vivarium import ${source}${logs} --data-dir ${quoted(dataDir)} --id ${peer.id} --yes`
  peer.status$
    .pipe(
      filter(({ serving }) => serving),
      take(1),
    )
    .subscribe(() => {
      if (peer.view.children('/')?.every(name => name === 'zookeeper')) warn(message)
    })
}

function quoted(path: string): string {
  return /^[\w./:\\-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`
}
