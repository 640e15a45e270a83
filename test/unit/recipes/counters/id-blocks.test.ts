import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { type Client, ZooKeeperError } from '../../../../lib/index.ts'
import type { LossyRestore } from '../../../../lib/model/messages/durability.ts'
import { MAX_EPOCH, ZERO, zxid, zxidFromBigint } from '../../../../lib/model/zxid.ts'
import type { Clock } from '../../../../lib/platform/clock.ts'
import { count } from '../../../../lib/recipes/counters/counter-writer.ts'
import { IdAllocator } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.ts'
import { refused } from '../../../support/refusal.ts'

/** Gives the client the reports of a fleet with a store. The check of the member list goes to the root. */
function withStore(zk: Client, losses: LossyRestore[], stored = async (): Promise<void> => undefined) {
  const calls = { warnings: [] as string[] }
  const report = async () => ({ keptIn: 'store', losses, store: { stored: ZERO } })
  const whole = internalsOf(zk).withoutChroot() as Client
  const multi = ([check, ...steps]: object[]) =>
    whole.withCodec(count).multi([{ ...check, path: '/' }, ...steps] as never[])
  Object.assign(internalsOf(zk), {
    durability: { report, ofEpoch: report, stored },
    warn: (message: string) => calls.warnings.push(message),
    withoutStoreWait: (_: unknown, chroot: string) => (chroot === '' ? { withCodec: () => ({ multi }) } : zk),
  })
  return calls
}

const wallOf = (zk: Client) => (internalsOf(zk).clock as Clock).wall()

async function chrooted(ensemble: Awaited<ReturnType<typeof openEnsemble>>): Promise<Client> {
  const zk = await ensemble.client()
  await zk.create('/app')
  return zk.chroot('/app')
}

describe('the blocks of ids', () => {
  it('wait as long as their caller, also beyond the timeout of the client', async () => {
    await using ensemble = await openEnsemble(3)
    const zk = await ensemble.client(1, { timeout: 1000, sessionTimeoutMs: 40_000 })
    for (const id of [2, 3]) ensemble.pause(id)
    const id = new IdAllocator(zk, '/ids').next({ timeout: 60_000 })
    await ensemble.advance(3000)
    for (const id of [2, 3]) ensemble.resume(id)
    expect(await id).to.equal(1)
  })

  it('A21: give no id of a block that a restore has lost while it waited for the store', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    const failures = [new ZooKeeperError('CONNECTION_LOSS', 'the fleet was restored after a crash')]
    withStore(zk, [], async () => void (await (failures.length > 0 && Promise.reject(failures.pop()))))
    expect(await new IdAllocator(zk, '/ids', { block: 10 }).next()).to.equal(11)
  })

  const restores = [
    ['a crash of this release', { at: 1, hasWaited: true }, { id: 6, warnings: 0 }],
    ['a crash of release 0.11', { at: 1 }, { id: 1_000_006, warnings: 0 }],
    ['an inferred restore, which may hide others', {}, { id: 16_000_006, warnings: 0 }],
  ] as const
  for (const [name, loss, expected] of restores)
    it(`A21: rule out a repeat after ${name}`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await chrooted(ensemble)
      await zk.withCodec(count).create('/ids', 5)
      const { warnings } = withStore(zk, [{ kept: zxid(MAX_EPOCH - 1, 0), epoch: MAX_EPOCH, ...loss }])
      expect({ id: await new IdAllocator(zk, '/ids').next(), warnings: warnings.length }).to.deep.equal(expected)
    })

  it('A21: are refused after a restore that lacks stored writes, until the counter is set', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    await zk.withCodec(count).create('/ids', 5)
    const loss = { kept: ZERO, epoch: MAX_EPOCH, at: 1, hasWaited: true, lacksStored: true }
    withStore(zk, [loss])
    const ids = new IdAllocator(zk, '/ids')
    await refused(ids.next(), 'INVALID_DATA')
    loss.epoch = zxidFromBigint((await zk.withCodec(count).set('/ids', 900)).mzxid).epoch
    expect(await ids.next()).to.equal(901)
  })

  it('A21: create no counter for seven days after a damaged restore, and then warn', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    const at = wallOf(zk) - 7 * 86_400_000 + 5000
    const { warnings } = withStore(zk, [{ kept: ZERO, epoch: 1, at, lacksStored: true }])
    const { message } = await refused(new IdAllocator(zk, '/ids').next(), 'INVALID_DATA')
    expect(message).to.include('vivarium set /app/ids NUMBER --upsert --parents')
    expect(await zk.exists('/ids')).to.equal(undefined)
    await zk.withCodec(count).create('/new', 0)
    expect(await new IdAllocator(zk, '/new').next()).to.equal(1)
    warnings.length = 0
    await ensemble.advance(5000)
    await new IdAllocator(zk, '/ids').next()
    expect(warnings.join()).to.include('a damaged or outdated backup')
  })

  it('A21: create no counter by a report from before a recovery', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    withStore(zk, [{ kept: ZERO, epoch: 1, at: wallOf(zk), lacksStored: true }])
    const { durability } = internalsOf(zk)
    const outdated = [{ keptIn: 'store', epoch: 0, losses: [], store: { stored: ZERO, listVersion: 99 } } as const]
    durability.report = async () => outdated.pop() ?? durability.ofEpoch(undefined)
    await refused(new IdAllocator(zk, '/ids').next(), 'INVALID_DATA')
  })

  it('A21: warn once for each loss', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    const loss = { kept: ZERO, epoch: 1, at: 1, lacksStored: true }
    const { warnings } = withStore(zk, [loss])
    const ids = new IdAllocator(zk, '/ids', { block: 1 })
    for (let block = 0; block < 2; block++) await ids.next().then(() => zk.delete('/ids'))
    expect(warnings).to.have.length(1)
  })

  it('A21: warn after a recovery without a store', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await chrooted(ensemble)
    await zk.create('/ids')
    const { warnings } = withStore(zk, [])
    const losses = [{ kept: ZERO, epoch: MAX_EPOCH }]
    internalsOf(zk).durability!.ofEpoch = async () => ({ keptIn: 'disks', epoch: MAX_EPOCH, losses })
    expect(await new IdAllocator(zk, '/ids').next()).to.equal(1)
    expect(warnings.join()).to.include('the ensemble was recovered')
  })
})
