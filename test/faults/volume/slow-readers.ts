/**
 * Updates and deletes znodes while a backup stalls on a follower, and a SNAP on the leader (D14).
 * - The reopened tree of each member must equal the one that it had in memory.
 * - Checkpoints go on beside the readers, and `tree/` stays small.
 * The sizes are the defaults, since LevelDB's tables do not shrink with them. main.ts runs this file.
 */
import { createHash, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { applyTxn } from '../../../lib/core/operations/apply-txn.ts'
import { Replica } from '../../../lib/core/replica.ts'
import { Peer } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { folderBytes } from '../../support/peers/folder-bytes.ts'
import { levelStorage } from '../../support/peers/storages.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const ROUNDS = 40
const JOBS = 12
const VALUE_BYTES = 120_000
/** The tree has 1.4 MiB, and each round writes it anew. The cleaner allows 16 MiB of stale data in each range. */
const TREE_MIB_MAX = 64
const WAIT_MS = 120_000

const root = temporaryFolder('vivarium-slow-readers-')
const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
const network = memoryNetwork()
const checkpoints = new Map<number, number>()
let stalled = 0
let stallsSnap = false
let resume = (): void => {}
const resumed = new Promise<void>(resolve => (resume = resolve))
const stall = (): Promise<void> => {
  stalled++
  return resumed
}

function open(id: number): Promise<Peer> {
  const storage = levelStorage(join(root, String(id)), id, { logBytesKept: 0 })
  const [read, checkpoint] = [storage.readSnapshot.bind(storage), storage.checkpoint.bind(storage)]
  storage.checkpoint = changes => checkpoint(changes).finally(() => checkpoints.set(id, (checkpoints.get(id) ?? 0) + 1))
  storage.readSnapshot = async () => {
    const reader = await read()
    async function* chunks() {
      for await (const chunk of reader.chunks) {
        yield chunk
        await stall()
      }
    }
    return stallsSnap ? { ...reader, chunks: { [Symbol.asyncIterator]: chunks } } : reader
  }
  const transport = memory({ network, name: String(id) })
  return Peer.open({ id, members, transport, storage, checkpointLogBytes: 1_000_000, initLimitTicks: 100 })
}

const peers = await Promise.all([1, 2, 3].map(open))
await Promise.all(peers.map(peer => peer.serving()))
const leader = peers.find(({ status }) => status.role === 'leading')!
const [follower, away] = peers.filter(peer => peer !== leader) as [Peer, Peer]
await away.close()
const zk = await leader.client({ sessionTimeoutMs: 40_000 })
let made = 0
const newPath = () => `/${createHash('md5').update(String(made++)).digest('hex')}`
const jobs = Array.from({ length: JOBS }, newPath)
for (const job of jobs) await zk.create(job, randomBytes(VALUE_BYTES))

async function writeRound(round: number): Promise<void> {
  const before = new Map(checkpoints)
  const change = async (job: string, at: number) => {
    if ((at + round) % 6 > 0) return zk.set(job, randomBytes(VALUE_BYTES))
    await zk.delete(job)
    jobs[at] = newPath()
    return zk.create(jobs[at], randomBytes(VALUE_BYTES))
  }
  await Promise.all(jobs.map(change))
  const hasNewOne = ({ status: { id } }: Peer) => checkpoints.get(id) !== before.get(id)
  await until('checkpoints', () => [leader, follower].every(hasNewOne), WAIT_MS)
}

for (let round = 0; round < 3; round++) await writeRound(round)
const backup = follower.backup(new Writable({ write: (_, __, done) => void stall().then(() => done()) }))
// Its await below reports a failure.
backup.catch(() => {})
await until('a stalled backup', () => stalled === 1, WAIT_MS)
stallsSnap = true
const running = [leader, follower, await open(away.status.id)]
await until('a stalled SNAP', () => stalled > 1, WAIT_MS)
const violations: string[] = []
for (let round = 0; round < ROUNDS; round++) await writeRound(round)
const treeMib = Math.round(Math.max(...[1, 2, 3].map(id => folderBytes(join(root, String(id), 'tree')))) / 2 ** 20)
if (treeMib > TREE_MIB_MAX) violations.push(`tree/ has ${treeMib} MiB beside a stalled reader`)
resume()
if ((await backup).znodes !== JOBS) violations.push('the slow backup is not of one moment')
// Only the compactions after the readers have ended would lose a deletion.
for (let round = 0; round < 6; round++) await writeRound(round)
await zk.close()
const agrees = ({ status, view }: Peer) => status.state === 'failed' || view.digest === leader.view.digest
await until('equal trees', () => running.every(agrees), WAIT_MS)
const inMemory = leader.view.children('/')!.toSorted().join()
for (const peer of running) {
  const damage = peer.health().causes.find(({ code }) => code === 'disk-damaged')
  if (damage !== undefined) violations.push(`peer ${peer.status.id}: ${damage.message}`)
}
await Promise.all(running.map(peer => peer.close()))

for (const id of [1, 2, 3]) {
  const storage = levelStorage(join(root, String(id)), id)
  const { image, suffix } = await storage.open().finally(() => storage.close())
  const replica = Replica.from(image)
  const isWhole = replica.hasDigest(image.digest)
  for (const proposal of suffix) applyTxn(replica, proposal)
  if (!isWhole || [...replica.tree.childrenOf('/')].sort().join() !== inMemory)
    violations.push(`D14: the reopened tree of peer ${id} differs from the one in memory`)
}
for (const violation of violations) console.log(`VIOLATION: ${violation}`)
if (violations.length === 0) console.log(`passed: slow readers damage no tree; tree/ had ${treeMib} MiB beside them`)
else process.exitCode = 1
