/**
 * The peer under attack. It has a process of its own, so that its memory can be measured alone.
 * The argument is its limit on connections a second. A message over IPC says what to measure. It exits with its parent.
 */
import { Peer } from '../../../lib/index.js'

/** After a garbage collection, or at once. */
export type Question = 'settled' | 'as it is'

export interface Memory {
  readonly rss: number
  readonly heapTotal: number
  readonly heapUsed: number
  /** Memory outside the heap that objects on the heap own. */
  readonly external: number
}

export interface Answer {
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
    connectionsPerSecondMax: Number(process.argv[2]),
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
    await new Promise(resolve => setTimeout(resolve, GIVEN_BACK_MS))
  }
}

process.on('message', async (question: Question) => {
  const { user, system } = process.cpuUsage()
  if (question === 'settled') await settle()
  process.send?.({
    memory: process.memoryUsage(),
    clients: peer.status.clients,
    cpuMs: (user + system) / 1000,
  } satisfies Answer)
})
process.on('disconnect', () => process.exit())
process.send?.({ port: peer.clientPort!.port, pid: process.pid })
