/** Writes that wait for the store, beside members of the former release. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { connect, durable } from '../../../lib/index.ts'
import { Barrier, IdAllocator, Latch } from '../../../lib/recipes/index.ts'
import { root } from '../../support/built.ts'
import { KilledWriters } from '../../support/stores/killed-writers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { buildPackage, hasCommit, RELEASE_0_11 } from './releases.ts'

const SECRET = 'the secret of both releases'

describe('a fleet with a store and members of the former release @long', function () {
  this.timeout(300_000)
  const old = join(testFolder(), 'former')
  const newFleet = (url = pathToFileURL(join(testFolder(), 'store')).href) =>
    Object.assign(new KilledWriters({ VIVARIUM_STORE: url, VIVARIUM_SECRET: SECRET }), { url })

  before(async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    await buildPackage(FORMER_RELEASE, old)
  })

  it('A20: keeps all writes and gives no id twice, whichever release leads, crashes and restores', async () => {
    await using writers = newFleet()
    // The first of each fleet restores it, and leads.
    for (const releases of [[old, root, root], [root, old, root], [root], [old, old, root], [root]]) {
      await writers.start(releases)
      await writers.kill()
    }
    expect(Math.max(...writers.ids)).to.be.below(1_000_000)
  })

  it('A21: skips ids once in the store of a crashed fleet of 0.11, and not after the next crash', async () => {
    const earlier = join(testFolder(), 'earlier')
    await buildPackage(RELEASE_0_11, earlier)
    await using writers = newFleet()
    for (const release of [earlier, root, root]) {
      await writers.start([release], { waits: release === root })
      await writers.kill()
    }
    expect(Math.max(...writers.ids)).to.be.within(1_000_000, 1_999_999)
  })

  it('serves a client of this release at a server of the former one, with either flag', async () => {
    await using writers = newFleet()
    await writers.start([old])
    for (const flag of [true, false]) {
      await using zk = await connect(writers.url, { secret: SECRET, durable: flag })
      await zk.update(`/${flag}`, () => Uint8Array.of(1), { upsert: true })
      const latch = new Latch(zk, `/latch-${flag}`, { count: 1 })
      await Promise.all([latch.countDown(), latch.wait(), new Barrier(zk, '/barrier').wait(), durable(zk)])
      expect(await new IdAllocator(zk, `/ids-${flag}`).next()).to.equal(1)
    }
  })
})
