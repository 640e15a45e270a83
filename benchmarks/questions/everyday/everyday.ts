/** Question: how fast are locks, settings and queues? It reads no `/proc`, so it does not need Linux. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePorts } from '../../../lib/cli/bench/free-ports.ts'
import { startBucket } from '../../../test/support/stores/bucket.ts'
import { type ContestOptions, inTurns } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { type Ensemble, LOOPBACK, leaderLast, THREE_VOTERS } from '../../ensembles/ensemble.ts'
import { startEtcd } from '../../ensembles/etcd.ts'
import { startPostgres } from '../../ensembles/postgres.ts'
import { startRedis, whyNoRedis } from '../../ensembles/redis.ts'
import { vivariumProgram } from '../../ensembles/vivarium.ts'
import { startZooKeeper } from '../../ensembles/zookeeper.ts'
import { clientVersion, whyNoClients } from '../../peers/clients.ts'
import { removeFolder, temporaryFolder } from '../../processes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { settle } from '../../settling.ts'
import { formerInstance } from './former.ts'
import type { ProductName } from './instance.ts'
import { type Measurement, measurements, withRows } from './measurements.ts'
import { Service } from './service.ts'

export type ServiceName = ProductName | 'former'

const FAR_STORE_MS = 30

const AT_A_CRASH: Readonly<Record<ServiceName, string>> = {
  'file-store': 'writes wait for a store in a directory; a crash of any or all instances loses no write',
  former: 'as file-store, with the package of --former',
  's3-store': `as file-store, with an S3 store whose answers take ${FAR_STORE_MS} ms`,
  'postgres-store': 'as file-store, with the store in a PostgreSQL server of its own',
  disks: 'data directories and no store; a crash of any or all instances loses no write',
  'disks-store': 'as disks, with a store in a PostgreSQL server of its own, and a history of /config',
  bare: 'as file-store, but a lock is only a create and a delete, without a wait queue or a fence',
  ZooKeeper: 'three more servers; a crash of any or all loses no write',
  etcd: 'three more servers; a crash of any or all loses no write',
  PostgreSQL: 'one more server; its crash stops all calls and frees every lock, while the holders still work',
  Redis: 'one more server, nothing on disk; its crash stops all calls, and loses every lock, setting and item',
}
const WITHOUT_QUEUE: readonly Contestant[] = ['bare', 'ZooKeeper', 'etcd', 'PostgreSQL']
const WITHOUT_SHARED_VALUE: readonly Contestant[] = ['former', 'bare']
const WITHOUT_UPDATE: readonly Contestant[] = ['ZooKeeper']
/** For the last contestant's work in the background. */
const REST_MS = 200

/** A product that is ready for its instances. */
interface Prepared {
  readonly name: ServiceName
  readonly places: readonly string[]
  readonly programs: readonly string[]
  /** The program of its instances, if it is not this build's. */
  readonly instance?: string
  readonly servers?: Ensemble
  /** Of its servers. */
  pids?(): readonly number[]
  stop?(): PromiseLike<void>
}

export const everyday: FreshQuestion = {
  name: 'everyday',
  title: 'How fast are reads, locks, settings and queues in three instances of a service?',
  askFresh: options =>
    withServices(
      [...variants(options, 'disks', 'bare'), 'file-store', 'etcd', 'PostgreSQL', 'Redis'],
      options,
      async services => {
        const figures: Figure[] = []
        for (const each of withRows(measurements, options.rows))
          figures.push(...(await measure('everyday', each, services, options)))
        return figures
      },
    ),
}

/** Only `--full` measures these. */
export const variants = ({ full }: ContestOptions, ...names: ServiceName[]) => (full ? names : [])

/** Runs a service for each of these products that is installed, until `ask` has ended. */
export async function withServices(
  names: readonly ServiceName[],
  options: ContestOptions,
  ask: (
    services: ReadonlyMap<ServiceName, Service>,
    serverPids: (name: ServiceName) => readonly number[],
  ) => Promise<Figure[]>,
): Promise<Figure[]> {
  const { progress, lineUp } = options
  progress('starting the services')
  const folder = await temporaryFolder()
  const own = (['file-store', 'bare'] as const)
    .filter(name => names.includes(name))
    .map((name): Prepared => ({ name, places: [join(folder, name)], programs: [vivariumProgram()] }))
  if (names.includes('disks'))
    own.push({ name: 'disks', places: await onDisks(join(folder, 'disks')), programs: [vivariumProgram()] })
  if (names.includes('s3-store')) {
    const bucket = await startBucket({ delayMs: FAR_STORE_MS })
    const stop = async () => bucket[Symbol.dispose]()
    own.push({ name: 's3-store', places: ['s3://bucket/benchmark'], programs: [vivariumProgram()], stop })
  }
  for (const name of (['postgres-store', 'disks-store'] as const).filter(each => names.includes(each))) {
    const database = await startPostgres()
    if (typeof database === 'string') lineUp?.absent.add(`PostgreSQL is ${database}`)
    else {
      const places = name === 'disks-store' ? await onDisks(join(folder, name), database.url) : [database.url]
      own.push({ name, places, programs: [vivariumProgram(), database.program], stop: database[Symbol.asyncDispose] })
    }
  }
  if (options.former !== undefined) {
    const place = join(folder, 'former')
    const { program, version } = await formerInstance(options.former, place)
    own.push({ name: 'former', places: [place], programs: [`former is vivarium ${version}`], instance: program })
  }
  const peers = options.alone ? [] : await startPeers(names, folder, options)
  const products = [...own, ...peers.filter(each => typeof each !== 'string')]
  for (const each of peers) if (typeof each === 'string') lineUp?.absent.add(each)
  for (const program of products.flatMap(each => each.programs)) lineUp?.programs.add(program)
  for (const { name } of products) lineUp?.notes.add(`${name}: ${AT_A_CRASH[name]}`)
  const services = new Map<ServiceName, Service>()
  try {
    for (const { name, places, instance: program, servers } of products)
      services.set(name, await Service.start(name === 'former' ? 'file-store' : name, places, { program, servers }))
    return await ask(services, who => products.find(({ name }) => name === who)?.pids?.() ?? [])
  } finally {
    for (const service of services.values()) await service[Symbol.asyncDispose]()
    for (const product of products) await product.stop?.()
    await removeFolder(folder)
  }
}

/** The variables of three members. With a store, they keep the history that the example deployments keep. */
async function onDisks(folder: string, store?: string): Promise<string[]> {
  const ports = await freePorts(3)
  const shared =
    store === undefined
      ? { VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(',') }
      : { VIVARIUM_STORE: store, VIVARIUM_HISTORY_PATHS: '/config' }
  return ports.map(port =>
    JSON.stringify({ ...shared, VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_DATA_DIR: join(folder, `${port}`) }),
  )
}

/** Each resolves with the reason if its product is left out. */
const PEERS = {
  async ZooKeeper(folder, { zookeeper }) {
    const servers = await startZooKeeper(folder, THREE_VOTERS, LOOPBACK, zookeeper)
    return withClient('ZooKeeper', servers, 'node-zookeeper-client')
  },
  etcd: async (folder, { etcd }) => withClient('etcd', await startEtcd(folder, THREE_VOTERS, LOOPBACK, etcd), 'etcd3'),
  async PostgreSQL() {
    const server = await startPostgres()
    if (typeof server === 'string') return `PostgreSQL is ${server}`
    const programs = [server.program, clientVersion('pg')]
    return { name: 'PostgreSQL', places: [server.url], programs, stop: server[Symbol.asyncDispose] }
  },
  async Redis() {
    const server = whyNoRedis()[0] ?? (await startRedis())
    if (typeof server === 'string') return server
    const programs = [server.program, ...['redis-semaphore', 'bullmq'].map(clientVersion)]
    return { name: 'Redis', places: [`${server.port}`], programs, pids: server.pids, stop: server[Symbol.asyncDispose] }
  },
} satisfies Record<string, (folder: string, options: ContestOptions) => Promise<Prepared | string>>

async function withClient(name: ServiceName, servers: Ensemble | string, client: string): Promise<Prepared | string> {
  if (typeof servers === 'string') return `${name} is ${servers}`
  const programs = [servers.program, clientVersion(client)]
  return { name, places: await leaderLast(servers), programs, servers, pids: servers.pids, stop: servers.stop }
}

/** A text is the reason why a peer is left out. */
async function startPeers(names: readonly string[], folder: string, options: ContestOptions) {
  if (whyNoClients().length > 0) return whyNoClients()
  const peers: (Prepared | string)[] = []
  for (const [name, start] of Object.entries(PEERS).filter(([name]) => names.includes(name))) {
    await mkdir(join(folder, name))
    peers.push(await start(join(folder, name), options))
  }
  return peers
}

/** @param table its name, with which the ids of its figures begin */
export async function measure(
  table: string,
  { rows, once, warmSpan, warmRate, needsQueue, needsSharedValue, needsUpdate, run }: Measurement,
  services: ReadonlyMap<Contestant, Service>,
  { ms, rounds, settleMs, progress, elections }: ContestOptions,
): Promise<Figure[]> {
  const able = [...services]
    .filter(([who]) => !needsQueue || !WITHOUT_QUEUE.includes(who))
    .filter(([who]) => !needsSharedValue || !WITHOUT_SHARED_VALUE.includes(who))
    .filter(([who]) => !needsUpdate || !WITHOUT_UPDATE.includes(who))
  const turns = <T>(work: (service: Service) => Promise<T>) => {
    const turnOf = (service: Service) => (step: string) =>
      elections.during(step, services, () => pause(REST_MS).then(() => work(service)))
    return new Map(able.map(([who, service]) => [who, turnOf(service)]))
  }
  const [, title] = rows[0]!
  // Without /proc the servers' CPU time is unknown. Under full load, the time of an operation falls with it.
  const sample = async (service: Service) => {
    const perSecond = (await warmRate?.(service, ms)) ?? (await run(service, ms))[0]!
    return { perSecond, serverCpuMs: 1000 / perSecond, compiling: 0 }
  }
  const warmUp = async (service: Service) => {
    if (warmSpan !== undefined) return settle(() => sample(service), { span: warmSpan, msMax: settleMs })
    await run(service, ms)
    return undefined
  }
  const settlings = once ? undefined : await inTurns({ progress, rounds: 1 }, `${title} · warm-up`, turns(warmUp))
  const results = await inTurns(
    { progress, rounds: once ? 1 : rounds },
    title,
    turns(service => run(service, ms)),
  )
  const figures = rows.flatMap(([id, what, unit], index) =>
    [...results].map(([who, values]): Figure => {
      const settling = settlings?.get(who)?.[0]
      const better = unit === '/s' ? 'higher' : 'lower'
      return {
        id: `${table}-${id}`,
        table,
        what,
        who,
        unit,
        better,
        ...(settling && { isSettled: settling.isSettled }),
        rounds: values.map(each => each[index]!),
      }
    }),
  )
  return figures.filter(figure => !figure.rounds.every(Number.isNaN))
}
