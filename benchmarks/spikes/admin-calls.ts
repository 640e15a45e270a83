/**
 * The time of `change` and `reset` of settings and of a schedule's `trigger`, on each kind of member and over
 * `connect()`. Settings run with 1 and 1000 keys, in one znode and in one znode each.
 * The last column counts round trips: the added time behind a slow link, divided by the round trip of that link.
 *
 *   npm run build && node dist/benchmarks/spikes/admin-calls.js
 */
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Client, connect, json, Peer, settings, start } from 'vivarium'
import { Schedule } from 'vivarium/recipes'
import { startPostgres } from '../ensembles/postgres.ts'
import { endAllAtExit, removeFolder, temporaryFolder } from '../processes.ts'

const ROUNDS = 3
const ROUND_TRIP_MS = 200
const CRON = '0 0 1 1 *'
const rows: Record<string, Record<string, number>> = {}

async function timed(samples: Map<string, number[]>, name: string, call: () => Promise<unknown>): Promise<void> {
  const began = performance.now()
  await call()
  samples.getOrInsert(name, []).push(performance.now() - began)
}

/** @param member runs the job, and is a second instance of the settings */
async function measure(place: string, zk: Client<unknown>, member: Client<unknown>): Promise<void> {
  const samples = new Map<string, number[]>()
  for (const [count, isSpread] of [1, 1000].flatMap(each => [[each, false] as const, [each, true] as const])) {
    const keys = Array.from({ length: count }, (_, index) => `key${index}`)
    const all = (value: number) => Object.fromEntries(keys.map(key => [key, value]))
    const [path, size] = [`/${place}/${count}-${isSpread}`, `${count} ${isSpread ? 'znodes' : 'keys'}`]
    await member.create(path, undefined, { parents: true })
    await using own = await settings(zk, path, { defaults: all(0) })
    await using _other = await settings(member, path, { defaults: all(0) })
    for (let round = 0; round < ROUNDS; round++) {
      if (isSpread) await Promise.all(keys.map(key => member.create(`${path}/${key}`, 0)))
      await timed(samples, `change ${size}`, () => own.change(all(1)))
      await timed(samples, `reset ${size}`, () => own.reset(keys))
    }
  }
  const stop = new AbortController()
  let begun = Promise.withResolvers<void>()
  const leader = await Schedule.open(member, `/${place}/job`, CRON)
  const running = leader.run(() => begun.resolve(), { signal: stop.signal })
  await Promise.all([leader.trigger(), begun.promise])
  const schedule = await Schedule.open(zk, leader.path, CRON)
  for (let round = 0; round < ROUNDS; round++) {
    begun = Promise.withResolvers()
    await timed(samples, 'trigger, and the job begins', () =>
      Promise.all([timed(samples, 'trigger', () => schedule.trigger()), begun.promise]),
    )
  }
  await timed(samples, 'trigger, 100 at once', () => Promise.all(Array.from({ length: 100 }, () => schedule.trigger())))
  stop.abort()
  await running
  for (const [name, times] of samples)
    rows[name] = { ...rows[name], [place]: Math.round(times.sort((a, b) => a - b)[times.length >> 1]!) }
}

/** Resolves with a server that passes all bytes on to `port`, half a round trip later in each direction. */
async function slowLink(port: number) {
  const later = (act: () => unknown) => setTimeout(act, ROUND_TRIP_MS / 2)
  const pass = (from: Socket, to: Socket) =>
    from
      .on('data', bytes => later(() => to.write(bytes)))
      .on('close', () => later(() => to.destroy()))
      .on('error', () => to.destroy())
  const server = createServer({ noDelay: true }, near => {
    const far = createConnection({ host: '127.0.0.1', port, noDelay: true })
    pass(near, far)
    pass(far, near)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server
}

async function onMember(place: string, store: string, isConnected = false): Promise<void> {
  const variables = { VIVARIUM_STORE: store, VIVARIUM_SECRET: secret, VIVARIUM_ADDRESS: '127.0.0.1' }
  await using member = await start({ env: { ...variables, VIVARIUM_LOG_LEVEL: 'error' }, wait: true })
  await measure(place, member, member)
  if (!isConnected) return
  await using zk = await connect(store, { secret, codec: json })
  await measure('connect', zk, member)
}

endAllAtExit()
const [folder, secret] = [await temporaryFolder(), 'only for this measurement']
const peer = await Peer.open({ id: 1, dataDir: join(folder, 'data'), clientPort: { host: '127.0.0.1', port: 0 } })
const embedded = await peer.client({ codec: json })
await measure('LevelDB', embedded, embedded)
const link = await slowLink(peer.clientPort!.port)
for (const [place, { port }] of Object.entries({ port: peer.clientPort!, slow: link.address() as AddressInfo })) {
  await using zk = await connect(`127.0.0.1:${port}`, { codec: json })
  await measure(place, zk, embedded)
}
link.close()
await peer.close()

await onMember('file', pathToFileURL(join(folder, 'store')).href, true)
const postgres = await startPostgres()
if (typeof postgres === 'string') console.log(`PostgreSQL is ${postgres}`)
else {
  await onMember('PostgreSQL', postgres.url)
  await postgres[Symbol.asyncDispose]()
}
await removeFolder(folder)
const table = Object.entries(rows).map(([name, { slow = 0, port = 0, ...others }]) => {
  return [name, { ...others, port, 'round trips': Math.round((slow - port) / ROUND_TRIP_MS) }]
})
console.log(`ms for one call, the median of ${ROUNDS}`)
console.table(Object.fromEntries(table))
