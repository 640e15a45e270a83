/** Leases of the real code of release 0.2, in ensembles that this release begins. */
import { join } from 'node:path'
import { expect } from 'chai'
import type { Client, Peer } from '../../../lib/index.js'
import { HIGH_EPOCH_MIN } from '../../../lib/model/fence.js'
import { freePorts } from '../../support/free-ports.js'
import { testFolder } from '../../support/temporary-folders.js'
import { buildRelease, hasCommit, present, type Release } from './releases.js'

const RELEASE_0_2 = '2a8db0b9'

describe('J6: a program of release 0.2', function () {
  this.timeout(120_000)
  const folder = testFolder()
  let old: Release
  const opened: (Client | Peer)[] = []
  before(async function () {
    if (!hasCommit(RELEASE_0_2)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${RELEASE_0_2}`)
      this.skip()
    }
    old = await buildRelease(RELEASE_0_2, join(folder, 'release'))
  })
  afterEach(async () => {
    for (const each of opened.splice(0).reverse()) await each.close()
  })

  async function expectGrowingFences(holders: readonly (readonly [Release, Client])[]): Promise<void> {
    let last = 0
    for (const [{ Lock }, zk] of [...holders, ...holders]) {
      const fence = await new Lock(zk, '/lock').run(lease => lease.fence)
      expect(fence).to.be.above(last)
      last = fence
    }
  }

  it('gets its leases over the client port in a high epoch, in order with those of this release', async () => {
    const peer = await present.Peer.open({ id: 1, dataDir: ':memory:', clientPort: { port: 0 } })
    opened.push(peer)
    const server = `127.0.0.1:${peer.clientPort!.port}`
    const [embedded, ofOld, ofPresent] = [await peer.client(), await old.connect(server), await present.connect(server)]
    opened.push(ofOld, ofPresent)
    expect(peer.status.epoch).to.be.above(HIGH_EPOCH_MIN)
    await expectGrowingFences([
      [present, embedded],
      [old, ofOld],
      [present, ofPresent],
    ])
    expect(await ofPresent.exists('/lock')).to.deep.equal(await embedded.exists('/lock'))
  })

  it('gets its leases as an initial voter under a leader of this release', async () => {
    const ports = await freePorts(3)
    const members = Object.fromEntries(ports.map((port, at) => [at + 1, `tcp://127.0.0.1:${port}`]))
    const releases = [old, present, present]
    const peers = await Promise.all(
      releases.map(({ Peer, tcp }, at) =>
        Peer.open({ id: at + 1, members, dataDir: ':memory:', transport: tcp({ port: ports[at]! }) }),
      ),
    )
    opened.push(...peers)
    await expectGrowingFences(
      await Promise.all(peers.map(async (peer, at) => [releases[at]!, await peer.client()] as const)),
    )
    expect(peers[0]!.status.role).to.equal('following')
  })
})
