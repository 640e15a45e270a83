/**
 * The loads of `topic` and `rate-limiter`. Each member runs them as an application, on its own peer or on Redis.
 * The members begin at one moment of the monotonic clock, which they share.
 */
import { setImmediate, setTimeout } from 'node:timers/promises'
import { type Peer, text } from '../../../lib/index.ts'
import { RateLimiter, Topic } from '../../../lib/recipes/index.ts'
import { monotonicMs } from '../../machine.ts'
import { flexibleLimiter, openRedis } from '../../redis-clients.ts'
import { distribution } from '../../statistics.ts'
import { closedLoop, type Load, type Window } from '../closed-loop.ts'

export interface FleetLoad extends Window {
  /** Of the topic or limiter. Each measurement has a new one. */
  readonly name: string
  readonly startAt: number
  /** Without it, the member uses its own peer. */
  readonly redisPort: number | undefined
}

export interface Decisions extends FleetLoad {
  readonly kind: 'decisions'
  readonly limit: number
  /** How many keys all members use in turn. With 0, each decision has a new key. */
  readonly keys: number
  readonly durable: boolean
}

export interface Messages extends FleetLoad {
  readonly kind: 'messages'
}

export interface Deliveries {
  /** The messages a second that this member got. */
  readonly perSecond: number
  /** From the call of the publisher to this subscriber, in ms at `QUANTILES`. */
  readonly latencies: readonly number[]
  /** The messages that gaps counted. */
  readonly missed: number
}

const WINDOW_MS = 60_000
const MESSAGE_BYTES = 100

export async function decisions(peer: Peer, job: Decisions): Promise<Load> {
  const { take, close } = await openLimiter(peer, job)
  // Otherwise the members would ask for each key at the same moment.
  let turn = Math.floor(Math.random() * job.keys)
  const load = await loadOf(job, async () => {
    // A request arrives by I/O. Without a turn of the event loop, decisions in memory would block the peer.
    await setImmediate()
    await take(job.keys === 0 ? `${process.pid}-${turn++}` : `${turn++ % job.keys}`)
  })
  await close()
  return load
}

/** With `inFlight` 0, the member only subscribes. */
export async function messages(peer: Peer, job: Messages): Promise<Deliveries> {
  const from = job.startAt + job.warmMs
  const latencies: number[] = []
  let missed = 0
  const received = (message: string): void => {
    const now = monotonicMs()
    if (now >= from && now < from + job.ms) latencies.push(now - Number(message))
  }
  const { publish, close } = await openTopic(peer, job, received, count => {
    missed += count
  })
  if (job.inFlight > 0) await loadOf(job, () => publish(`${monotonicMs()}`.padEnd(MESSAGE_BYTES)))
  await setTimeout(Math.max(0, from + job.ms - monotonicMs()))
  await close()
  return { perSecond: (latencies.length * 1000) / job.ms, latencies: distribution(latencies), missed }
}

async function loadOf(job: FleetLoad, call: () => Promise<unknown>): Promise<Load> {
  await setTimeout(Math.max(0, job.startAt - monotonicMs()))
  const load = await closedLoop(job, (_, done) =>
    call().then(
      () => done(true),
      () => done(false),
    ),
  )
  if (load.errors > 0) throw new Error(`${load.errors} calls of ${job.name} failed`)
  return load
}

async function openLimiter(peer: Peer, { name, limit, durable, inFlight, redisPort }: Decisions) {
  if (redisPort === undefined) {
    const zk = await peer.client()
    const timeout = durable ? 30_000 : undefined
    const options = { limit, windowMs: WINDOW_MS, durable, whenUnavailable: 'throw', timeout } as const
    const limiter = new RateLimiter(zk, `/limits/${name}`, options)
    return { take: (key: string): Promise<unknown> => limiter.take(key), close: (): Promise<unknown> => zk.close() }
  }
  const redis = await openRedis(redisPort, inFlight)
  const limiter = flexibleLimiter(redis, name, limit, WINDOW_MS)
  const take = (key: string): Promise<unknown> =>
    limiter.consume(key).catch(refusal => {
      if (refusal instanceof Error) throw refusal
    })
  return { take, close: () => redis.quit() }
}

async function openTopic(
  peer: Peer,
  { name, inFlight, redisPort }: Messages,
  received: (message: string) => void,
  missed: (count: number) => void,
): Promise<{ publish(message: string): Promise<unknown>; close(): Promise<unknown> }> {
  if (redisPort === undefined) {
    const zk = await peer.client({ codec: text })
    const topic = new Topic(zk, `/topics/${name}`)
    topic.messages$().subscribe(record => {
      if (record.type === 'message') received(record.value)
      else if (record.type === 'gap') missed(record.missed ?? 0)
    })
    return { publish: message => topic.publish(message), close: () => zk.close() }
  }
  const [publisher, subscriber] = [await openRedis(redisPort, inFlight), await openRedis(redisPort, 1)]
  subscriber.on('message', (_, message) => received(message))
  await subscriber.subscribe(name)
  return {
    publish: message => publisher.publish(name, message),
    close: () => Promise.all([publisher.quit(), subscriber.quit()]),
  }
}
