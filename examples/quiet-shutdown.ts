// A job that one process does at a time, until SIGTERM or Ctrl-C. Usage: node quiet-shutdown.js ID [base port]
import { setTimeout as sleep } from 'node:timers/promises'
import { Peer } from 'vivarium'
import { type Lease, lead, untilShutdown } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = 1, basePort = 2880] = process.argv.slice(2).map(Number)
const members = Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${basePort + member}`]))
const peer = await Peer.open({ id, dataDir: `./data/${id}`, transport: tcp({ port: basePort + id }), members })
const zk = await peer.client({ onExpiry: 'renew', wait: false })

async function importAll({ signal }: Lease) {
  console.log('leads')
  for (;;) await sleep(1000, undefined, { signal }) // one step of the job
}

const stopped = untilShutdown(peer, signal => lead(zk, '/jobs/import', importAll, { signal }))
console.log('started')
await stopped
console.log('stopped')
