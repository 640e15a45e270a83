/** One process of main.ts. Its arguments are the built checkout whose library it runs, and its place in the fleet. */
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type * as Library from '../../lib/index.ts'
import type * as Recipes from '../../lib/recipes/index.ts'
import type * as Tcp from '../../transports/tcp/index.ts'

/** 1 to 3 are voters, 4 is a standby, and 5 a client of `connect()`. */
export interface Place {
  readonly id: number
  /** Those of the four members, and then the client port of member 1. */
  readonly ports: readonly number[]
  readonly folder: string
}

export type Order =
  | { readonly kind: 'locks'; readonly perSecond: number }
  | { readonly kind: 'broadcasts'; readonly ms: number }
  | {
      readonly kind: 'requests'
      readonly ms: number
      /** They take turns. */
      readonly to: readonly number[]
      readonly inFlight: number
      /** Each request follows a write of its caller at once. The write is not timed. */
      readonly afterWrite: boolean
    }

export interface Result {
  readonly count: number
  /** The sum of the calls' times. */
  readonly callsMs: number
  readonly elapsedMs: number
}

const load = (entry: string) => import(pathToFileURL(join(process.argv[2]!, 'dist', entry, 'index.js')).href)
const { Peer, connect, text }: typeof Library = await load('lib')
const { Bus, Lock }: typeof Recipes = await load('lib/recipes')
const { tcp }: typeof Tcp = await load('transports/tcp')
const { id, ports, folder }: Place = JSON.parse(process.argv[3]!)
const VALUE = 'x'.repeat(100)
const options = { codec: text, timeout: 60_000 }

async function openMember() {
  const members = Object.fromEntries(
    [1, 2, 3, 4].map(each => {
      const address = `tcp://127.0.0.1:${ports[each - 1]}`
      return [each, each === 4 ? { address, role: 'observer' as const } : address]
    }),
  )
  const own = { id, members, dataDir: join(folder, `${id}`), transport: tcp({ port: ports[id - 1]! }) }
  const peer = await Peer.open({ ...own, thread: true, ...(id === 1 && { clientPort: { port: ports[4]! } }) })
  return peer.client(options)
}

const zk = id === 5 ? await connect(`127.0.0.1:${ports[4]}`, options) : await openMember()
const bus = await Bus.open(zk, '/bus', { address: '127.0.0.1' })
await zk.create(`/written/${id}`, VALUE, { parents: true })
// A receiver has a mirror to wait for.
await zk.mirror('/written')
await bus.serve(`echo-${id}`, (_key, value) => value)
bus.messages$(`to-${id}`).subscribe()
let locks: NodeJS.Timeout | undefined
let names = 0

async function requests({ ms, to, inFlight, afterWrite }: Extract<Order, { kind: 'requests' }>): Promise<Result> {
  const began = performance.now()
  let [count, callsMs] = [0, 0]
  const caller = async (): Promise<void> => {
    while (performance.now() < began + ms) {
      if (afterWrite) await zk.set(`/written/${id}`, VALUE)
      const sentAt = performance.now()
      await bus.request(`echo-${to[count++ % to.length]}`, 'key', VALUE)
      callsMs += performance.now() - sentAt
    }
  }
  await Promise.all(Array.from({ length: inFlight }, caller))
  return { count, callsMs, elapsedMs: performance.now() - began }
}

/** The answer to a request says that the subscriber has had all messages before it. */
async function broadcasts(ms: number): Promise<Result> {
  const began = performance.now()
  let count = 0
  for (; performance.now() < began + ms; count += 256)
    await Promise.all([
      ...Array.from({ length: 256 }, () => bus.publish('to-2', VALUE)),
      bus.request('echo-2', 'key', ''),
    ])
  return { count, callsMs: 0, elapsedMs: performance.now() - began }
}

async function follow(order: Order): Promise<Result | 'done'> {
  if (order.kind === 'requests') return requests(order)
  if (order.kind === 'broadcasts') return broadcasts(order.ms)
  clearInterval(locks)
  const lock = () => new Lock(zk, `/locks/${id}-${names++ % 64}`).run(() => undefined)
  if (order.perSecond > 0) locks = setInterval(lock, 1000 / order.perSecond)
  await wait(50)
  return 'done'
}

process.on('message', (order: Order) => follow(order).then(result => process.send!(result)))
process.send!('ready')
