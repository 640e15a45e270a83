// A member of start() with the preload wrong-clock.cjs. For each line of its input, it reads a map and sets a key.
import { createInterface } from 'node:readline'
import { sharedMap, start } from 'vivarium'

const zk = await start({ wait: true, sessionTimeoutMs: 40_000 })
const map = await sharedMap(zk, '/sessions', { ttl: 3_600_000, expiresAt: until => until, wait: true })
console.log('started')
for await (const line of createInterface({ input: process.stdin })) {
  // Before any await, so the peer's thread may not have noticed a step yet.
  const keys = ['live', 'overdue'].filter(key => map.has(key))
  const [key, leftMs] = line.split(' ')
  await map.set(key, Date.trueNow() + Number(leftMs))
  const { stat } = await zk.get(`/sessions/${key}`)
  const { role, thread, members } = zk.peer.status
  const warning = zk.health().causes.find(({ code }) => code === 'time-ahead')?.message
  const links = members.filter(({ connected }) => connected).length
  const hoursOff = Math.round((stat.mtime - Date.trueNow()) / 3_600_000)
  console.log(JSON.stringify({ keys, hoursOff, role, thread, links, warning }))
}
