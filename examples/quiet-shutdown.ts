// A job that one process does at a time, until SIGTERM or Ctrl-C. Usage: node quiet-shutdown.js ID [base port]
import { setTimeout as sleep } from 'node:timers/promises'
import { Peer } from 'vivarium'
import { type Lease, lead } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = 1, basePort = 2880] = process.argv.slice(2).map(Number)
const members = Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${basePort + member}`]))
const peer = await Peer.open({ id, dataDir: `./data/${id}`, transport: tcp({ port: basePort + id }), members })
const zk = await peer.client({ onExpiry: 'renew', wait: false })
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => peer.close())

async function importAll({ signal }: Lease) {
  console.log('leads')
  for (;;) await sleep(1000, undefined, { signal }) // one step of the job
}

console.log('started')
// Closing the peer aborts zk.signal, and waits for the job. `lead` then rejects with ABORTED.
await lead(zk, '/jobs/import', importAll, { signal: zk.signal }).catch(error => {
  if (error.code !== 'ABORTED') throw error
})
console.log('stopped')
