import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.js'
import type { Client } from '../../../../lib/index.js'
import type { LossyRestore } from '../../../../lib/model/messages/durability.js'
import { MAX_EPOCH, ZERO, type Zxid, zxid, zxidFromBigint } from '../../../../lib/model/zxid.js'
import { count } from '../../../../lib/recipes/counters/counter-writer.js'
import { Counter, IdAllocator } from '../../../../lib/recipes/index.js'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.js'

/** Gives the client the reports of a fleet with a store. The check of the member list goes to the root. */
function withStore(zk: Client, lossesAt: (wanted: Zxid) => LossyRestore[], stored = ZERO) {
  const calls = { waits: 0, warnings: [] as string[] }
  const report = async (wanted = ZERO) => ({ keptIn: 'store', losses: lossesAt(wanted), store: { stored } })
  const multi = ([check, ...steps]: object[]) =>
    zk.withCodec(count).multi([{ ...check, path: '/' }, ...steps] as never[])
  Object.assign(internalsOf(zk), {
    durability: { report, ofEpoch: report, briefly: async () => calls.waits++ },
    warn: (message: string) => calls.warnings.push(message),
    withoutChroot: () => ({ withCodec: () => ({ multi }) }),
  })
  return calls
}

describe('the reserve of ids', () => {
  it('A21: gives no id of a block that a restore has lost while it waited for the store', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    let blocks = 0
    withStore(zk, wanted => (wanted !== ZERO && ++blocks === 1 ? [{ kept: ZERO, epoch: wanted.epoch + 1 }] : []))
    expect(await new IdAllocator(zk, '/ids', { block: 10 }).next()).to.equal(11)
  })

  const restores = [
    ['a listed restore', { at: 1 }, { id: 1_000_006, waits: 0, warnings: 0 }],
    ['a restore by release 0.4, which may hide others', {}, { id: 16_000_006, waits: 1, warnings: 0 }],
    ['a restore that lacks stored writes', { at: 1, lacksStored: true }, { id: 1_000_006, waits: 0, warnings: 1 }],
  ] as const
  for (const [name, loss, expected] of restores)
    it(`A21: rules out a repeat or warns, after ${name}`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await ensemble.client()
      await zk.withCodec(count).create('/ids', 5)
      const losses = [{ kept: zxid(MAX_EPOCH - 1, 0), epoch: MAX_EPOCH, ...loss }]
      const calls = withStore(zk, () => losses, zxid(MAX_EPOCH, 0))
      const id = await new IdAllocator(zk, '/ids').next()
      expect({ id, waits: calls.waits, warnings: calls.warnings.length }).to.deep.equal(expected)
    })

  it('A21: warns if an allocator of release 0.4 was the first to write after a loss', async () => {
    await using ensemble = await openEnsemble(1)
    await (await ensemble.client()).create('/ids')
    await ensemble.kill(1)
    await ensemble.restart(1)
    const zk = await ensemble.client()
    await new Counter(zk, '/ids').add(100)
    const { epoch } = zxidFromBigint((await zk.exists('/ids'))!.mzxid)
    const { warnings } = withStore(zk, () => [{ kept: ZERO, epoch, at: 1 }])
    await new IdAllocator(zk, '/ids').next()
    expect(warnings.join()).to.include('an allocator of release 0.4')
  })

  it('A21: warns of a new counter that may replace one which a damaged backup has lost', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const { warnings } = withStore(zk, () => [{ kept: ZERO, epoch: 1, at: 1, lacksStored: true }])
    await new IdAllocator(zk, '/ids').next()
    expect(warnings.join()).to.include('a damaged or outdated backup')
  })

  it('A21: warns once for each loss', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const loss = { kept: zxid(MAX_EPOCH - 1, 0), epoch: MAX_EPOCH, at: 1, lacksStored: true }
    const { warnings } = withStore(zk, () => [loss], zxid(MAX_EPOCH, 0))
    for (let block = 0; block < 2; block++) await new IdAllocator(zk, '/ids').next()
    expect(warnings).to.have.length(1)
  })

  it('A21: warns after a recovery without a store', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    await zk.create('/ids')
    const { warnings } = withStore(zk, () => [])
    const losses = [{ kept: ZERO, epoch: MAX_EPOCH }]
    internalsOf(zk).durability!.ofEpoch = async () => ({ keptIn: 'disks', epoch: MAX_EPOCH, losses })
    expect(await new IdAllocator(zk, '/ids').next()).to.equal(1)
    expect(warnings.join()).to.include('the ensemble was recovered')
  })
})
