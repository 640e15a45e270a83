/** A mirror inside a member: how fast is it read, and how soon do many subscribers of one value have a change? */
import { json, type Mirror, makeCodec, type Peer } from '../../../lib/index.js'
import type { LocalLoad } from './local-reads.js'

const ROOT = '/mirrored'
const NAMES = Array.from({ length: 1000 }, (_, n) => `service-${n}`)
/** The reader yields to the event loop after this many ms. */
const SLICE_MS = 10
/** The simulated work of a subscriber for each value. */
const WORK_MS = 0.01

export interface MirrorReads {
  readonly kind: 'mirror reads'
  readonly warmMs: number
  readonly ms: number
}

export interface MirrorSubscribers {
  readonly kind: 'mirror subscribers'
  /** Subscriptions to `value$` of one znode. Each works for `WORK_MS`. */
  readonly subscribers: number
  readonly changes: number
}

/** One value a change. */
export interface MirrorDelivery {
  /** From the call to the last subscriber, in ms. */
  readonly last: readonly number[]
  /** The longest time in which the event loop had no turn, in ms. */
  readonly pause: readonly number[]
  /** How often the value was decoded for all subscribers. */
  readonly decoded: readonly number[]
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

export async function mirrorSubscribers(
  peer: Peer,
  { subscribers, changes }: MirrorSubscribers,
): Promise<MirrorDelivery> {
  let decoded = 0
  const codec = makeCodec<number>('counting', json.encode, bytes => {
    decoded++
    return json.decode(bytes)
  })
  await using client = await peer.client({ codec })
  await client.set(ROOT, 0, { upsert: true })
  const mirror = await client.mirror(ROOT)
  let notified = 0
  let allNotified = (): void => undefined
  let value = 0
  for (let n = 0; n < subscribers; n++) {
    mirror.value$().subscribe(now => {
      if (now !== value) return
      for (const until = performance.now() + WORK_MS; performance.now() < until; );
      if (++notified === subscribers) allNotified()
    })
  }
  const delivery = { last: [] as number[], pause: [] as number[], decoded: [] as number[] }
  while (delivery.last.length < changes) {
    notified = 0
    decoded = 0
    value++
    const isOver = new Promise<void>(resolve => {
      allNotified = resolve
    })
    const longest = longestPause(isOver)
    const begun = performance.now()
    await Promise.all([client.set(ROOT, value), isOver])
    delivery.last.push(performance.now() - begun)
    delivery.pause.push(await longest)
    delivery.decoded.push(decoded)
  }
  return delivery
}

/** The longest time between two turns of the event loop, until a promise settles. */
async function longestPause(until: Promise<void>): Promise<number> {
  let isOver = false
  until.then(() => {
    isOver = true
  })
  let longest = 0
  for (let last = performance.now(); !isOver; ) {
    await new Promise(resolve => setImmediate(resolve))
    const now = performance.now()
    longest = Math.max(longest, now - last)
    last = now
  }
  return longest
}
