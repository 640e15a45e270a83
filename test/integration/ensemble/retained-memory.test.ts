/** A peer keeps no objects for the entries of its log. Each test asks the garbage collector about one of them. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { Peer, text } from '../../../lib/index.ts'
import { VivariumThrottlerStorage } from '../../../lib/integrations/nestjs/throttler/index.ts'
import { memoryStorage } from '../../support/peers/storages.ts'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

/** More than the core keeps for learners that lag. */
const WRITES = 300

async function write(peer: Peer): Promise<void> {
  await using zk = await peer.client({ codec: text })
  for (let n = 0; n < WRITES; n++) await zk.set('/', `value ${n}`)
}

async function isCollected(reference: WeakRef<object>): Promise<boolean> {
  // A WeakRef keeps its target until the current job ends.
  await new Promise(resolve => setImmediate(resolve))
  collect()
  return reference.deref() === undefined
}

describe('the memory of a peer', () => {
  it('has the log of a store in memory as bytes only', async () => {
    const storage = memoryStorage()
    const append = storage.append.bind(storage)
    let first: WeakRef<object> | undefined
    storage.append = proposals => {
      first ??= new WeakRef(proposals[0]!)
      return append(proposals)
    }
    await using peer = await Peer.open({ id: 1, storage })
    await write(peer)
    expect(await isCollected(first!)).to.equal(true)
  })

  it('does not have the image and the log that it started from', async () => {
    const storage = memoryStorage()
    {
      await using peer = await Peer.open({ id: 1, storage })
      await write(peer)
    }
    const open = storage.open.bind(storage)
    const recovered: WeakRef<object>[] = []
    storage.open = async () => {
      const found = await open()
      recovered.push(new WeakRef(found.image), new WeakRef(found.suffix[0]!))
      return found
    }
    await using peer = await Peer.open({ id: 1, storage })
    await peer.serving()
    expect(recovered).to.have.length(2)
    for (const reference of recovered) expect(await isCollected(reference)).to.equal(true)
  })
})

describe('the memory of a durable throttler', function () {
  this.timeout(30_000)

  it('does not have the contexts of requests', async () => {
    // With another storage, a job in libuv's pool has the context of a request until that job has run.
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client()
    const storage = new VivariumThrottlerStorage(zk, '/limits')
    const context = new AsyncLocalStorage<object>()
    const hit = (key: string) => storage.increment(key, 3_600_000, 20)
    const requests: WeakRef<object>[] = []
    for (const key of ['ada', 'ben', 'cem']) {
      requests.push(new WeakRef({}))
      await context.run(requests.at(-1)!.deref()!, hit, key)
    }
    context.disable()
    // The latest timers have the context of the latest call.
    await hit('last')
    expect(await Promise.all(requests.map(isCollected))).to.deep.equal([true, true, true])
  })
})
