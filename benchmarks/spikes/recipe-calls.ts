/**
 * The time of the calls of queues, locks, positions, counters, topics, maps and folders, on each kind of member and
 * over `connect()`. Each runs at two sizes. The figures are µs for one item, so a cost that grows faster than the work
 * shows as a rise. The processor time is that of the client and its member, without the server of PostgreSQL.
 *
 *   npm run build && node dist/benchmarks/spikes/recipe-calls.js [CALL...]
 */
import { equal } from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Client, connect, json, op, Peer, sharedMap, start, syncFolder } from 'vivarium'
import { Counter, IdAllocator, type ListedItem, Lock, Queue, Topic } from 'vivarium/recipes'
import * as z from 'zod'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { readable } from '../../lib/cli/bench/report/numbers.ts'
import { startPostgres } from '../ensembles/postgres.ts'
import { endAllAtExit, removeFolder, temporaryFolder } from '../processes.ts'

/** Prepares `count` items below the path, and resolves with the work that is timed. */
type Call = (zk: Client<unknown>, path: string, count: number) => Promise<() => Promise<unknown>>

/** The first only warms up. */
const SIZES = [300, 300, 3000]
const IN_FLIGHT = 16
const schema = z.object({ to: z.string(), text: z.string() })
const mail = (n: number) => ({ to: `user-${n}@example.org`, text: `${Math.random()}`.padEnd(80, '.') })

async function repeat(count: number, call: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0
  const lane = async (): Promise<void> => {
    while (next < count) await call(next++)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane))
}

async function filled(zk: Client<unknown>, path: string, count: number) {
  const queue = new Queue(zk, path, { schema })
  await repeat(count, n => queue.put(mail(n), { key: `${n}` }))
  return queue
}

async function withDead(zk: Client<unknown>, path: string, count: number) {
  const queue = await filled(zk, path, count)
  await repeat(count, async () => (await queue.take()).fail('refused'))
  return queue
}

async function allItems(queue: Pick<Queue<unknown>, 'items'>): Promise<ListedItem<unknown>[]> {
  const items: ListedItem<unknown>[] = []
  for (let size = 1000; size === 1000;) {
    const page = await queue.items({ limit: 1000, after: items.at(-1)?.id })
    items.push(...page)
    size = page.length
  }
  return items
}

async function withChildren(zk: Client<unknown>, path: string, count: number): Promise<void> {
  await zk.create(path, undefined, { parents: true })
  await repeat(count, n => zk.create(`${path}/${n}`, mail(n)))
}

const calls: Record<string, Call> = {
  set: async (zk, path, count) => () => repeat(count, n => zk.set(`${path}-${n % 64}`, mail(n), { upsert: true })),
  put: async (zk, path, count) => {
    const queue = new Queue(zk, path, { schema })
    return () => repeat(count, n => queue.put(mail(n)))
  },
  putAll: async (zk, path, count) => {
    const queue = new Queue(zk, path, { schema })
    return () => repeat(count / 100, () => queue.putAll(Array.from({ length: 100 }, (_, n) => mail(n))))
  },
  done: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => repeat(count, async n => (await queue.take()).done([op.create(`${path}-result-${n}`, mail(n))]))
  },
  retry: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => repeat(count, async () => (await queue.take()).retry({ delay: 600_000 }))
  },
  postpone: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => repeat(count, async () => (await queue.take()).postpone(600_000))
  },
  cancel: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => repeat(count, n => queue.cancel(`${n}`))
  },
  'cancel-nothing': async (zk, path, count) => {
    const queue = await filled(zk, path, 1)
    return () => repeat(count, n => queue.cancel(`missing-${n}`))
  },
  purge: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => queue.purge()
  },
  items: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => allItems(queue)
  },
  'items-key': async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    return () => repeat(count, async n => equal((await queue.items({ key: `${n}` })).length, 1))
  },
  remove: async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    const items = await allItems(queue)
    return () => repeat(count, n => queue.remove(items[n]!))
  },
  'remove-delayed': async (zk, path, count) => {
    const queue = new Queue(zk, path, { schema })
    await repeat(count, n => queue.put(mail(n), { delay: 600_000 }))
    const items = await allItems(queue)
    return () => repeat(count, n => queue.remove(items[n]!))
  },
  'remove-running': async (zk, path, count) => {
    const queue = await filled(zk, path, count)
    await repeat(count, () => queue.take())
    const items = await allItems(queue)
    return () => repeat(count, n => queue.remove(items[n]!, { running: true }))
  },
  dead: async (zk, path, count) => {
    const queue = await withDead(zk, path, count)
    return () => queue.dead()
  },
  putBackAll: async (zk, path, count) => {
    const queue = await withDead(zk, path, count)
    return () => queue.putBackAll()
  },
  discardAll: async (zk, path, count) => {
    const queue = await withDead(zk, path, count)
    return () => queue.discardAll()
  },
  tryAcquire: async (zk, path, count) => () =>
    repeat(count, async n => (await new Lock(zk, `${path}/${n}`).tryAcquire())!.release()),
  'tryAcquire-held': async (zk, path, count) => {
    const lease = await new Lock(zk, path).acquire()
    return () =>
      repeat(count, async () => equal(await new Lock(zk, path).tryAcquire(), undefined)).then(() => lease.release())
  },
  position: async (zk, _, count) => () => repeat(count, async () => zk.position()),
  reach: async (zk, _, count) => {
    const position = zk.position()
    return () => repeat(count, () => zk.reach(position))
  },
  add: async (zk, path, count) => {
    const counter = new Counter(zk, path)
    return () => repeat(count, () => counter.add())
  },
  next: async (zk, path, count) => {
    const ids = new IdAllocator(zk, path)
    return () => repeat(count, () => ids.next())
  },
  publish: async (zk, path, count) => {
    const topic = new Topic(zk, path)
    return () => repeat(count, n => topic.publish(mail(n)))
  },
  'set-with-ttl': async (zk, path, count) => {
    const map = await sharedMap(zk, path, { ttl: 600_000 })
    return () => repeat(count, n => map.set(`${n}`, mail(n))).then(() => map.close())
  },
  'open-with-ttl': async (zk, path, count) => {
    await withChildren(zk, path, count)
    return async () => (await sharedMap(zk, path, { ttl: 600_000 })).close()
  },
  delete: async (zk, path, count) => {
    await withChildren(zk, path, count)
    return () => zk.delete(path, { recursive: true })
  },
  syncFolder: async (zk, path, count) => {
    const files = join(folder, `files-${Math.random()}`)
    await mkdir(files)
    await repeat(count, n => writeFile(join(files, `${n}.yaml`), `to: user-${n} # a comment\n`))
    return () => syncFolder(zk, files, path, { once: true })
  },
}

type Rows = Record<string, Record<string, string>>
const tables: Record<'elapsed' | 'processor', Rows> = { elapsed: {}, processor: {} }
const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(calls)
if (!names.every(name => Object.hasOwn(calls, name))) {
  console.error(`Name only these calls: ${Object.keys(calls).join(', ')}`)
  process.exit(2)
}

async function measure(place: string, zk: Client<unknown>): Promise<void> {
  for (const name of names) {
    const figures: Record<keyof typeof tables, number>[] = []
    for (const [round, count] of SIZES.entries()) {
      const work = await calls[name]!(zk, `/${place}/${name}-${round}`, count)
      const [began, cpu] = [performance.now(), process.cpuUsage()]
      await work()
      const { user, system } = process.cpuUsage(cpu)
      figures.push({ elapsed: (1000 * (performance.now() - began)) / count, processor: (user + system) / count })
    }
    await zk.delete(`/${place}`, { recursive: true })
    await zk.create(`/${place}`)
    for (const kind of ['elapsed', 'processor'] as const) {
      const cell = figures.slice(1).map(each => readable(each[kind]))
      tables[kind][name] = { ...tables[kind][name], [place]: cell.join(' → ') }
    }
  }
}

async function onMember(store: string, clients: Record<string, (member: Client<unknown>) => Promise<Client<unknown>>>) {
  const variables = { VIVARIUM_STORE: store, VIVARIUM_SECRET: secret, VIVARIUM_ADDRESS: '127.0.0.1' }
  const [port] = await freePorts(1)
  const env = { ...variables, VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_LOG_LEVEL: 'error' }
  const member = await start({ env, wait: true })
  for (const [place, open] of Object.entries(clients)) {
    const zk = await open(member)
    await zk.create(`/${place}`)
    await measure(place, zk)
    if (zk !== member) await zk.close()
  }
  await member.close()
}

endAllAtExit()
const [folder, secret] = [await temporaryFolder(), 'only for this measurement']
const peer = await Peer.open({ id: 1, dataDir: join(folder, 'data') })
const embedded = await peer.client({ codec: json })
await embedded.create('/LevelDB')
await measure('LevelDB', embedded)
await peer.close()

const store = pathToFileURL(join(folder, 'store')).href
await onMember(store, { file: async member => member, connect: () => connect(store, { secret, codec: json }) })

const postgres = await startPostgres()
if (typeof postgres === 'string') console.log(`PostgreSQL is ${postgres}`)
else {
  await onMember(postgres.url, { PostgreSQL: async member => member })
  await postgres[Symbol.asyncDispose]()
}
await removeFolder(folder)
for (const [kind, rows] of Object.entries(tables)) {
  console.log(`µs of ${kind} time for one item, among ${SIZES[1]} → ${SIZES[2]}, with ${IN_FLIGHT} calls in flight`)
  console.table(rows)
}
