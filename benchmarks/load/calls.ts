/** Reads and writes through ZooKeeper's protocol, spread over all servers. */
import { closedLoop, type Load, type Window } from './closed-loop.ts'
import { create, get, NO_NODE, NODE_EXISTS, type RequestFrame, set, sync } from './requests.ts'
import { Session } from './session.ts'
import { pseudoRandom, VALUES, valueAt, valuesOf } from './values.ts'

const ROOT = '/bench'
const KEYS = 1000
/** One connection in use keeps a server from batching, and very many measure the sockets. */
const CONNECTIONS_MAX = 16

export interface Calls extends Window {
  readonly kind: 'calls'
  readonly hosts: readonly string[]
  readonly operation: 'set' | 'get'
  readonly bytes: number
  /** The share of reads among the writes. @default 0 */
  readonly reads?: number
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
  const count = Math.min(inFlight, CONNECTIONS_MAX)
  const sessions = await Promise.all(Array.from({ length: count }, (_, at) => Session.open(hosts[at % hosts.length]!)))
  const paths = await prepare(sessions, bytes)
  const readFrames = paths.map(path => get(path))
  const writes = writer(paths, bytes)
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

/** Each call gives the next write, with another value than the one before. */
function writer(paths: readonly string[], bytes: number): () => RequestFrame {
  let next = 0
  const random = pseudoRandom()
  const frames = valuesOf(bytes).map(data => set(paths[Math.floor(random() * KEYS)]!, data))
  return () => frames[next++ % VALUES]!
}
