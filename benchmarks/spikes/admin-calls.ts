/**
 * The time of single calls at several sizes, on each kind of member and over `connect()`. `groups` says what a size is.
 * - `connect` reaches the member of the file store, and `port` the client port of the peer on LevelDB.
 * - The processor time is that of the client and its member, without the server of PostgreSQL.
 * - The first size runs before V8 has compiled the code, so judge the growth by the last two.
 * - The round trips are the added time behind a slow link to `port`, divided by the round trip of that link.
 *
 *   npm run build && node dist/benchmarks/spikes/admin-calls.js [GROUP...] [--sizes 1,30,300] [--former CHECKOUT]
 */
import { equal, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import * as vivarium from 'vivarium'
import { type Client, connect, json, Peer, settings, sharedValue, start } from 'vivarium'
import { adminHandler } from 'vivarium/http'
import { Lock, Queue, Schedule } from 'vivarium/recipes'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { readable } from '../../lib/cli/bench/report/numbers.ts'
import { eventually } from '../ensembles/ensemble.ts'
import { startPostgres } from '../ensembles/postgres.ts'
import { endAllAtExit, removeFolder, temporaryFolder } from '../processes.ts'

/** A client whose calls are timed. */
interface Caller {
  readonly place: string
  readonly zk: Client<unknown>
  readonly pageSource: Parameters<typeof adminHandler>[0]
}

/** Prepares its data below the path by `member`, and then times the calls of each caller. */
type Group = (member: Client<unknown>, callers: readonly Caller[], path: string, size: number) => Promise<void>
type Build = Pick<typeof vivarium, 'connect' | 'json' | 'Peer' | 'start'> & { readonly Queue: typeof Queue }

interface Sample {
  readonly call: string
  readonly place: string
  readonly size: number
  readonly elapsed: number
  readonly processor: number
}

const ROUNDS = 3
const SLOW = 'slow'
const ROUND_TRIP_MS = 100
/** A change waits until the instances have reported the write before it, which they delay by 100 ms. */
const REPORT_MS = 150
const CRON = '0 0 1 1 *'
const SECRET = 'only for this measurement'
const samples: Sample[] = []

const range = (count: number): number[] => Array.from({ length: count }, (_, n) => n)
const until = (holds: () => boolean | Promise<boolean>) => eventually(async () => (await holds()) || undefined)

/** Yields a function that times a call, once for each round. The slow link has fewer rounds, because they take long. */
function* rounds(place: string, size: number) {
  for (const _ of range(place === SLOW ? 2 : ROUNDS))
    yield async <T>(call: string, run: () => Promise<T>): Promise<T> => {
      const [began, cpu] = [performance.now(), process.cpuUsage()]
      const result = await run()
      const { user, system } = process.cpuUsage(cpu)
      samples.push({ call, place, size, elapsed: performance.now() - began, processor: (user + system) / 1000 })
      return result
    }
}

const groups: Record<string, Group> = {
  /** The size counts the keys, which are in one znode or in one znode each. `member` is a second instance. */
  async settings(member, callers, root, size) {
    const keys = range(size).map(n => `key${n}`)
    const all = (value: number) => Object.fromEntries(keys.map(key => [key, value]))
    for (const { place, zk } of callers)
      for (const layout of ['keys', 'znodes']) {
        const fill = async (parent: string): Promise<void> => {
          await member.create(parent, undefined, { parents: true, ifMissing: true })
          if (layout === 'keys') return
          await Promise.all(keys.map(key => member.set(`${parent}/${key}`, 0, { upsert: true })))
          await pause(REPORT_MS)
          await zk.reach(member.position())
        }
        const [flat, nested] = [`${root}/${place}-${layout}`, `${root}/${place}-${layout}-nested`]
        await using own = await settings(zk, flat, { defaults: all(0) })
        await using _other = await settings(member, flat, { defaults: all(0) })
        await using ownNested = await settings(zk, nested, { defaults: { section: all(0) } })
        await using _otherNested = await settings(member, nested, { defaults: { section: all(0) } })
        for (const timed of rounds(place, size)) {
          await fill(flat)
          await timed(`change ${layout}`, () => own.change(all(1)))
          await timed(`reset ${layout}`, () => own.reset(keys))
          await fill(flat)
          await timed(`change ${layout}, revision`, () => own.change(all(1), { revision: own.revision }))
          await timed(`reset ${layout}, revision`, () => own.reset(keys, { revision: own.revision }))
          await fill(layout === 'znodes' ? `${nested}/section` : nested)
          const section = all(samples.length)
          await timed(`change ${layout}, replace`, () => ownNested.change({ section }, { replace: 'section' }))
          if (layout === 'znodes') continue
          await member.set(flat, all(2))
          await timed('change keys, right after a write', () => own.change(all(3)))
        }
      }
  },

  /** The size counts the calls that are made at once. `member` runs the job. */
  async trigger(member, callers, path, size) {
    const stop = new AbortController()
    let begun = Promise.withResolvers<void>()
    const leader = await Schedule.open(member, path, CRON)
    const running = leader.run(() => begun.resolve(), { signal: stop.signal })
    await leader.trigger({ wait: true })
    for (const { place, zk } of callers) {
      const schedule = await Schedule.open(zk, path, CRON)
      for (const timed of rounds(place, size)) {
        await timed('trigger, wait', () => Promise.all(range(size).map(() => schedule.trigger({ wait: true }))))
        begun = Promise.withResolvers()
        const trigger = () => Promise.all(range(size).map(() => schedule.trigger()))
        await timed('trigger, and the job begins', () => Promise.all([timed('trigger', trigger), begun.promise]))
        // The next round must not wait for a run of this one.
        await leader.trigger({ wait: true })
      }
    }
    stop.abort()
    await running
  },

  /** The size counts the holder and the waiters of the lock that is refused. */
  async tryAcquire(member, callers, path, size) {
    const lease = await new Lock(member, `${path}/held`).acquire()
    const waiters = range(size - 1).map(() => new Lock(member, `${path}/held`).run(async () => {}))
    await until(async () => (await member.getChildren(`${path}/held`)).length === size)
    for (const { place, zk } of callers)
      for (const timed of rounds(place, size)) {
        await (await timed('tryAcquire, free', () => new Lock(zk, `${path}/free`).tryAcquire()))!.release()
        equal(await timed('tryAcquire, refused', () => new Lock(zk, `${path}/held`).tryAcquire()), undefined)
      }
    await Promise.all([lease.release(), ...waiters])
  },

  /** The size counts the caller's shared values, for which `reach` waits too. Only a remote caller can be behind. */
  async reach(member, callers, path, size) {
    for (const { place, zk } of callers) {
      const values = await Promise.all(range(size).map(n => sharedValue(zk, `${path}/${n}`, { initial: 0 })))
      for (const timed of rounds(place, size)) {
        await member.set(path, place)
        await timed('reach, after a write', () => zk.reach(member.position()))
        await timed('1000 × position and reach', async () => {
          for (const _ of range(1000)) await zk.reach(zk.position())
        })
      }
      await Promise.all(values.map(value => value.close()))
    }
  },

  /** The size counts the running items, whose worker is `member`. Ten times as many wait. */
  async queue(member, callers, path, size) {
    const queue = new Queue(member, path, { sizeMax: 20 * size })
    let [puts, runs] = [0, 0]
    const put = () => queue.put({ to: `user-${++puts}@example.org` }, { key: `key-${puts}` })
    for (const _ of range(11)) await Promise.all(range(size).map(put))
    const [stop, end] = [new AbortController(), Promise.withResolvers<void>()]
    const hang = (): Promise<void> => {
      runs++
      return end.promise
    }
    const working = queue.work(hang, { concurrency: size, signal: stop.signal })
    const untilBusy = () => until(() => runs === puts - 10 * size)
    for (const { place, zk, pageSource } of callers) {
      await using page = await openPage(pageSource)
      const own = new Queue(zk, path)
      for (const timed of rounds(place, size)) {
        await untilBusy()
        await zk.reach(member.position())
        const [key, waiting] = [`key-${puts}`, { path, status: 'waiting' }]
        const [first] = await queue.items({ status: 'waiting', limit: 1 })
        equal((await timed('items({ key })', () => own.items({ key }))).length, 1)
        await timed('page: queues', () => page.read('queues', { filter: path }))
        await timed('page: waiting items', () => page.read('items', waiting))
        await timed('page: running items', () => page.read('items', { path, status: 'running' }))
        await timed('page: search for a key', () => page.read('items', { ...waiting, filter: key }))
        const filter = (first!.value as { to: string }).to
        await timed('page: search for a value', () => page.read('items', { ...waiting, filter }))
        const [item] = await queue.items({ status: 'running', limit: 1 })
        await timed('remove a running item', () => own.remove(item!, { running: true }))
        await put()
      }
    }
    stop.abort()
    end.resolve()
    await working
  },
}

/** Serves the admin page. `read` rejects if a list has no rows, because a failed search may be fast. */
async function openPage(source: Caller['pageSource']) {
  const handler = adminHandler(source)
  const server = createHttpServer(handler)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}/-/api`
  const headers = { authorization: `Bearer ${handler.token}` }
  return {
    async read(view: string, query: Record<string, string>): Promise<void> {
      const text = await (await fetch(`${api}/${view}?${new URLSearchParams(query)}`, { headers })).text()
      ok(JSON.parse(text).rows?.length > 0, text)
    },
    async [Symbol.asyncDispose]() {
      await handler.close()
      await server[Symbol.asyncDispose]()
    },
  }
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

async function startMember(store: string, build: Pick<Build, 'start'> = vivarium) {
  const [port] = await freePorts(1)
  const own = { VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_LOG_LEVEL: 'error' }
  return build.start({ env: { ...own, VIVARIUM_STORE: store, VIVARIUM_SECRET: SECRET }, wait: true })
}

/** @param servers for `connect()`, by the name of each further caller */
async function measure(member: Caller, servers: Record<string, string> = {}): Promise<void> {
  await using clients = new AsyncDisposableStack()
  const callers = [member]
  for (const [place, server] of Object.entries(servers)) {
    const secret = server.startsWith('file:') ? SECRET : undefined
    const env = { VIVARIUM_CONNECT: server, VIVARIUM_SECRET: secret, VIVARIUM_LOG_LEVEL: 'error' }
    // The admin page takes no client of `connect()`, but one of `start()` that connects.
    const pageSource = clients.use(await start({ env, wait: true }))
    callers.push({ place, pageSource, zk: clients.use(await connect(server, { secret, codec: json })) })
  }
  for (const [name, group] of Object.entries(groups).filter(([each]) => names.includes(each)))
    for (const size of sizes) {
      const isTimed = ({ place }: Caller) => place !== SLOW || size === sizes[0] || size === sizes.at(-1)
      const path = await member.zk.create(`/${name}-${size}`)
      await group(member.zk, callers.filter(isTimed), path, size)
      await member.zk.delete(path, { recursive: true })
    }
}

/** Resolves when the worker of each of `count` queues has done one item, and waits for the next. */
async function idleWorkers(build: Build, zk: Client<unknown>, root: string, count: number): Promise<void> {
  const begin = async (n: number): Promise<void> => {
    const queue = new build.Queue(zk, `${root}/${n}`)
    const taken = Promise.withResolvers<void>()
    queue
      .work(() => taken.resolve(), { signal: zk.signal })
      .catch(error => {
        // In 0.14, only the client of `start()` has a signal.
        if (error.code !== 'CLOSED') throw error
      })
    await Promise.all([queue.put(n), taken.promise])
    await until(async () => (await queue.items({ status: 'running' })).length === 0)
  }
  await Promise.all(range(count).map(begin))
}

/** The group `close`. A tenth of the size counts the idle workers. Each member is new, and the builds take turns. */
async function measureCloses(postgresUrl: string | undefined): Promise<void> {
  const builds = new Map<string, Build>([['close', { ...vivarium, Queue }]])
  const ofFormer = (file: string) => import(pathToFileURL(resolve(values.former!, 'dist/lib', file)).href)
  if (values.former !== undefined)
    builds.set('close, former', { ...(await ofFormer('index.js')), ...(await ofFormer('recipes/index.js')) })
  for (const size of sizes) {
    const workers = Math.floor(size / 10)
    for (const place of ['LevelDB', 'file', 'connect', ...(postgresUrl === undefined ? [] : ['PostgreSQL'])])
      for (const timed of rounds(place, size))
        for (const [call, build] of builds) {
          const name = `close-${samples.length}`
          if (place === 'LevelDB') {
            const peer = await build.Peer.open({ id: 1, dataDir: join(folder, name) })
            await idleWorkers(build, await peer.client({ codec: build.json }), '/queues', workers)
            await timed(call, () => peer.close())
            continue
          }
          const store = place === 'PostgreSQL' ? `${postgresUrl}?fleet=${name}` : pathToFileURL(join(folder, name)).href
          await using member = await startMember(store, build)
          const zk = place === 'connect' ? await build.connect(store, { secret: SECRET, codec: build.json }) : member
          await idleWorkers(build, zk, '/queues', workers)
          await timed(call, () => zk.close())
        }
  }
}

/** A cell has one figure for each size. Of an even number of rounds, the lower median counts. */
function print(kind: 'elapsed' | 'processor'): void {
  const figuresOf = (some: readonly Sample[], place: string): Map<number, number> => {
    const ofPlace = some.filter(each => each.place === place)
    const middle = (all: readonly Sample[]) => all.map(each => each[kind]).sort((a, b) => a - b)[(all.length - 1) >> 1]!
    return new Map([...Map.groupBy(ofPlace, each => each.size)].map(([size, all]) => [size, middle(all)]))
  }
  const rows = [...Map.groupBy(samples, each => each.call)].map(([call, some]) => {
    const places = [...new Set(some.map(({ place }) => place))].filter(place => place !== SLOW)
    const cells = places.map(place => [place, [...figuresOf(some, place).values()].map(readable).join(' → ')])
    const near = figuresOf(some, 'port')
    const trips = [...figuresOf(some, SLOW)].map(([size, ms]) => Math.round((ms - near.get(size)!) / ROUND_TRIP_MS))
    return [call, Object.fromEntries(kind === 'elapsed' ? [...cells, ['round trips', trips.join(' → ')]] : cells)]
  })
  console.log(`ms of ${kind} time at the sizes ${sizes.join(' → ')}, the median of ${ROUNDS}`)
  console.table(Object.fromEntries(rows))
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { sizes: { type: 'string', default: '1,30,300' }, former: { type: 'string' } },
})
const known = [...Object.keys(groups), 'close']
const [names, sizes] = [positionals.length > 0 ? positionals : known, values.sizes.split(',').map(Number)]
if (!names.every(name => known.includes(name)) || !sizes.every(size => Number.isInteger(size) && size >= 1)) {
  console.error(`Name only these groups: ${known.join(', ')}. --sizes takes positive whole numbers, such as 1,100.`)
  process.exit(2)
}

endAllAtExit()
const folder = await temporaryFolder()
const peer = await Peer.open({ id: 1, dataDir: join(folder, 'data'), clientPort: { host: '127.0.0.1', port: 0 } })
const link = await slowLink(peer.clientPort!.port)
await measure(
  { place: 'LevelDB', zk: await peer.client({ codec: json }), pageSource: peer },
  { port: `127.0.0.1:${peer.clientPort!.port}`, [SLOW]: `127.0.0.1:${(link.address() as AddressInfo).port}` },
)
link.close()
await peer.close()

async function onMember(place: string, store: string, servers?: Record<string, string>): Promise<void> {
  await using zk = await startMember(store)
  await measure({ place, zk, pageSource: zk }, servers)
}

const files = pathToFileURL(join(folder, 'store')).href
await onMember('file', files, { connect: files })
const postgres = await startPostgres()
if (typeof postgres === 'string') console.log(`PostgreSQL is ${postgres}`)
else await onMember('PostgreSQL', postgres.url)
if (names.includes('close')) await measureCloses(typeof postgres === 'string' ? undefined : postgres.url)
if (typeof postgres !== 'string') await postgres[Symbol.asyncDispose]()
await removeFolder(folder)
print('elapsed')
print('processor')
