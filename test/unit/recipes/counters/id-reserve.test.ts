import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.js'
import type { Client } from '../../../../lib/index.js'
import type { LossyRestore } from '../../../../lib/model/messages/durability.js'
import { ZERO, type Zxid } from '../../../../lib/model/zxid.js'
import { count } from '../../../../lib/recipes/counters/counter-writer.js'
import { IdAllocator } from '../../../../lib/recipes/index.js'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.js'

/** Gives the client the reports of a fleet with a store. The check of the member list goes to the root. */
function withStore(zk: Client, lossesAt: (wanted: Zxid) => LossyRestore[]): void {
  const report = async (wanted = ZERO) => ({ keptIn: 'store', losses: lossesAt(wanted), store: { stored: ZERO } })
  const multi = ([check, ...steps]: object[]) =>
    zk.withCodec(count).multi([{ ...check, path: '/' }, ...steps] as never[])
  Object.assign(internalsOf(zk), {
    durability: { report, ofEpoch: report, briefly: async () => undefined },
    withoutChroot: () => ({ withCodec: () => ({ multi }) }),
  })
}

describe('the reserve of ids', () => {
  it('A21: gives no id of a block that a restore has lost while it waited for the store', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    let blocks = 0
    withStore(zk, wanted => (wanted !== ZERO && ++blocks === 1 ? [{ kept: ZERO, epoch: wanted.epoch + 1 }] : []))
    expect(await new IdAllocator(zk, '/ids', { block: 10 }).next()).to.equal(11)
  })
})
