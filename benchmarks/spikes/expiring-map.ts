/**
 * What expiry costs a shared map: its level under steady writes, the writes of the sweep, and the longest block of the
 * event loop when all entries expire together. An argument `steady` or `together` runs only that part.
 *
 *   npm run build && node --expose-gc dist/benchmarks/spikes/expiring-map.js
 */
import { readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { type Client, json, op, Peer, sharedMap } from 'vivarium'

const INSTANCES = 10
const PER_SECOND = 200
const MINUTES = 7
const TOGETHER = 100_000
const BATCH = 1000

const open = (peer: Peer): Promise<Client<unknown>> => peer.client({ codec: json, sessionTimeoutMs: 40_000 })

function heapMiB(): number {
  globalThis.gc!()
  return Math.round(process.memoryUsage().heapUsed / 2 ** 20)
}

/** The processor time of this thread, which other load on the machine changes little. Only Linux reports it. */
function threadMs(): number {
  if (process.platform !== 'linux') return Number.NaN
  return Number(readFileSync('/proc/self/schedstat', 'utf8').split(' ')[0]) / 1e6
}

/** Each instance is a client with its own map. The zxid counts all transactions, also those that fail. */
async function steady(peer: Peer): Promise<void> {
  const zk = await open(peer)
  await zk.create('/steady')
  const instance = async () => sharedMap<number>(await open(peer), '/steady', { ttl: 60_000 })
  const maps = await Promise.all(Array.from({ length: INSTANCES }, instance))
  const [firstZxid, began] = [await zk.sync(), performance.now()]
  let written = 0
  const add = () => maps[++written % INSTANCES]!.set(`session-${written}`, written)
  for (let second = 1; second <= 60 * MINUTES; second++) {
    await Promise.all(Array.from({ length: PER_SECOND }, add))
    await setTimeout(Math.max(0, began + 1000 * second - performance.now()))
    if (second % 60 !== 0) continue
    const znodes = await zk.countDescendants('/steady')
    const sweep = { deleted: written - znodes, sweepWrites: Number((await zk.sync()) - firstZxid) - written }
    console.log(JSON.stringify({ second, entries: maps[0]!.size, znodes, heapMiB: heapMiB(), ...sweep }))
  }
}

async function together(peer: Peer): Promise<void> {
  const zk = await open(peer)
  await zk.create('/together')
  for (let first = 0; first < TOGETHER; first += BATCH)
    await zk.multi(Array.from({ length: BATCH }, (_, n) => op.create(`/together/session-${first + n}`, n)))
  const end = Date.now() + 30_000
  const map = await sharedMap(zk, '/together', { expiresAt: () => end, timeout: 29_000 })
  map.changes$.subscribe()
  await setTimeout(end - Date.now() - 100)
  const found = { entries: map.size, emptyAfterMs: 0, emptyAfterCpuMs: 0, blockMs: 0, blockCpuMs: 0 }
  const first = { ms: performance.now(), cpuMs: threadMs() }
  let last = first
  const timer = setInterval(() => {
    const now = { ms: performance.now(), cpuMs: threadMs() }
    found.blockMs = Math.max(found.blockMs, Math.round(now.ms - last.ms))
    found.blockCpuMs = Math.max(found.blockCpuMs, Math.round(now.cpuMs - last.cpuMs))
    last = now
    if (map.size > 0) return
    found.emptyAfterMs ||= Date.now() - end
    found.emptyAfterCpuMs ||= Math.round(now.cpuMs - first.cpuMs)
  }, 1)
  while ((await zk.exists('/together'))!.numChildren > 0) await setTimeout(100)
  clearInterval(timer)
  console.log({ ...found, deletedAfterMs: Date.now() - end })
}

for (const [name, measure] of Object.entries({ together, steady })) {
  if ((process.argv[2] ?? name) !== name) continue
  const dataDir = await mkdtemp(join(tmpdir(), 'expiring-map-'))
  const peer = await Peer.open({ id: 1, dataDir })
  await measure(peer)
  await peer.close()
  await rm(dataDir, { recursive: true })
}
