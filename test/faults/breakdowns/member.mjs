// One member as a service runs it: the built package, default timeouts, a write every 100 ms, and the three handlers.
// Its argument is the plan of Member.start. The faults that come from within the process arrive as messages.
import { statfsSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { consoleLogger, Peer } from 'vivarium'
import { adminHandler, healthHandler, metricsHandler } from 'vivarium/http'
import { tcp } from 'vivarium/transports/tcp'

const MIB = 1024 ** 2
const { options, listen, httpPort, token, volume } = JSON.parse(process.argv[2])

const faults = {
  block() {
    for (const end = performance.now() + 4000; performance.now() < end; );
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
process.on('message', name => faults[name]())
process.on('disconnect', () => process.exit(1))

const peer = await Peer.open({ ...options, transport: tcp(listen), logger: consoleLogger() })
process.on('SIGTERM', () => peer.close().finally(() => process.exit(0)))
const [probes, metrics, admin] = [healthHandler(peer), metricsHandler(peer), adminHandler(peer, { token })]
createServer((request, response) =>
  probes(request, response, () => (request.url === '/metrics' ? metrics : admin)(request, response)),
).listen(httpPort, '127.0.0.1', () => process.send('open'))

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
