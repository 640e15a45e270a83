/** Reads and writes from inside a member, as an application with its own peer makes them. */
import type { Client, Peer } from '../../../lib/index.js'
import { closedLoop, type Load, type Window } from '../closed-loop.js'
import { VALUES, valueAt, valuesOf } from '../values.js'

const ROOT = '/embedded'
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

/** Creates the znodes that are missing. */
export async function prepare(client: Client, bytes: number): Promise<string[]> {
  const paths = Array.from({ length: KEYS }, (_, key) => `${ROOT}/${bytes}-${key}`)
  await client.create(ROOT, undefined, { ifMissing: true })
  await Promise.all(paths.map((path, key) => client.create(path, valueAt(bytes, key), { ifMissing: true })))
  return paths
}
