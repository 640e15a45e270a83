/**
 * npm run suite -- volume [--mib 3072] [--divide 1] [--no-compaction]
 *
 * Writes through three members while the live size stays constant: large and small values, a queue, imports, restarts
 * and snapshots. Disk, memory and the time to open must be no larger in the last third than in the first.
 * - `--divide 32` divides the volume, the live size and the thresholds of the storage by 32.
 * - `--no-compaction` shows that the checks can fail.
 * - slow-readers.ts follows, with slow backups and a slow SNAP.
 * - Member 1 never restarts. Member 2 restarts in each round. Member 3 misses rounds, and then needs a snapshot.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { op, Peer } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { folderBytes } from '../../support/peers/folder-bytes.ts'
import { levelStorage } from '../../support/peers/storages.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '3072' },
    divide: { type: 'string', default: '1' },
    'no-compaction': { type: 'boolean', default: false },
  },
})
const MIB = 2 ** 20
const divide = Number(values.divide)
const UNIT = Math.floor(MIB / divide)
/** The MiB that a round writes of each kind. */
const ROUND = { large: 110, small: 1, queue: 5, imported: 12 }
const ROUND_MIB = Object.values(ROUND).reduce((sum, mib) => sum + mib)
const rounds = Math.ceil(Number(values.mib) / ROUND_MIB)
if (!(rounds >= 12 && divide >= 1 && divide <= 64)) throw new Error('--mib is at least 1536, and --divide from 1 to 64')
/** The kept log, the log after the checkpoint, and the threshold of a compaction. */
const LOG_MIB_MAX = 64 + 16 + 32
const WAIT_MS = 120_000

const root = temporaryFolder('vivarium-volume-')
const ids = [1, 2, 3]
const members = Object.fromEntries(ids.map(id => [id, `memory://${id}`]))
const network = memoryNetwork()
const historyKept = { bytes: 8 * UNIT, paths: ['/small'] }
let snapshots = 0

function open(id: number): Promise<Peer> {
  const storage = levelStorage(join(root, String(id)), id, {
    ...{ logBytesKept: 64 * UNIT, packBytes: 8 * UNIT, writeBufferBytes: 4 * UNIT, historyKept },
    compactBytes: values['no-compaction'] ? Number.POSITIVE_INFINITY : 32 * UNIT,
  })
  const install = storage.installSnapshot.bind(storage)
  storage.installSnapshot = header => install(header).finally(() => snapshots++)
  const transport = memory({ network, name: String(id) })
  return Peer.open({ id, members, transport, storage, historyKept, checkpointLogBytes: 16 * UNIT })
}

const peers = await Promise.all(ids.map(open))
const zk = await peers[0]!.client({ sessionTimeoutMs: 40_000 })
const queue = new Queue(zk, '/queue')
await zk.create('/large')
await zk.create('/small')
await zk.multi(Array.from({ length: 100 }, (_, n) => op.create(`/small/${n}`, randomBytes(100))))

/** Repeats `write`, which writes `bytes`, until it has written `mib`. */
async function repeat(mib: number, bytes: number, inFlight: number, write: (n: number) => Promise<unknown>) {
  let next = 0
  const loop = async () => {
    while (next * bytes < mib * UNIT) await write(next++)
  }
  await Promise.all(Array.from({ length: inFlight }, loop))
}

async function writeRound(round: number): Promise<void> {
  await zk.create(`/import-${1000 + round}`)
  await repeat(ROUND.imported, 20_000, 16, n => zk.create(`/import-${1000 + round}/${n}`, randomBytes(20_000)))
  if (round > 0) await zk.delete(`/import-${999 + round}`, { recursive: true })
  await repeat(ROUND.small, 100, 200, n => zk.set(`/small/${n % 100}`, randomBytes(100)))
  await repeat(ROUND.queue, 8000, 16, async () => {
    await queue.put(randomBytes(8000))
    await (await queue.take()).done()
  })
  const large = randomBytes(100_000)
  await repeat(ROUND.large, large.length, 4, () => zk.set('/large', large))
}

async function measureRound(round: number) {
  const isAway = round % 2 === 1
  if (isAway) await peers[2]!.close()
  await writeRound(round)
  if (isAway) peers[2] = await open(3)
  await inAgreement()
  await peers[1]!.close()
  // Processor time, so that a busy machine does not decide.
  const before = process.cpuUsage()
  peers[1] = await open(2)
  const { user, system } = process.cpuUsage(before)
  await inAgreement()
  gc!()
  const largest = (name: string) => Math.max(...ids.map(id => folderBytes(join(root, String(id), name)))) / MIB
  const { rss, heapUsed } = process.memoryUsage()
  return {
    ...{ logMib: largest('log'), treeMib: largest('tree'), historyMib: largest('history') },
    ...{ rssMib: rss / MIB, heapMib: heapUsed / MIB, openCpuMs: (user + system) / 1000 },
  }
}

function inAgreement(): Promise<void> {
  const agrees = ({ status, view }: Peer) => status.serving && view.digest === peers[0]!.view.digest
  return until('equal trees', () => peers.every(agrees), WAIT_MS)
}

type Sample = Awaited<ReturnType<typeof measureRound>>
const samples: Sample[] = []
for (let round = 0; round < rounds; round++) {
  const sample = await measureRound(round)
  samples.push(sample)
  const figures = Object.entries(sample).map(([name, value]) => `${name} ${value.toFixed(1)}`)
  console.log(`${((round + 1) * ROUND_MIB) / divide} MiB written: ${figures.join(', ')}`)
}
await zk.close()
await Promise.all(peers.map(peer => peer.close()))

/** Each figure rises and falls between compactions. It may exceed its early peak by a tenth, and by this much. */
const allowed: Sample = {
  ...{ logMib: 32 / divide, treeMib: 16 / divide, historyMib: 8 / divide },
  ...{ rssMib: 64, heapMib: 4, openCpuMs: 150 },
}
const third = Math.floor(rounds / 3)
const violations = snapshots === 0 ? ['no member has received a snapshot'] : []
for (const name of Object.keys(allowed) as (keyof Sample)[]) {
  const threeBefore = (end: number) =>
    samples
      .slice(end - 3, end)
      .map(each => each[name])
      .sort((a, b) => a - b)
  const [early, late] = [threeBefore(third), threeBefore(rounds)]
  const line = `${name}: ${early[1]!.toFixed(1)} after a third, ${late[1]!.toFixed(1)} at the end (medians of 3 rounds)`
  // The time includes what the other members do meanwhile, so only its lowest value shows a growth.
  const judged = late[name === 'openCpuMs' ? 0 : 1]!
  if (judged > early[2]! * 1.1 + allowed[name]) violations.push(line)
  else console.log(line)
}
// LevelDB's levels do not shrink with `--divide`, so a small log without compactions levels off too, but higher.
const usualLogMib = samples.map(({ logMib }) => logMib).sort((a, b) => a - b)[rounds >> 1]!
if (usualLogMib > LOG_MIB_MAX / divide) violations.push(`log/ usually has ${usualLogMib.toFixed(1)} MiB`)
for (const violation of violations) console.log(`VIOLATION: ${violation}`)
if (violations.length === 0) console.log(`passed: nothing grows with age; ${snapshots} snapshots`)
else process.exitCode = 1
await import('./slow-readers.ts')
