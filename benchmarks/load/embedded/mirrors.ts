/** How fast a mirror inside a member is read. */
import { json, type Mirror, type Peer } from '../../../lib/index.ts'
import type { LocalLoad } from './local-reads.ts'

const ROOT = '/mirrored'
const NAMES = Array.from({ length: 1000 }, (_, n) => `service-${n}`)
/** The reader yields to the event loop after this many ms. */
const SLICE_MS = 10

export interface MirrorReads {
  readonly kind: 'mirror reads'
  readonly warmMs: number
  readonly ms: number
}

/** Reads as fast as one loop of an application can make them. */
export async function mirrorReads(peer: Peer, { warmMs, ms }: MirrorReads): Promise<LocalLoad> {
  await using client = await peer.client({ codec: json })
  await client.create(ROOT, undefined, { ifMissing: true })
  await Promise.all(NAMES.map((name, n) => client.set(`${ROOT}/${name}`, { retries: n }, { upsert: true })))
  const mirror: Mirror<{ readonly retries: number }> = await client.mirror(ROOT)
  await readFor(mirror, warmMs)
  return readFor(mirror, ms)
}

async function readFor(mirror: Mirror<{ readonly retries: number }>, ms: number): Promise<LocalLoad> {
  const cpu = process.cpuUsage()
  const begun = performance.now()
  let passes = 0
  while (performance.now() < begun + ms) {
    for (const until = performance.now() + SLICE_MS; performance.now() < until; passes++) readAll(mirror)
    await new Promise(resolve => setImmediate(resolve))
  }
  const { user, system } = process.cpuUsage(cpu)
  const reads = passes * NAMES.length
  return { perSecond: (reads * 1000) / (performance.now() - begun), serverCpuMs: (user + system) / 1000 / reads }
}

/** The sum keeps the reads from being optimised away. */
function readAll(mirror: Mirror<{ readonly retries: number }>): number {
  let sum = 0
  for (const name of NAMES) sum += mirror.get(name)!.retries
  return sum
}
