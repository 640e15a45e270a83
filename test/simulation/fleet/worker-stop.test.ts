/** A client of a store that stops after its fleet has. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { StoreClient } from './store/services/store-client.ts'
import { storeRun } from './store/store-run.ts'
import type { StoredFleet } from './store/stored-fleet.ts'

function story(name: string, play: (fleet: StoredFleet) => Promise<void>): void {
  it(name, async () => expect((await storeRun({ name, play }, 1, {})).violation?.message).to.equal(undefined))
}

async function workerOfStopped(fleet: StoredFleet, members: number) {
  const instances = await fleet.begin(members)
  const worker = new StoreClient(fleet, 'the worker')
  const zk = await worker.open({ onExpiry: 'renew', sessionTimeoutMs: 20_000 })
  const lease = await new Lock(zk, '/lock').acquire()
  await fleet.stop(instances)
  expect(internalsOf(zk).session).to.not.equal(undefined)
  return { worker, zk, lease }
}

describe('a worker whose fleet has stopped', function () {
  this.timeout(120_000)

  story('closes without waiting for its session timeout', async fleet => {
    const { zk } = await workerOfStopped(fleet, 3)
    const began = fleet.time.now()
    await zk.close()
    expect(fleet.time.now() - began).to.be.below(500)
  })

  story('keeps its lease until it stops too, and then does not wait to release it', async fleet => {
    const { worker, zk, lease } = await workerOfStopped(fleet, 1)
    await fleet.pass(3000)
    expect(lease.signal.aborted).to.equal(false)
    const began = fleet.time.now()
    worker.stopping.abort()
    await lease.release()
    await zk.close()
    expect(fleet.time.now() - began).to.be.below(500)
  })

  story('still waits for the calls before close()', async fleet => {
    const { zk } = await workerOfStopped(fleet, 1)
    const began = fleet.time.now()
    await Promise.allSettled([zk.create('/last'), zk.close()])
    expect(fleet.time.now() - began).to.be.above(5000)
  })
})
