import { expect } from 'chai'
import { openLocalPeer } from '../../../lib/compose.ts'
import { resolvePeerOptions } from '../../../lib/host/options/peer-options.ts'
import { OpenedPeer } from '../../../lib/host/peer.ts'
import type { LocalPeer } from '../../../lib/host/running-peer.ts'
import { takeInstance } from '../../../lib/start/instance.ts'
import { MemoryStore } from '../../../lib/testing/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard, leavesNothing } from '../../support/refusal.ts'

describe("start with the application's adapter of a store", function () {
  this.timeout(60_000)
  leavesNothing()

  it('keeps it open for a new peer, and closes it with the client', async () => {
    let closes = 0
    let local: LocalPeer
    const store = { ...new MemoryStore().open(), close: async () => void closes++ }
    const [port] = await freePorts(1)
    const env = {
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_PEER_PORT: `${port}`,
    }
    const options = { env, wait: true, logger: new Heard(), peer: { store, thread: false } }
    await using zk = await takeInstance<unknown>(options, async (given, waiting) => {
      const resolved = resolvePeerOptions(given)
      local = await openLocalPeer(resolved, 'this test', waiting)
      return new OpenedPeer(local, resolved)
    })
    // From a macrotask, where the ticks that notify clients come before the microtasks that notify listeners.
    await new Promise(resolve => setImmediate(() => resolve(local.host.failAsLeftOut('ENSEMBLE_MISMATCH', 'left out'))))
    expect([await zk.create('/a'), closes]).to.deep.equal(['/a', 0])
    await zk.close()
    expect(closes).to.equal(1)
  })
})
