/**
 * The directories of three Apache ZooKeeper servers after a change of leader, a load, and `kill -9`.
 * Server 1 writes plain snapshots, server 2 gzip and its logs elsewhere, server 3 Snappy.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../benchmarks/ensembles/ensemble.ts'
import { snapshotZxid } from '../../../lib/cli/migration/zookeeper/data-files.ts'
import { readSnapshot } from '../../../lib/cli/migration/zookeeper/snapshot-reader.ts'
import { isAfter } from '../../../lib/model/zxid.ts'
import { ApacheEnsemble } from '../../support/zookeeper/apache-ensemble.ts'
import { connectAsOwner, exits, OWNER, type Tree, treeOf } from './trees.ts'
import { churn, furnish } from './workload.ts'

const END_MARK = 'the last txn'
/** No container is reaped during a test. */
const NO_REAPING = ['-Dznode.container.checkIntervalMs=3600000']

export function startApache(logDir: string): Promise<ApacheEnsemble> {
  const own = [[], ['snapshot.compression.method=gz', `dataLogDir=${logDir}`], ['snapshot.compression.method=snappy']]
  // With a short commit log, a restarted server might get a snapshot. Its logs would then have a gap.
  const common = ['snapCount=300', 'preAllocSize=64', 'commitLogCount=100000']
  return ApacheEnsemble.start({ lines: id => [...common, ...own[id - 1]!], jvmFlags: NO_REAPING })
}

/**
 * Resolves with the last tree, when all servers are dead.
 * @param liveCopy becomes a data directory by `import --from`, while the servers still run
 */
export async function loadAndKill(apache: ApacheEnsemble, logDir: string, liveCopy: string): Promise<Tree> {
  const servers = apache.connectString
  const first = await connectAsOwner(servers)
  await furnish(first).finally(() => first.close())
  let seed = 1
  const load = () => Promise.all([200, 400, 600].map(writes => churn(servers, seed++, writes)))
  // Before the load: ZooKeeper 3.8 may itself get ACLs wrong when it starts from a fuzzy snapshot.
  await apache.restart(await apache.leader())
  await apache.leader()
  await load()
  do await load()
  while ((await fuzzySnapshots(apache.server(1).dataDir)).length < 3)
  const last = await connectAsOwner(servers)
  try {
    await last.create('/app/limited/ephemeral', Buffer.from('gone'), { ephemeral: true })
    // The usage of the quota in the snapshots is now out of date.
    await last.set('/app/limited/a', Buffer.from('abcde'))
    const tree = await treeOf(last)
    await exits(0, ['import', '--from', servers, '--from-auth', OWNER, '--data-dir', liveCopy, '--yes'])
    // A follower may apply a txn before its own log has it. The sentinel write changes no persistent znode.
    await last.set('/app/limited/ephemeral', Buffer.from(END_MARK))
    await logged([apache.server(1).dataDir, logDir, apache.server(3).dataDir])
    await apache.kill(1, 2, 3)
    return tree
  } finally {
    await last.close()
  }
}

async function logged(logDirs: readonly string[]): Promise<void> {
  const hasMark = (logDir: string) => filesOf(logDir, 'log').some(file => readFileSync(file).includes(END_MARK))
  await eventually(async () => logDirs.every(hasMark) || undefined)
}

/** Oldest first. */
export function filesOf(dataDir: string, kind: 'snapshot' | 'log'): string[] {
  const numberOf = (name: string) => Number.parseInt(name.split('.')[1]!, 16)
  return readdirSync(join(dataDir, 'version-2'))
    .filter(name => name.startsWith(kind))
    .sort((a, b) => numberOf(a) - numberOf(b))
    .map(name => join(dataDir, 'version-2', name))
}

/** The finished snapshots that have a znode newer than their name. */
export async function fuzzySnapshots(dataDir: string): Promise<string[]> {
  const fuzzy: string[] = []
  for (const file of filesOf(dataDir, 'snapshot').slice(0, -1)) {
    const snapshot = await readSnapshot(file).catch(() => undefined)
    const began = snapshotZxid(file)!
    if ([...(snapshot?.znodes.values() ?? [])].some(({ mzxid }) => isAfter(mzxid, began))) fuzzy.push(file)
  }
  return fuzzy
}
