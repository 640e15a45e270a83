/** Prints how many ended writes and leases outlive the collections of the young generation, as JSON. */
import { Peer } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { MemoryStore } from '../../../lib/store/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { collectGarbage, collectYoungGarbage } from './garbage.ts'

const CALLS = 20
const ROUNDS = 9
/** Far more than all other buffers that a call leaves. */
const BALLAST_BYTES = 256 * 1024

/**
 * Of the calls of the median round, how many outlive two collections of the young generation. A WeakRef would keep its
 * target through those, so it counts by ballast.
 * @param call resolves with an object that only the call refers to
 */
async function countKept(call: (number: number) => Promise<object>): Promise<number> {
  const round = async (): Promise<void> => {
    for (const each of await Promise.all(Array.from({ length: CALLS }, (_, at) => call(at))))
      Object.assign(each, { ballast: new ArrayBuffer(BALLAST_BYTES) })
  }
  await round()
  // The client and its collections are old from here on.
  await collectGarbage()
  const counts: number[] = []
  while (counts.length < ROUNDS) {
    const before = process.memoryUsage().arrayBuffers
    await round()
    await collectYoungGarbage()
    counts.push(Math.max(0, Math.round((process.memoryUsage().arrayBuffers - before) / BALLAST_BYTES)))
  }
  return counts.sort((one, other) => one - other)[ROUNDS >> 1]!
}

const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this test' })
const peer = await Peer.open({ store: new MemoryStore().open(), transport, dataDir: ':memory:', bootstrap: 'single' })
const zk = await peer.client()
const writes = await countKept(async at => {
  const { signal } = new AbortController()
  await zk.set(`/${at}`, undefined, { upsert: true, signal })
  return signal
})
const leases = await countKept(async at => {
  const lease = await new Lock(zk, `/locks/${at}`).acquire()
  await lease.release()
  return lease
})
await peer.close()
console.log(JSON.stringify({ writes, leases }))
