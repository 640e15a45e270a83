/** One instance of a service, as a process. service.ts starts it, and calls its steps. A failed call ends it. */
import { setTimeout as pause } from 'node:timers/promises'
import { Latencies } from '../../../lib/cli/bench/latencies.ts'
import { closedLoop, monotonicMs, openLoop } from '../../../lib/cli/bench/loops.ts'
import type { ownProducts } from './own-products.ts'
import { peerProducts } from './peer-products.ts'
import { type OpenProduct, RETRY_MS, type Shared, type UpdateKind } from './product.ts'

export type ProductName = keyof typeof ownProducts | keyof typeof peerProducts
export type Steps = typeof steps

export interface Pace {
  /** No call begins after this time. */
  readonly ms: number
  readonly inFlight?: number
  /** After each call. */
  readonly pauseMs?: number
  readonly callsMax?: number
}

/** A setting or an item has the time of its call as its value. */
export interface Arrival {
  readonly sentAt: number
  readonly at: number
}

process.on('disconnect', () => process.exit())
const [productName, place, position] = process.argv.slice(2) as [ProductName, string, string]
const arrivals: Arrival[] = []
const arrived = (sentAt: number) => void (sentAt > 0 && arrivals.push({ sentAt, at: monotonicMs() }))
// The memory of another product's instance must not include vivarium.
const products: Partial<Record<ProductName, OpenProduct>> =
  productName in peerProducts ? peerProducts : (await import('./own-products.ts')).ownProducts
const product = await products[productName]!(place, arrived)
let put: (value: number) => Promise<unknown>
let shared: Shared | undefined
let names = 0

const newLock = async () => (await product.lock(`order-${process.pid}-${++names}`))()

async function repeat({ ms, inFlight = 1, pauseMs, callsMax = Infinity }: Pace, call: () => Promise<unknown>) {
  const [began, cpu] = [monotonicMs(), process.cpuUsage()]
  const latencies = new Latencies()
  let calls = 0
  const isOver = (now: number) => now >= began + ms || calls >= callsMax
  await closedLoop(inFlight, isOver, async (since, done) => {
    calls++
    await call()
    latencies.record(monotonicMs() - since)
    if (pauseMs !== undefined) await pause(pauseMs)
    done()
  })
  const [tookMs, { user, system }] = [monotonicMs() - began, process.cpuUsage(cpu)]
  return { calls, tookMs, cpuMs: (user + system) / 1000, medianMs: latencies.at(0.5), longestMs: latencies.at(1) }
}

/**
 * Each step takes 5 locks of new names and sets 20 values of 1 KiB. After `work`, it also puts an item.
 * Resolves with the errors of the calls that have failed.
 */
async function steady({ steps: count, stepMs }: { readonly steps: number; readonly stepMs: number }) {
  const began = monotonicMs()
  const failures: string[] = []
  const write = (_: unknown, at: number) =>
    product.write!(`value-${position}-${at}`, ''.padEnd(1024, `${Math.random()}`))
  for (let step = 1; step <= count; step++) {
    const calls = [...Array.from({ length: 5 }, newLock), ...Array.from({ length: 20 }, write), put?.(0)]
    for (const call of await Promise.allSettled(calls)) if (call.status === 'rejected') failures.push(`${call.reason}`)
    await pause(Math.max(0, began + step * stepMs - monotonicMs()))
  }
  return failures
}

/**
 * Resolves with the mean time of a read. The reads have a schedule, because reads in a row would mostly fall between
 * the locks.
 */
async function readsBesideLocks(ms: number, readsPerSecond: number, locksPerSecond: number): Promise<number> {
  const atRate = (perSecond: number, call: () => Promise<unknown>) =>
    openLoop({ perSecond, count: Math.ceil((perSecond * ms) / 1000) }, (_, done) => void call().then(done))
  const times: number[] = []
  const read = async () => {
    const began = monotonicMs()
    await product.read()
    times.push(monotonicMs() - began)
  }
  await Promise.all([atRate(readsPerSecond, read), atRate(locksPerSecond, newLock)])
  return times.reduce((sum, each) => sum + each) / times.length
}

/**
 * Resolves with the time of the first write that succeeds. Each attempt begins without a wait for the earlier ones,
 * because one that has gone to a dead leader may hang until a timeout.
 */
function nextWrite(): Promise<number> {
  const [key, value] = [`key-${position}-0`, ''.padEnd(100, 'x')]
  return new Promise(resolve => {
    const succeeded = (): void => {
      clearInterval(timer)
      resolve(monotonicMs())
    }
    const attempt = () => product.write!(key, value).then(succeeded, () => {}) // a later attempt makes up for it
    const timer = setInterval(attempt, RETRY_MS)
    void attempt()
  })
}

const steps = {
  steady,
  nextWrite,
  readsBesideLocks,
  /** One call is `count` reads, because one is shorter than a look at the clock. Each is awaited. */
  async sharedReads(pace: Pace, count: number) {
    shared ??= await product.share!()
    const { read } = shared
    return repeat(pace, async () => {
      for (let done = 0; done < count; done++) await read()
    })
  },
  /** Resolves with the kinds that the product has. */
  async share(): Promise<UpdateKind[]> {
    shared ??= await product.share!()
    return (['update', 'batchedUpdate', 'increment'] as const).filter(kind => kind in shared!)
  },
  sharedUpdates: (pace: Pace, kind: UpdateKind) => repeat(pace, shared![kind]!),
  close: () => product.close?.(),
  /** Takes and releases locks. Without `name`, each has a new one. */
  locks: (pace: Pace, name?: string) =>
    repeat(pace, async () => (await product.lock(name ?? `order-${process.pid}-${++names}`))()),
  /** Resolves with the time of the grant. */
  hold: (name: string) => product.lock(name).then(monotonicMs),
  reads: (pace: Pace) => repeat(pace, () => product.read()),
  updates: (pace: Pace) => repeat(pace, () => product.update!()),
  sets: (pace: Pace) => repeat(pace, () => product.set(monotonicMs())),
  /** Of 100 bytes, to one key for each call in flight. */
  writes: (pace: Pace) =>
    repeat(pace, () =>
      product.write!(`key-${position}-${++names % (pace.inFlight ?? 1)}`, ''.padEnd(100, `${Math.random()}`)),
    ),
  async work(concurrency: number) {
    put ??= await product.queue!(arrived, concurrency)
  },
  puts: (pace: Pace) => repeat(pace, () => put(monotonicMs())),
  /** Those since the last call. */
  arrivals: () => arrivals.splice(0),
  ensemble: () => product.ensemble?.(),
}

process.on('message', async ([step, ...given]: [keyof Steps, ...unknown[]]) => {
  process.send!({ result: await Reflect.apply(steps[step], undefined, given) })
})
process.send!({})
