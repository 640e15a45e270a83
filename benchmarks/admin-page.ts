/**
 * The CPU time of one read of each view of the admin page, in trees that are large in three ways.
 * Peer, page and reader share one process. `npx tsx benchmarks/admin-page.ts [ZNODES]`
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json, type MultiOp, op, Peer } from '../lib/index.js'
import { adminHandler } from '../lib/monitoring/index.js'

const ZNODES = Number(process.argv[2] ?? 100_000)
const READS = 5
const views = ['services', 'locks', 'schedules', 'queues', `branches?open=${encodeURIComponent('[["/a",0]]')}`]

/** Each gives the step that creates znode number `index`. */
const trees: Record<string, (index: number) => MultiOp<unknown>> = {
  'children of one znode': index => op.create(`/a/${index}`, 1),
  'members of one group': index => op.create(`/a/${index}`, {}, { ephemeral: true }),
  'pairs of parent and child': index => op.create(index % 2 === 0 ? `/a/${index}` : `/a/${index - 1}/state`, 1),
}

async function medianMs(url: string, token: string): Promise<number> {
  const times: number[] = []
  for (let read = 0; read < READS; read++) {
    const before = process.cpuUsage()
    const answer = await fetch(url, { headers: { authorization: `Bearer ${token}` } })
    const text = await answer.text()
    if (!answer.ok) throw new Error(text)
    const { user, system } = process.cpuUsage(before)
    times.push((user + system) / 1000)
  }
  return times.sort((a, b) => a - b)[READS >> 1]!
}

console.log(`| ${ZNODES} znodes as | ${views.map(view => view.split('?')[0]).join(' | ')} |`)
for (const [name, stepOf] of Object.entries(trees)) {
  const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
  const zk = await peer.client({ codec: json, sessionTimeoutMs: 40_000 })
  await zk.create('/a')
  for (let at = 0; at < ZNODES; at += 1000) await zk.multi(Array.from({ length: 1000 }, (_, each) => stepOf(at + each)))
  const admin = adminHandler(peer)
  const server = createServer(admin).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}/-/api/`
  const cells: string[] = []
  for (const view of views) cells.push(`${(await medianMs(api + view, admin.token)).toFixed(0)} ms`)
  console.log(`| ${name} | ${cells.join(' | ')} |`)
  server.close().closeAllConnections()
  await peer.close()
}
