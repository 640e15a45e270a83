/**
 * One kind of call through several client libraries, each with one session.
 * - They take turns in short slices, so a change in the machine's speed affects all of them.
 * - During a slice, the CPU time of this process is that of its library.
 */
import { openConnect } from '../clients/connect.ts'
import type { Done, Driver } from '../clients/driver.ts'
import { openNative } from '../clients/native.ts'
import { openNodeZooKeeperClient } from '../clients/node-zookeeper-client.ts'
import { mergeDistributions } from '../statistics.ts'
import { closedLoop, type Load, type Window } from './closed-loop.ts'
import { create, NODE_EXISTS } from './requests.ts'
import { Session } from './session.ts'

const drivers = {
  connect: openConnect,
  'node-zookeeper-client': openNodeZooKeeperClient,
  'zookeeper-native': openNative,
} as const

export type Library = keyof typeof drivers

/** `ms` and `warmMs` are for each library. */
export interface ClientCalls extends Window {
  readonly kind: 'clientCalls'
  readonly libraries: readonly Library[]
  readonly host: string
  readonly operation: 'get' | 'exists' | 'children' | 'set' | 'create' | 'multi' | 'watch'
  readonly bytes: number
}

const KEYS = 100
/** A slice takes this long, plus one millisecond for each call in flight. */
const SLICE_MS = 100
/** The part of that time before a slice, in which the calls in flight spread out. */
const RUN_UP = 0.25

type Call = (lane: number, done: Done) => void

/** Resolves with one load for each library, in their order. */
export async function clientCalls(job: ClientCalls): Promise<Load[]> {
  const opened = await Promise.all(job.libraries.map(library => open(job, library)))
  try {
    const turns = opened.map(({ call }) => ({ call, slices: [] as Load[] }))
    const run = (call: Call, warmMs: number, ms: number) =>
      closedLoop({ ...job, warmMs, ms }, (lane, done) => call(lane, error => done(!error)))
    for (const { call } of turns) await run(call, 0, job.warmMs)
    const count = Math.ceil(job.ms / (SLICE_MS + job.inFlight))
    const ms = job.ms / count
    const order = [...turns]
    for (let slice = 0; slice < count; slice++)
      for (const { call, slices } of order.reverse()) slices.push(await run(call, RUN_UP * ms, ms))
    return turns.map(({ slices }) => joined(slices))
  } finally {
    await Promise.all(opened.map(({ zk }) => zk.close()))
  }
}

/** Each library has znodes of its own, so that its writes reach no watcher of another. */
async function open(job: ClientCalls, library: Library): Promise<{ zk: Driver; call: Call }> {
  const data = Buffer.alloc(job.bytes, 'x')
  const root = `/clients-${Object.keys(drivers).indexOf(library)}-${job.bytes}`
  const keys = Array.from({ length: KEYS }, (_, key) => `${root}/key-${key}`)
  const session = await Session.open(job.host)
  // The answer is empty for a znode that exists. Failed creates of long values would keep the servers busy.
  const isNew = (await session.call(create(root, data), NODE_EXISTS)).length > 0
  if (isNew) await Promise.all(keys.map(path => session.call(create(path, data))))
  await session.close()
  const zk = await drivers[library](job.host)
  return { zk, call: await callOf(job, zk, root, keys, data) }
}

/** Slices of equal length as one load. A median would leave out those with a full garbage collection. */
function joined(slices: readonly Load[]): Load {
  const answered = slices.filter(({ perSecond }) => perSecond > 0)
  const sum = (of: (slice: Load) => number) => answered.reduce((total, slice) => total + of(slice), 0)
  const rates = sum(({ perSecond }) => perSecond)
  return {
    perSecond: rates / slices.length,
    errors: slices.reduce((total, { errors }) => total + errors, 0),
    serverCpuMs: sum(({ perSecond, serverCpuMs }) => perSecond * serverCpuMs) / rates,
    loadCpuMs: sum(({ perSecond, loadCpuMs }) => perSecond * loadCpuMs) / rates,
    latencies: mergeDistributions(answered.map(({ latencies }) => latencies)),
  }
}

async function callOf(job: ClientCalls, zk: Driver, root: string, keys: string[], data: Buffer): Promise<Call> {
  let calls = 0
  const nextKey = () => keys[calls++ % KEYS]!
  switch (job.operation) {
    case 'get':
      return (_, done) => zk.get(nextKey(), done)
    case 'exists':
      return (_, done) => zk.exists(nextKey(), done)
    case 'children':
      return (_, done) => zk.children(root, done)
    case 'set':
      return (_, done) => zk.set(nextKey(), data, done)
    case 'multi':
      return (_, done) => zk.checkAndSet!(root, nextKey(), data, done)
    case 'create':
      return (lane, done) => {
        const path = `${root}/new-${lane}`
        zk.create(path, data, error => (error ? done(error) : zk.delete(path, done)))
      }
    case 'watch':
      return setAndSee(zk, keys.slice(0, job.inFlight), data)
  }
}

/** Each lane sets a znode of its own, and waits until the watcher has read the new data. */
async function setAndSee(zk: Driver, keys: readonly string[], data: Buffer): Promise<Call> {
  const waiting: Done[] = []
  const firstRead = (path: string, lane: number) =>
    new Promise(resolve => {
      waiting[lane] = resolve
      zk.follow(path, () => waiting[lane]!())
    })
  await Promise.all(keys.map(firstRead))
  return (lane, done) => {
    waiting[lane] = done
    zk.set(keys[lane]!, data, error => error && done(error))
  }
}
