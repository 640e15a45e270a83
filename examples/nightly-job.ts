// A job that runs every night at 02:00, once in the fleet. Start three processes: node nightly-job.js 1, and 2, and 3.
// Usage: node nightly-job.js ID [cron expression] [base port]. SIGTERM hands the job over.
import { Peer } from 'vivarium'
import { Schedule } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', cron = '0 2 * * *', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member

const peer = await Peer.open({
  id: Number(id),
  dataDir: `./data/${id}`,
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ onExpiry: 'renew' })
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => peer.close())

const nightly = await Schedule.open(zk, '/schedules/report', cron, { timeZone: 'Europe/Berlin', name: `process ${id}` })
nightly.state$.subscribe(({ last }) => {
  if (last !== undefined) console.log(`${last.due.toISOString()} ${last.outcome} by ${last.by}`)
})

await nightly.run(
  async ({ due, lease }) => {
    console.log(`writing the report of ${due.toISOString()}`)
    lease.signal.throwIfAborted() // between the steps of a long job
  },
  { signal: zk.signal }, // closing the peer lets a running job finish
)
