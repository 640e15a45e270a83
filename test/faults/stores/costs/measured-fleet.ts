/** Runs one fleet of main.ts, and prints its HTTP requests and their bytes, with headers and without TLS. */
import { randomBytes, randomInt } from 'node:crypto'
import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import type { Peer } from '../../../../lib/index.ts'
import type { Release } from '../../../release/upgrade/releases.ts'

export interface Load {
  /** The URL of its module. */
  readonly release: string
  readonly store: string
  readonly instances: number
  readonly megabytes: number
  /** Each second, a random one of the small znodes gets new data. */
  readonly writes: boolean
  readonly seconds: number
}

export type Costs = Record<'reads' | 'others' | 'sent' | 'received', number> & { ageMax?: number }

const SMALL_ZNODES = 1000
const SMALL_BYTES = 100
const LARGE_BYTES = 100_000
/** For the first uploads and the promotions. */
const SETTLE_SECONDS = 45

const load: Load = JSON.parse(process.argv[2]!)
const release: Release = await import(load.release)
const costs: Costs = { reads: 0, others: 0, sent: 0, received: 0 }
const sockets = new Set<Socket>()
const total = (field: 'bytesWritten' | 'bytesRead') => [...sockets].reduce((sum, each) => sum + each[field], 0)
subscribe('http.client.response.finish', message => {
  const { method, socket } = (message as { request: ClientRequest }).request
  costs[['GET', 'HEAD'].includes(method) ? 'reads' : 'others'] += 1
  sockets.add(socket!)
})

const peers: Peer[] = []
async function addPeer(): Promise<void> {
  const transport = release.tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of the measured fleet' })
  peers.push(await release.Peer.open({ store: load.store, transport, bootstrap: 'single', dataDir: ':memory:' }))
}
await addPeer()
// The fleets begin at once, which may stall a small machine.
const zk = await peers[0]!.client({ sessionTimeoutMs: 40_000, durable: false })
await Promise.all(Array.from({ length: SMALL_ZNODES }, (_, n) => zk.create(`/small-${n}`, randomBytes(SMALL_BYTES))))
for (let bytes = SMALL_ZNODES * SMALL_BYTES; bytes < load.megabytes * 1e6; bytes += LARGE_BYTES)
  await zk.create(`/large-${bytes}`, randomBytes(LARGE_BYTES))
while (peers.length < load.instances) await addPeer()
const write = () => load.writes && zk.set(`/small-${randomInt(SMALL_ZNODES)}`, randomBytes(SMALL_BYTES))
for (let second = 0; second < SETTLE_SECONDS; second++) await Promise.all([write(), pause(1000)])

const [began, sent, received] = [performance.now(), total('bytesWritten'), total('bytesRead')]
costs.reads = costs.others = 0
for (let second = 1; second <= load.seconds; second++) {
  await write()
  await pause(Math.max(0, began + second * 1000 - performance.now()))
  const age = (await peers[0]!.metrics()).vivarium_backup_age_seconds.samples[0]?.value
  if (age !== undefined) costs.ageMax = Math.max(costs.ageMax ?? 0, Number(age.toFixed(1)))
}
console.log(JSON.stringify({ ...costs, sent: total('bytesWritten') - sent, received: total('bytesRead') - received }))
process.exit(0)
