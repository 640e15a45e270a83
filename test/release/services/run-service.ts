/**
 * Runs a service on three instances of one build, on virtual time. Processor time does not count.
 *
 * - The requests and their times depend only on the seed. They do not wait for each other, so a backlog can grow.
 * - The requests of an instance that dies do not count.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Build } from './builds.ts'
import { type Job, requests } from './requests.ts'
import type { Service } from './service.ts'

export interface Figures {
  readonly count: number
  /** With those that have not ended. */
  readonly failed: number
  readonly medianMs: number
  readonly p90Ms: number
}

interface Arrival {
  readonly load: number
  readonly atMs: number
  /** 0 is the leader. */
  readonly instance: number
  readonly key: number
  readonly otherKey: number
}

const EVENT_MS = 400
/** An instance dies in the first function that it runs between these times, so that it holds a lock or a ticket. */
const DEATH_MS = EVENT_MS + 40
const DEATH_MS_MAX = EVENT_MS + 140
/** How long requests may go on after the last has arrived. */
const DRAIN_MS = 10_000

/** The figures of each load. */
export async function runService(build: Build, service: Service, seed: number): Promise<Figures[]> {
  const ensemble = await build.openEnsemble(3, { seed, diskMs: service.diskMs })
  try {
    const { clock } = ensemble
    const ids = [0, 1, 2].map(at => 1 + ((ensemble.leader()! - 1 + at) % 3))
    const clients = await Promise.all(
      ids.map(id => ensemble.client<number>(id, { codec: build.json, onExpiry: 'renew' })),
    )
    const paths = Array.from({ length: Math.max(service.keys, 2) }, (_, key) => `/key-${key}`)
    await Promise.all([...paths, '/number', '/orders'].map(path => clients[0]!.create(path, 0)))
    const queues = clients.map(zk => new build.Queue(zk.withCodec<Job>(build.json), '/jobs'))
    const deliveries = new Map<number, () => void>()
    // A worker rejects when its instance ends. If it does so earlier, its jobs count as failed.
    if (service.loads.some(({ kind }) => kind.endsWith('job')))
      for (const queue of queues)
        queue.work(item => deliveries.get(item.value!.id)?.(), { concurrency: 8 }).catch(() => undefined)
    await ensemble.advance(100)

    const [began, endMs] = [clock.now(), service.durationMs + DRAIN_MS]
    const victim = victimOf(service)
    const kill = (): void => {
      if (victim !== undefined && ensemble.peers.has(ids[victim]!)) ensemble.kill(ids[victim]!)
    }
    clock.schedule(DEATH_MS_MAX, kill)
    const perform = async ({ load, instance, key, otherKey }: Arrival, id: number): Promise<unknown> => {
      const { kind, workMs, bytes, timeoutMs } = service.loads[load]!
      const { schedule } = ensemble.clockOf(ids[instance]!)
      return requests[kind]({
        build,
        zk: clients[instance]!,
        queue: queues[instance]!,
        paths,
        path: paths[key]!,
        other: paths[otherKey]!,
        job: { id, payload: 'x'.repeat(bytes) },
        options: { timeout: timeoutMs },
        work: async () => {
          if (instance === victim && clock.now() - began >= DEATH_MS) kill()
          if (workMs > 0) await new Promise<void>(resolve => schedule(workMs, resolve))
        },
        delivery: () => new Promise(resolve => deliveries.set(id, resolve)),
      })
    }
    const outcomes = service.loads.map((): Outcome[] => [])
    const counted = drawArrivals(service, seed).flatMap((arrival, id) => {
      const outcome = { ms: endMs - arrival.atMs, isOk: false }
      const end = (isOk: boolean) => () => Object.assign(outcome, { ms: clock.now() - began - arrival.atMs, isOk })
      const due = new Promise<void>(resolve => clock.schedule(arrival.atMs, resolve))
      const ended = due.then(() => perform(arrival, id)).then(end(true), end(false))
      if (arrival.instance === victim) return []
      outcomes[arrival.load]!.push(outcome)
      return ended
    })
    await ensemble.run(
      Promise.race([Promise.all(counted), new Promise<void>(resolve => clock.schedule(endMs, resolve))]),
    )
    return outcomes.map(figuresOf)
  } finally {
    await ensemble.close()
  }
}

function victimOf({ event }: Service): number | undefined {
  return event === 'leader dies' ? 0 : event.startsWith('follower dies') ? 1 : undefined
}

function drawArrivals(service: Service, seed: number): Arrival[] {
  const { loads, keys, durationMs, event } = service
  const random = new SeededRandom(seed, 'arrivals')
  const instances = [0, 1, 2]
  const survivors = instances.filter(each => each !== victimOf(service))
  const arrivals: Arrival[] = []
  for (const [load, { perSecond }] of loads.entries()) {
    const add = (atMs: number, instance = random.pick(atMs < DEATH_MS ? instances : survivors)): void => {
      const key = random.below(keys)
      arrivals.push({ load, atMs, instance, key, otherKey: (key + 1 + random.below(keys - 1)) % Math.max(keys, 2) })
    }
    for (let left = (perSecond * durationMs) / 1000; left > 0; left--) add(random.between(0, durationMs))
    if (event.endsWith('burst')) for (let left = perSecond / 2; left > 0; left--) add(EVENT_MS)
    if (event === 'bulk') for (let left = load === 0 ? 2 * perSecond : perSecond / 2; left > 0; left--) add(EVENT_MS, 1)
  }
  return arrivals
}

interface Outcome {
  readonly ms: number
  readonly isOk: boolean
}

function figuresOf(outcomes: readonly Outcome[]): Figures {
  const sorted = outcomes.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b)
  const quantile = (share: number): number => sorted[Math.floor(share * sorted.length)] ?? 0
  const failed = outcomes.filter(({ isOk }) => !isOk).length
  return { count: outcomes.length, failed, medianMs: quantile(0.5), p90Ms: quantile(0.9) }
}
