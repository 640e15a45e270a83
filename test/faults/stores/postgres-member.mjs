// Creates one znode after the other, and keeps a lock for as long as it can. postgres-fleets.ts reads its lines.
import { setTimeout as pause } from 'node:timers/promises'
import { inspect } from 'node:util'
import { start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const zk = await start({ peer: JSON.parse(process.argv[1]), wait: true, stopOnSignal: true, timeout: 90_000 })
console.log(inspect([zk, zk.health(), await zk.metrics(), zk.peer?.status], { depth: 6, showHidden: true }))

async function repeat(work) {
  for (;;) {
    await work().catch(error => console.log(inspect(error)))
    await pause(50)
  }
}

let count = 0
void repeat(async () => console.log(`wrote ${await zk.create(`/${process.pid}-${count++}`)}`))
void repeat(async () => {
  const lease = await new Lock(zk, '/lock').acquire()
  // All processes of a host share this clock. It is read first, so the lease was valid at that time.
  for (let at = process.hrtime.bigint(); !lease.signal.aborted; at = process.hrtime.bigint()) {
    console.log(`holds ${lease.fence} ${at}`)
    await pause(50)
  }
})
void repeat(async () => {
  const { members = [], role } = zk.peer?.status ?? {}
  console.log(`${role} of ${members.filter(each => each.role === 'participant').length} voters`)
  await pause(200)
})
