/** Runs a fleet of three in this process, and prints what the writes of a follower cost in time and HTTP requests. */
import { randomBytes } from 'node:crypto'
import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import { type Client, Peer } from '../../../../lib/index.ts'
import { tcp } from '../../../../transports/tcp/index.ts'

const [SINGLE_WRITES, IN_FLIGHT, RATE_MS, SETTLE_MS] = [100, 100, 5000, 10_000]
/** Longer than the pace of a remote store. */
const PAUSE_MS = 60

const requests = { reads: 0, others: 0 }
subscribe('http.client.response.finish', message => {
  const { method } = (message as { request: ClientRequest }).request
  requests[['GET', 'HEAD'].includes(method) ? 'reads' : 'others'] += 1
})

const store = process.argv[2]!
const peers: Peer[] = []
while (peers.length < 3) {
  const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of the measured fleet' })
  peers.push(await Peer.open({ store, transport, bootstrap: 'single', dataDir: ':memory:' }))
}
const [waiting, fast] = [await peers[1]!.client(), await peers[1]!.client({ durable: false })]
await Promise.all(Array.from({ length: IN_FLIGHT }, (_, lane) => waiting.create(`/key-${lane}`)))
await pause(SETTLE_MS)

const write = (zk: Client, lane = 0) => zk.set(`/key-${lane}`, randomBytes(100))
const rounded = (value: number) => Number(value.toPrecision(2))

async function medianMs(zk: Client): Promise<number> {
  const times: number[] = []
  for (; times.length < SINGLE_WRITES; await pause(PAUSE_MS)) {
    const began = performance.now()
    await write(zk)
    times.push(performance.now() - began)
  }
  return rounded(times.sort((a, b) => a - b)[SINGLE_WRITES / 2]!)
}

/** It counts only the end, because a remote store first allows a burst. */
async function rate(lanes: number): Promise<number> {
  const from = performance.now() + 2 * RATE_MS
  let count = 0
  const repeat = async (_: unknown, lane: number) => {
    while (performance.now() < from + RATE_MS)
      await write(waiting, lane).then(() => performance.now() > from && count++)
  }
  await Promise.all(Array.from({ length: lanes }, repeat))
  return rounded((1000 * count) / RATE_MS)
}

const fastMs = await medianMs(fast)
requests.reads = requests.others = 0
const ms = await medianMs(waiting)
const each = { 'reads each': requests.reads / SINGLE_WRITES, 'others each': requests.others / SINGLE_WRITES }
const rates = { 'in a loop, /s': await rate(1), [`${IN_FLIGHT} in flight, /s`]: await rate(IN_FLIGHT) }
console.log(JSON.stringify({ store: new URL(store).protocol, ms, 'ms, not durable': fastMs, ...each, ...rates }))
process.exit(0)
