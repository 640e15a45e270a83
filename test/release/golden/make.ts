/**
 * Makes the golden data directory of this release: node test/release/golden/make.ts 0.1
 *
 * Run it once for each released format: golden.test.ts opens every such directory in all later releases.
 * The directory is that of the third of three real peers. This peer:
 * - loses its disk and rejoins after the others have purged their logs, so its tree is a snapshot (generation 2);
 * - writes its own checkpoints, starts twice, sees a change of leader, and keeps the history of three subtrees;
 * - stops abruptly, with live ephemerals and log entries after its checkpoint;
 * - has containers, TTL znodes and quotas in the snapshot, in the later checkpoint and in the log;
 * - ends with a dynamic configuration, and two backups are taken of it.
 *
 * Sessions are local until they own a znode. LevelDB's LOG (times, paths) and its lock are left out.
 */
import { createWriteStream } from 'node:fs'
import { cp, mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { type Client, op, Peer, type PeerOptions, Permission, type Transport, text } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { KEY } from '../../support/peers/backups.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { GOLDEN_ENSEMBLE, GOLDEN_PEER, HISTORY_KEPT, pastOf, servedBy, storedIn } from './contents.ts'

let members: NonNullable<PeerOptions['members']> = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
let reconfigEnabled = false
const network = memoryNetwork()
const transports = new Map<number, Transport>()
const peers = new Map<number, Peer>()

const version = process.argv[2] ?? ''
if (!/^\d+\.\d+(-[a-z]+)?$/.test(version))
  throw new Error('which version? For instance 0.1, or 0.1-packs for a format that changed within one')
const target = join(import.meta.dirname, version)
// Fails if the directory exists: a released format is never overwritten.
await mkdir(target)
const parent = temporaryFolder()

async function open(id: number): Promise<void> {
  const transport = memory({ network, name: String(id) })
  transports.set(id, transport)
  const dataDir = join(parent, String(id))
  // The others keep little, because their history comes with the snapshot.
  const bytes = id === GOLDEN_PEER ? HISTORY_KEPT.bytes : 8 * 1024
  const historyKept = { bytes, paths: ['/config', '/deep', '/halls'] }
  const kept = { logBytesKept: id === GOLDEN_PEER ? 2 ** 20 : 1, historyKept }
  const storage = new LevelStorage({ dataDir, ensemble: GOLDEN_ENSEMBLE, peer: id as PeerId, ...kept })
  const checkpointLogBytes = id === GOLDEN_PEER ? 8 * 1024 : 16 * 1024
  const options = { members, transport, storage, checkpointLogBytes, tickMs: 500, ensemble: GOLDEN_ENSEMBLE }
  const sessions = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }
  peers.set(id, await Peer.open({ id, ...options, ...sessions, enforceQuota: true, reconfigEnabled }))
}

/** Stops the peer abruptly, so that its sessions stay open. With a new lock, its next start does not end them. */
async function cut(id: number): Promise<void> {
  await transports.get(id)!.close()
  await peers.get(id)!.close()
  peers.delete(id)
  await rm(join(parent, String(id), 'lock', 'held'))
}

async function together(): Promise<void> {
  await Promise.all([...peers.values()].map(peer => peer.serving({ timeout: 20_000 })))
  const [first, ...others] = [...peers.values()].map(({ view }) => view)
  await until('all peers have the same zxid', () => others.every(view => view.zxid === first!.zxid), 20_000)
  if (others.some(view => view.digest !== first!.digest)) throw new Error('the peers differ')
}

function client(id: number): Promise<Client<string>> {
  return peers.get(id)!.client({ codec: text, sessionTimeoutMs: 10_000, author: 'alice' })
}

/** The subtree must exist. */
async function limit(zk: Client<string>, path: string, limits: string): Promise<void> {
  const quota = `/zookeeper/quota${path}`
  await zk.create(`${quota}/zookeeper_limits`, limits, { parents: true })
  await zk.create(`${quota}/zookeeper_stats`)
}

async function beforeTheSnapshot(zk: Client<string>): Promise<void> {
  await zk.create('/config')
  await zk.create('/config/empty', '')
  await zk.create('/config/naïve ☃', 'ключ 𝄞')
  await zk.create('/config/read-only', 'r', { acl: [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }] })
  await zk.create('/deep/er/and/deeper/still', 'x', { parents: true })
  for (let n = 0; n < 40; n++) await zk.create(`/config/n${n}`, `value ${n}`)
  for (let n = 0; n < 600; n++) await zk.set('/config/n0', `${n % 10}`.repeat(4000))
  await zk.set('/config/n0', 'small again')
  await limit(zk, '/deep', 'count=-1,bytes=-1')
  await zk.create('/rooms', undefined, { container: true })
  await zk.create('/rooms/red', 'lasts', { ttl: 86_400_000 })
}

async function behindTheSnapshot(zk: Client<string>, other: Client<string>): Promise<void> {
  await zk.create('/queue')
  for (let n = 0; n < 5; n++) await zk.create('/queue/job-', `job ${n}`, { sequential: true })
  await zk.create('/alive')
  await zk.create('/alive/zk', 'here', { ephemeral: true })
  await other.create('/alive/other-', 'here too', { ephemeral: true, sequential: true })
  await zk.multi([
    op.create('/config/by-multi', 'm'),
    op.set('/config/n1', 'set by a multi'),
    op.delete('/config/n2'),
    op.check('/config/n3', { version: 0 }),
  ])
  await zk.multi([op.set('/config/n1', 'never'), op.check('/config/n3', { version: 7 })]).catch(() => {})
  await zk.set('/config/n4', 'never', { version: 9 }).catch(() => {})
  await zk.setAcl('/config/n5', [
    { perms: Permission.ALL, scheme: 'digest', id: 'user:G2RdrM8e0u0f1vNCj/TI99ebRMw=' },
    { perms: Permission.READ, scheme: 'ip', id: '10.0.0.1' },
  ])
  await zk.setAcl('/zookeeper/quota/deep', [{ perms: Permission.ALL, scheme: 'ip', id: '127.0.0.1' }])
  await zk.create('/deep/water', 'counts for the quota')
  await limit(zk, '/queue', 'count=-1,bytes=-1=;countHardLimit=7,byteHardLimit=1000')
  await zk.create('/queue/job-', 'the last', { sequential: true })
  await zk.create('/queue/job-', 'one too many', { sequential: true }).catch(() => {})
  await zk.create('/rooms/blue-', 'numbered', { ttl: 60_000, sequential: true })
  await zk.create('/halls', undefined, { container: true })
  await zk.create('/halls/one')
  for (let n = 10; n < 20; n++) await zk.delete(`/config/n${n}`)
  for (let n = 0; n < 120; n++) await zk.set(`/config/n${20 + (n % 10)}`, `round ${n}`)
}

try {
  // A first start needs every voter.
  await Promise.all([open(1), open(2), open(GOLDEN_PEER)])
  await together()
  await cut(GOLDEN_PEER)
  await rm(join(parent, String(GOLDEN_PEER)), { recursive: true })
  await together()
  const first = await client(1)
  await beforeTheSnapshot(first)
  await first.close()

  await open(GOLDEN_PEER)
  await together()
  const [zk, other] = [await client(1), await client(2)]
  await behindTheSnapshot(zk, other)
  await cut(GOLDEN_PEER)
  await zk.set('/config/n6', 'while it was away')
  await open(GOLDEN_PEER)
  await together()

  // A new epoch: the leader stops and restarts.
  const leader = peers.get(1)!.status.role === 'leading' ? 1 : 2
  const [stays, goes] = leader === 1 ? [other, zk] : [zk, other]
  await cut(leader)
  await goes.close().catch(() => {})
  await together()
  await stays.create('/epoch', 'two')
  await open(leader)
  await together()
  for (let n = 0; n < 100; n++) await stays.set(`/config/n${20 + (n % 10)}`, `after ${n}`)
  await stays.create('/rooms/green', 'late', { ttl: 86_400_000 })
  await stays.delete('/halls/one')
  await stays.set('/deep/water', 'counts for the quota still')
  const brief = await client(leader)
  await brief.create('/alive/brief', 'gone soon', { ephemeral: true })
  await brief.close()
  await together()

  // With more weight than the others, it is a quorum by itself and can be opened alone later.
  for (const id of [1, 2, GOLDEN_PEER]) await cut(id)
  members = { ...members, [GOLDEN_PEER]: { address: 'memory://3', weight: 3, service: 'orders' } }
  reconfigEnabled = true
  await Promise.all([open(1), open(2), open(GOLDEN_PEER)])
  await together()

  // One list is in the checkpoint that a backup takes. Two more, those of a change of voters, are in the log.
  const golden = peers.get(GOLDEN_PEER)!
  await golden.reconfigure({})
  await golden.backup(createWriteStream(join(target, 'plain.backup')))
  await golden.backup(createWriteStream(join(target, 'encrypted.backup')), { key: KEY })
  await golden.reconfigure({
    join: { 1: { address: 'memory://1', role: 'observer', zone: 'east', service: 'billing' } },
  })
  await together()

  const served = servedBy(peers.get(leader)!)
  const past = await pastOf(peers.get(GOLDEN_PEER)!)
  await cut(GOLDEN_PEER)
  const source = join(parent, String(GOLDEN_PEER))
  for (const name of ['log', 'tree', 'lock', 'history']) {
    for (const own of ['LOG', 'LOG.old', 'LOCK']) await rm(join(source, name, own), { force: true })
  }
  await cp(source, join(target, 'directory'), { recursive: true })
  const stored = await storedIn(source)
  await writeFile(join(target, 'contents.json.gz'), gzipSync(`${JSON.stringify({ stored, served, past }, null, 1)}\n`))
  console.log(await readdir(join(target, 'directory'), { recursive: true }))
} finally {
  await Promise.all([...peers.values()].map(peer => peer.close()))
}
