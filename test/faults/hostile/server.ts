/**
 * The peer under attack. It has a process of its own, so that its memory can be measured alone.
 * Its plan has the limit on connections a second.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { Peer } from '../../../lib/index.ts'
import { plan, takeOrders } from '../harness/parent.mjs'

export interface Memory {
  readonly rss: number
  readonly heapTotal: number
  readonly heapUsed: number
  /** Memory outside the heap that objects on the heap own. */
  readonly external: number
}

interface Answer {
  readonly memory: Memory
  readonly clients: number
  /** CPU time since the start of the process. */
  readonly cpuMs: number
}

const GIVEN_BACK_MS = 300

const peer = await Peer.open({
  id: 1,
  dataDir: ':memory:',
  tickMs: 500,
  sessionTimeoutMinMs: 1000,
  logBytesKept: 4 * 1024 * 1024,
  checkpointLogBytes: 1024 * 1024,
  clientPort: {
    port: 0,
    host: '127.0.0.1',
    connectionsPerSecondMax: (plan as { pace: number }).pace,
    sessionlessTimeoutMs: 1000,
    frameTimeoutMs: 1000,
    fourLetterWords: ['srvr', 'mntr'],
  },
})
await peer.serving()

/**
 * Collects several times, because one collection may free only what the one before has finalised. Other threads return
 * pages and buffers a moment later.
 */
async function settle(): Promise<void> {
  for (let round = 0; round < 3; round++) {
    globalThis.gc?.()
    await pause(GIVEN_BACK_MS)
  }
}

const orders = {
  port: () => peer.clientPort!.port,
  /** After a garbage collection, or at once. */
  async measure(when: 'settled' | 'as it is'): Promise<Answer> {
    const { user, system } = process.cpuUsage()
    if (when === 'settled') await settle()
    return { memory: process.memoryUsage(), clients: peer.status.clients, cpuMs: (user + system) / 1000 }
  },
}
export type ServerOrders = typeof orders
takeOrders(orders)
