// The example service, with a contender for one lock. It reports each moment at which it holds that lock (load.ts).
// SIGUSR2 makes it throw, and SIGHUP makes it compute for ever.
import { createSocket } from 'node:dgram'
import { hostname } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { settings, start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const CHECK_MS = 100
const PATH = '/locks/kept'

const zk = await start({ stopOnSignal: true })
const socket = createSocket('udp4').unref()
process.on('SIGUSR2', () => {
  throw new Error('a bug')
})
process.on('SIGHUP', () => {
  for (;;);
})

async function hold({ fence, signal }) {
  while (!zk.signal.aborted) {
    // All containers of a machine share this clock. It is read first, so the lease was valid at that time.
    const at = String(process.hrtime.bigint())
    if (signal.aborted) return
    // The test has the address of the API server. A node that is cut off loses its reports.
    const report = JSON.stringify({ pod: hostname(), path: PATH, fence, at })
    socket.send(report, 9000, process.env.KUBERNETES_SERVICE_HOST, () => {})
    await pause(CHECK_MS)
  }
}

async function contend() {
  while (!zk.signal.aborted) await new Lock(zk, PATH).run(hold, { signal: zk.signal }).catch(() => pause(CHECK_MS))
}

void contend()
// For tasks.ts. The trials of faults must not wait for it.
await settings(zk, '/config/shop', { defaults: { retries: 2 }, wait: false })
await import('./node_modules/vivarium/dist/examples/deploy/service.js')
