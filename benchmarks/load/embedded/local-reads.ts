/** Reads inside a member, without a socket: how fast can one loop of an application make them? */
import type { Client, Peer } from '../../../lib/index.ts'
import type { Window } from '../closed-loop.ts'
import { KEYS, prepare } from './embedded-calls.ts'

/** Local reads yield to the event loop after this many ms. */
const SLICE_MS = 10
/** On a busy machine the warm-up takes longer than it was given: the compiler counts calls. */
const WARM_PASSES = 200
/** The reads that have had those passes. Across threads they take seconds. */
const compiled = new Set<LocalReads['by']>()

/** Reads as fast as one loop of an application can make them. */
export interface LocalReads extends Omit<Window, 'pids'> {
  readonly kind: 'local reads'
  /** `view` reads synchronously, and ignores `inFlight`. */
  readonly by: 'Client.get' | 'view.get'
  readonly bytes: number
}

export interface LocalLoad {
  readonly perSecond: number
  /** Of the whole member, for one read. */
  readonly serverCpuMs: number
}

export async function localReads(peer: Peer, { by, bytes, inFlight, warmMs, ms }: LocalReads): Promise<LocalLoad> {
  await using client = await peer.client()
  const paths = await prepare(client, bytes)
  const slice = by === 'view.get' ? () => viewAll(peer, paths) : () => getAll(client, paths, inFlight)
  await repeat(slice, warmMs, compiled.has(by) ? 1 : WARM_PASSES)
  compiled.add(by)
  const cpu = process.cpuUsage()
  const begun = performance.now()
  const slices = await repeat(slice, ms)
  const { user, system } = process.cpuUsage(cpu)
  const reads = slices * KEYS
  return { perSecond: (reads * 1000) / (performance.now() - begun), serverCpuMs: (user + system) / 1000 / reads }
}

/** The sum keeps the reads from being optimised away. */
function viewAll({ view }: Peer, paths: readonly string[]): number {
  let sum = 0
  for (const path of paths) sum += view.get(path)!.data![0]!
  return sum
}

async function getAll(client: Client, paths: readonly string[], inFlight: number): Promise<void> {
  let next = 0
  const lane = async (): Promise<void> => {
    while (next < paths.length) await client.get(paths[next++]!)
  }
  await Promise.all(Array.from({ length: inFlight }, lane))
}

/** Runs for `ms`, and at least `passes` times. Resolves with the number of passes. */
async function repeat(work: () => unknown, ms: number, passes = 1): Promise<number> {
  const until = performance.now() + ms
  let count = 0
  while (performance.now() < until || count < passes) {
    const pauseAt = performance.now() + SLICE_MS
    for (; performance.now() < pauseAt; count++) await work()
    await new Promise(resolve => setImmediate(resolve))
  }
  return count
}
