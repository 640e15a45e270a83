/** One member of the campaign: a peer, an application that writes and mirrors, and the commands of blocked-run.ts. */
import { existsSync } from 'node:fs'
import { type Client, Peer, text } from '../../../lib/index.js'
import { type Lease, Lock } from '../../../lib/recipes/index.js'
import { tcp } from '../../../transports/tcp/index.js'
import { machineNow, Writer } from './writer.js'

const { port, ...options } = JSON.parse(process.argv[2]!)
process.on('disconnect', () => process.exit())
const peer = await Peer.open({ ...options, transport: tcp({ port }), clientPort: 0 })
const zk = await peer.client({ codec: text, sessionTimeoutMs: 40_000, timeout: 120_000 })
await zk.mirror('/')
const writer = new Writer(zk, await zk.create(`/application-${peer.id}`))
const terms = new Set<string>()
peer.status$.subscribe(({ leader, epoch }) => terms.add(`leader ${leader} in epoch ${epoch}`))
let holder: { zk: Client; lease: Lease }

const orders = {
  facts: () => ({ clientPort: peer.clientPort!.port, role: peer.status.role, terms: [...terms] }),
  written: () => writer.take(),
  async acquire(sessionTimeoutMs: number) {
    const zk = await peer.client({ sessionTimeoutMs })
    holder = { zk, lease: await new Lock(zk, '/lock').acquire() }
  },
  /** Spins for `ms`, then until the file exists or `limitMs` has passed. Polls its lease throughout. */
  async block(ms: number, limitMs: number, file: string) {
    const began = machineNow()
    let trustedAt = began
    for (let now = began; now < began + ms || (now < began + limitMs && !existsSync(file)); now = machineNow())
      if (!holder.lease.signal.aborted) trustedAt = now
    const report = { began, ended: machineNow(), trustedAt, isLost: holder.lease.signal.aborted }
    await holder.zk.close()
    return report
  },
}
export type Orders = typeof orders

process.on('message', async ([name, ...given]: [keyof Orders, ...unknown[]]) => {
  process.send!([await Reflect.apply(orders[name], orders, given)])
})
process.send!([])
