// One member as a service runs it: the built package, default timeouts, a write every 100 ms, and the three handlers.
// Ensemble.start writes its plan. The faults that come from within the process are its orders.

import { once } from 'node:events'
import { statfsSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { consoleLogger, Peer } from 'vivarium'
import { adminHandler, healthHandler, metricsHandler } from 'vivarium/http'
import { tcp } from 'vivarium/transports/tcp'
import { plan, takeOrders } from '../harness/parent.mjs'

const MIB = 1024 ** 2
const { listen, httpPort, token, ...options } = plan
const volume = dirname(options.dataDir)

const faults = {
  block() {
    // The block begins after the answer.
    setImmediate(() => {
      for (const end = performance.now() + 4000; performance.now() < end;);
    })
  },
  // The clock of this process only.
  setClock() {
    const { now } = Date
    Date.now = () => now() - 7_200_000
  },
  fillDisk() {
    const { blocks, bavail, bsize } = statfsSync(volume)
    if (blocks * bsize > 16 * MIB) throw new Error(`${volume} is not the small volume of this test`)
    try {
      writeFileSync(join(volume, 'ballast'), Buffer.alloc(bavail * bsize))
    } catch (error) {
      if (error.code !== 'ENOSPC') throw error
    }
  },
}

const peer = await Peer.open({ ...options, transport: tcp(listen), logger: consoleLogger() })
process.on('SIGTERM', () => peer.close().finally(() => process.exit(0)))
const [probes, metrics, admin] = [healthHandler(peer), metricsHandler(peer), adminHandler(peer, { token })]
const server = createServer((request, response) =>
  probes(request, response, () => (request.url === '/metrics' ? metrics : admin)(request, response)),
)
await once(server.listen(httpPort, '127.0.0.1'), 'listening')
takeOrders(faults)

let zk
for (;;) {
  await pause(100)
  try {
    zk ??= await peer.client({ onExpiry: 'renew' })
    await zk.create('/write-', undefined, { sequential: true })
  } catch (error) {
    // Calls fail during a breakdown. Anything else is a bug of this program.
    if (error.code === undefined || error.code === 'BAD_ARGUMENTS') throw error
  }
}
