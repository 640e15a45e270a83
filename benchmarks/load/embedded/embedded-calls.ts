/** Reads and writes from inside a member, as an application with its own peer makes them. */
import type { Client, Peer } from '../../../lib/index.ts'
import { threadClock } from '../../machine.ts'
import { closedLoop, type Load, type Window } from '../closed-loop.ts'
import { openLoop, type Pace } from '../open-loop.ts'
import { PACED_BYTES, type PacedLoad } from '../paced-writes.ts'
import { VALUES, valueAt, valuesOf } from '../values.ts'

const ROOT = '/embedded'
const PACED = '/paced'
export const KEYS = 1000
const CLIENTS_MAX = 16

export interface EmbeddedCalls extends Window {
  readonly kind: 'calls'
  readonly operation: 'set' | 'get'
  readonly bytes: number
}

export async function embeddedCalls(peer: Peer, job: EmbeddedCalls): Promise<Load> {
  const clients = await Promise.all(Array.from({ length: Math.min(CLIENTS_MAX, job.inFlight) }, () => peer.client()))
  // As an application gives them: not Buffers, and each with memory of its own.
  const values = valuesOf(job.bytes).map(value => new Uint8Array(value))
  const paths = await prepare(clients[0]!, job.bytes)
  let turn = 0
  const load = await closedLoop(job, (lane, done) => {
    const client = clients[lane % clients.length]!
    const path = paths[turn % KEYS]!
    const data = values[turn++ % VALUES]!
    const call: Promise<unknown> = job.operation === 'set' ? client.set(path, data) : client.get(path)
    call.then(
      () => done(true),
      () => done(false),
    )
  })
  await Promise.all(clients.map(client => client.close()))
  return load
}

export interface EmbeddedPacedWrites extends Pace {
  readonly kind: 'paced writes'
  readonly pids: readonly number[]
}

/** As `pacedWrites`. */
export async function embeddedPacedWrites(peer: Peer, job: EmbeddedPacedWrites): Promise<PacedLoad> {
  await using client = await peer.client()
  const values = Array.from({ length: job.count }, (_, index) => new Uint8Array(valueAt(PACED_BYTES, index + 1)))
  await client.create(PACED, valueAt(PACED_BYTES, 0), { ifMissing: true })
  const cpuMs = threadClock(job.pids)
  const latencies = await openLoop(job, (index, done) => {
    client.set(PACED, values[index]!).then(
      () => done(true),
      () => done(false),
    )
  })
  return { latencies, serverCpuMs: cpuMs() / job.count }
}

/** Creates the znodes that are missing. */
export async function prepare(client: Client, bytes: number): Promise<string[]> {
  const paths = Array.from({ length: KEYS }, (_, key) => `${ROOT}/${bytes}-${key}`)
  await client.create(ROOT, undefined, { ifMissing: true })
  await Promise.all(paths.map((path, key) => client.create(path, valueAt(bytes, key), { ifMissing: true })))
  return paths
}
