// The example service, with a contender for one lock. It reports each moment at which it holds that lock (load.ts).
// SIGUSR2 makes it throw, and SIGHUP makes it compute for ever.
import { createSocket } from 'node:dgram'
import { hostname } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { settings, start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const CHECK_MS = 100
const PATH = '/locks/kept'
// On Kubernetes, the test has the address of the API server.
const { KUBERNETES_SERVICE_HOST, REPORT_TO = KUBERNETES_SERVICE_HOST } = process.env

const zk = await start({ stopOnSignal: true })
const socket = createSocket('udp4').unref()
process.on('SIGUSR2', () => {
  throw new Error('a bug')
})
process.on('SIGHUP', () => {
  for (;;);
})

// A node that is cut off loses its reports. A container without a network gets an error, and sends them later.
function report(text) {
  socket.send(text, 9000, REPORT_TO, error => error && setTimeout(report, CHECK_MS, text).unref())
}

async function hold({ fence, signal }) {
  while (!zk.signal.aborted) {
    // All containers of a machine share this clock. It is read first, so the lease was valid at that time.
    const at = String(process.hrtime.bigint())
    if (signal.aborted) return
    report(JSON.stringify({ pod: hostname(), path: PATH, fence, at }))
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
