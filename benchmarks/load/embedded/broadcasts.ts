/**
 * The broadcasts of the question `bus`: on a `Bus` or on Redis, alone or below Socket.IO.
 * - `publish` of a bus and `emit` wait for no acknowledgement. So a member counts its messages in flight by the others:
 *   it runs at most `inFlight` messages ahead of the slowest member that it hears.
 * - A member's own messages do not leave the process on a bus, so they are no part of the latency.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { type Peer, text } from '../../../lib/index.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { monotonicMs } from '../../machine.ts'
import { openRedis, type RedisClient, redisAdapter } from '../../redis-clients.ts'
import { distribution } from '../../statistics.ts'
import type { Deliveries, FleetLoad } from './topics-and-limits.ts'

export interface Broadcasts extends FleetLoad {
  readonly kind: 'broadcasts'
  readonly by: 'bus' | 'Socket.IO'
  /** From 0 to `members` - 1. */
  readonly member: number
  readonly members: number
}

interface Channel {
  send(message: string): void
  close(): Promise<unknown>
}

interface Listener {
  message(message: string): void
  gap(missed: number): void
}

const MESSAGE_BYTES = 100
/** Between single messages. Each has arrived before the next one leaves. */
const SINGLE_MS = 1
/** A member sends at least this often, so a lost message does not stop the load. */
const NUDGE_MS = 100

/** With `inFlight` 0, member 0 sends single messages. */
export async function broadcasts(peer: Peer, job: Broadcasts): Promise<Deliveries> {
  const { member, members, inFlight } = job
  const from = job.startAt + job.warmMs
  const until = from + job.ms
  const heard = new Array<number>(members).fill(0)
  const latencies: number[] = []
  let [sent, received, missed, isSending] = [0, 0, 0, false]
  const send = () => channel.send(`${member} ${++sent} ${monotonicMs()} `.padEnd(MESSAGE_BYTES, '.'))
  const channel = await (job.by === 'bus' ? openBus : openSocketIo)(peer, job, {
    message(message) {
      const now = monotonicMs()
      const [sender, number, sentAt] = message.split(' ', 3).map(Number) as [number, number, number]
      heard[sender] = number
      if (now >= from && now < until) {
        received += 1
        if (sender !== member) latencies.push(now - sentAt)
      }
      while (isSending && inFlight > 0 && sent < Math.min(...heard) + inFlight) send()
    },
    gap(count) {
      missed += count
    },
  })
  await setTimeout(Math.max(0, job.startAt - monotonicMs()))
  isSending = inFlight > 0 || member === 0
  while (monotonicMs() < until) {
    if (isSending) send()
    await setTimeout(isSending && inFlight === 0 ? SINGLE_MS : NUDGE_MS)
  }
  isSending = false
  const deliveries = { perSecond: (received * 1000) / job.ms, latencies: distribution(latencies), missed }
  await channel.close()
  return deliveries
}

async function openBus(peer: Peer, { name, inFlight, redisPort }: Broadcasts, listener: Listener): Promise<Channel> {
  if (redisPort === undefined) {
    const zk = await peer.client({ codec: text })
    const bus = await Bus.open(zk, `/buses/${name}`)
    bus.messages$(name).subscribe(record => {
      if (record.type === 'message') listener.message(record.value)
      else if (record.type === 'gap') listener.gap(record.missed ?? 1)
    })
    return { send: message => void bus.publish(name, message), close: () => bus.close().then(() => zk.close()) }
  }
  const [publisher, subscriber] = [await openRedis(redisPort, inFlight), await openRedis(redisPort, 1)]
  subscriber.on('message', (_, message) => listener.message(message))
  await subscriber.subscribe(name)
  return {
    send: message => void publisher.publish(name, message),
    close: () => quit(publisher, subscriber),
  }
}

/** A server with one client, which runs in this process and gets the broadcasts over a WebSocket. */
async function openSocketIo(peer: Peer, job: Broadcasts, listener: Listener): Promise<Channel> {
  const [{ Server }, { io }] = await Promise.all([import('socket.io'), import('socket.io-client')])
  const { adapter, close } = await openAdapter(peer, job)
  const http = createServer().listen(0, '127.0.0.1')
  await once(http, 'listening')
  const server = new Server(http, { adapter })
  server.sockets.adapter.on('gap', () => listener.gap(1))
  const client = io(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] })
  client.on('text', listener.message)
  await new Promise<void>(resolve => client.once('connect', resolve))
  return {
    send: message => server.emit('text', message),
    async close() {
      client.close()
      await server.close()
      await close()
    },
  }
}

async function openAdapter(peer: Peer, { name, inFlight, redisPort }: Broadcasts) {
  if (redisPort === undefined) {
    const { createAdapter } = await import('../../../lib/integrations/socket.io/index.ts')
    const zk = await peer.client()
    return { adapter: await createAdapter(zk, `/buses/${name}`), close: () => zk.close() }
  }
  const [publisher, subscriber] = [await openRedis(redisPort, inFlight), await openRedis(redisPort, 1)]
  return {
    adapter: redisAdapter(publisher, subscriber, name),
    close: () => quit(publisher, subscriber),
  }
}

/** `quit` overtakes the commands that wait for their pipeline, and they would reject. */
async function quit(publisher: RedisClient, subscriber: RedisClient): Promise<void> {
  await publisher.ping()
  await Promise.all([publisher.quit(), subscriber.quit()])
}
