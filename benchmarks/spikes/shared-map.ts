/**
 * What the size of a shared map costs: the time to open it, its heap, and the processor time of one update.
 *
 *   npm run build && node --expose-gc dist/benchmarks/spikes/shared-map.js
 */
import { type Client, connect, json, op, Peer, sharedMap } from 'vivarium'

const UPDATES = 3000
const BATCH = 1000

function heapMiB(): number {
  globalThis.gc!()
  return process.memoryUsage().heapUsed / 2 ** 20
}

async function measure(zk: Client<unknown>, keys: number) {
  const [heap, began] = [heapMiB(), performance.now()]
  const map = await sharedMap<{ free: number }>(zk, `/${keys}`, { timeout: 300_000 })
  const openMs = Math.round(performance.now() - began)
  const mapMiB = Number((heapMiB() - heap).toFixed(1))
  map.changes$.subscribe()
  const update = (n: number) => map.update(`show-${(n * 7919) % keys}`, show => ({ ...show, free: n }))
  for (let n = 0; n < UPDATES; n++) await update(n)
  const cpu = process.cpuUsage()
  for (let n = 0; n < UPDATES; n++) await update(n)
  const { user, system } = process.cpuUsage(cpu)
  return { keys: map.size, openMs, mapMiB, updateCpuUs: Math.round((user + system) / UPDATES) }
}

const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: 0 } })
const local = await peer.client({ codec: json, sessionTimeoutMs: 40_000 })
const remote = await connect(`127.0.0.1:${peer.clientPort!.port}`, { sessionTimeoutMs: 40_000 })
// The first size only warms up.
const sizes = [2000, 1000, 100_000]
for (const keys of sizes) {
  await local.create(`/${keys}`)
  const entry = (n: number) => op.create(`/${keys}/show-${n}`, { free: n, hall: 'east' })
  for (let first = 0; first < keys; first += BATCH)
    await local.multi(Array.from({ length: BATCH }, (_, n) => entry(first + n)))
}
const rows = []
for (const [client, zk] of Object.entries({ local, remote }))
  for (const keys of sizes) rows.push({ client, ...(await measure(zk, keys)) })
console.table(rows.filter(({ keys }) => keys !== sizes[0]))
await remote.close()
await peer.close()
