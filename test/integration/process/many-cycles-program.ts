/** Uses recipes and streams many times, and reports leaks to its parent. A separate process has its own heap. */
import { setImmediate } from 'node:timers/promises'
import { firstValueFrom, type Observable } from 'rxjs'
import { Peer } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { word } from '../../support/zookeeper/wire-client.ts'

const [warmUp, cycles] = process.argv.slice(2).map(Number) as [number, number]
const AT_ONCE = 50
// Also when the parent has given up.
process.once('disconnect', () => process.exit())

export interface Remains {
  readonly watches: number
  readonly znodes: number
  readonly timers: number
  readonly heapBytes: number
}

await using peer = await Peer.open({
  id: 1,
  dataDir: ':memory:',
  // The log is in memory too, so it has to stay short.
  checkpointLogBytes: 256 * 1024,
  logBytesKept: 0,
  clientPort: { port: 0, fourLetterWords: ['mntr'] },
})
await peer.serving()
const zk = await peer.client()
// As in a service: one long-lived signal, and a timeout for each wait.
const { signal } = new AbortController()

async function work(from: number, to: number): Promise<void> {
  let next = from
  const contend = async (_: unknown, index: number): Promise<void> => {
    const lock = new Lock(zk, `/locks/${index}`)
    while (next < to) {
      const cycle = next++
      const lease = await lock.acquire({ signal, timeout: 60_000 })
      await lease.release()
      // A new path each time, to detect state that leaks per path.
      const path = `/none/${cycle}`
      const streams: Observable<unknown>[] = [zk.exists$(path), zk.data$(path), zk.children$(path), lock.holders$]
      await firstValueFrom(streams[cycle % streams.length]!)
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, contend))
}

async function remains(): Promise<Remains> {
  // The session's requests are answered in order: the last watch is removed when this one is answered.
  await zk.exists('/')
  for (let turn = 0; turn < 3; turn++) {
    await setImmediate()
    globalThis.gc!()
  }
  const report = await word(peer.clientPort!.port, 'mntr')
  const count = (name: string): number => Number(new RegExp(`${name}\\t(\\d+)`).exec(report)![1])
  return {
    watches: count('watch_count'),
    znodes: count('znode_count'),
    timers: process.getActiveResourcesInfo().filter(kind => kind === 'Timeout').length,
    heapBytes: process.memoryUsage().heapUsed,
  }
}

await work(0, warmUp)
const before = await remains()
await work(warmUp, warmUp + cycles)
const after = await remains()
process.send!([before, after], () => process.disconnect!())
