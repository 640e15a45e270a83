/** Reads and writes through ZooKeeper's protocol, spread over all servers. */
import { closedLoop, type Load, type Window } from './closed-loop.js'
import { filledPath } from './fill.js'
import { checkAndSet, create, get, NO_NODE, NODE_EXISTS, type RequestFrame, set, sync } from './requests.js'
import { Session } from './session.js'
import { pseudoRandom, VALUES, valueAt, valuesOf } from './values.js'

const ROOT = '/bench'
const KEYS = 1000
/** One connection in use keeps a server from batching, and very many measure the sockets. */
const CONNECTIONS_MAX = 16

export interface Calls extends Window {
  readonly kind: 'calls'
  readonly hosts: readonly string[]
  readonly operation: 'set' | 'get' | 'create' | 'check and set'
  readonly bytes: number
  /** The share of reads among the writes. @default 0 */
  readonly reads?: number
  /** @default min(inFlight, 16) */
  readonly connections?: number
  /** Znodes of fill.ts, over which the calls are spread. @default a thousand of its own */
  readonly filled?: number
}

/** Sessions with the servers, and the znodes that they call. */
export interface Caller {
  call(lane: number, done: (succeeded: boolean) => void): void
  close(): Promise<unknown>
}

export async function calls(job: Calls): Promise<Load> {
  const caller = await openCaller(job)
  const load = await closedLoop(job, caller.call)
  await caller.close()
  return load
}

export async function openCaller(job: Omit<Calls, 'kind' | 'pids' | 'warmMs' | 'ms'>): Promise<Caller> {
  const { hosts, inFlight, operation, bytes, reads = 0 } = job
  const count = Math.min(inFlight, job.connections ?? CONNECTIONS_MAX)
  const sessions = await Promise.all(Array.from({ length: count }, (_, at) => Session.open(hosts[at % hosts.length]!)))
  const paths = job.filled === undefined ? await prepare(sessions, bytes) : spread(job.filled)
  const readFrames = paths.map(path => get(path))
  const writes = writer(operation, paths, bytes)
  const random = pseudoRandom()
  return {
    call(lane, done) {
      const isRead = operation === 'get' || (reads > 0 && random() < reads)
      sessions[lane % count]!.send(isRead ? readFrames[Math.floor(random() * KEYS)]! : writes(), error =>
        done(error === 0),
      )
    },
    close: () => Promise.all(sessions.map(session => session.close())),
  }
}

/** Creates the znodes that are missing. Every server has them afterwards. */
async function prepare(sessions: readonly Session[], bytes: number): Promise<string[]> {
  const [first] = sessions
  await first!.call(create(ROOT, new Uint8Array(0)), NODE_EXISTS)
  const paths = Array.from({ length: KEYS }, (_, key) => `${ROOT}/${bytes}-${key}`)
  // A thousand failed creates before each turn would be a load of its own.
  const isThere = (await first!.call(get(paths.at(-1)!), NO_NODE)).length > 0
  if (!isThere) await Promise.all(paths.map((path, key) => first!.call(create(path, valueAt(bytes, key)), NODE_EXISTS)))
  await Promise.all(sessions.map(session => session.call(sync(ROOT))))
  return paths
}

/** As many of the filled znodes, at equal distances. */
const spread = (filled: number) =>
  Array.from({ length: KEYS }, (_, key) => filledPath(Math.floor((key * filled) / KEYS)))

/** Each call gives the next write, with another value than the one before. */
function writer(operation: Calls['operation'], paths: readonly string[], bytes: number): () => RequestFrame {
  let next = 0
  if (operation === 'create') {
    // Unlike any name of an earlier run against the same servers.
    const prefix = `${ROOT}/new-${process.pid}-${Date.now()}-`
    return () => create(`${prefix}${next}`, valueAt(bytes, next++))
  }
  const random = pseudoRandom()
  const frames = valuesOf(bytes).map(data => {
    const path = paths[Math.floor(random() * KEYS)]!
    return operation === 'check and set' ? checkAndSet(ROOT, 0, path, data) : set(path, data)
  })
  return () => frames[next++ % VALUES]!
}
