/** The log of a member of `start()` without a disk. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { LogBudget } from '../../../lib/host/log/log-budget.ts'
import { op } from '../../../lib/index.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { MemoryWorld } from './memory-world.ts'

const HALF_MIB = 'x'.repeat(512 * 1024 - 100)
const ofStart = () => new MemoryWorld({})
const entriesAt = ({ host }: VirtualPeer) =>
  host!.core.log.ranges.reduce((sum, each) => sum + each.last - each.first + 1, 0)

async function overwrite(world: MemoryWorld, mebibytes: number): Promise<void> {
  await using zk = await world.client()
  for (let count = 0; count < 2 * mebibytes; count++) await zk.set('/value', HALF_MIB, { upsert: true })
}

/** More than the usual log is written while a member receives its snapshot. */
async function slowSnapshot(world: MemoryWorld): Promise<void> {
  const { leader, ensemble } = world
  const slow = world.followers[0]!
  slow.crash(false)
  const zk = await world.client()
  for (let count = 0; count < 20; count++) await zk.create(`/${count}`, HALF_MIB)
  let snapshots = 0
  replaceMethod(leader.host!.parts.logSender, 'sendSnapshot', send => effect => {
    snapshots++
    send.call(leader.host!.parts.logSender, effect)
  })
  ensemble.network.narrow(leader.id, slow.id, { bytes: 64 * 1024, everyMs: 100 })
  const started = world.start(slow)
  while (snapshots === 0) await world.pass(10)
  await overwrite(world, 18)
  ensemble.network.widen(leader.id, slow.id)
  await started
  expect(snapshots, 'snapshots').to.equal(1)
  await world.pass(2000)
  await overwrite(world, 1)
  expect(entriesAt(leader), 'the log is short again').to.be.below(24)
}

describe('the log in memory', () => {
  it('has 8 MiB for a small tree, also with a mirror', () =>
    ofStart().run(async world => {
      await (await world.client(world.followers[0])).mirror('/other')
      await overwrite(world, 12)
      for (const peer of world.ensemble.running) expect(entriesAt(peer)).to.be.within(16, 20)
    }))

  it('lets a token of changes$ resume at every member, also at one that was down when it was issued', () =>
    ofStart().run(async world => {
      const [withFeed, late] = world.followers
      late!.crash(false)
      const { token } = await firstValueFrom((await world.client(withFeed)).changes$('/value'))
      await world.pass(100)
      withFeed!.crash(false)
      await world.start(late!)
      await overwrite(world, 12)
      for (const peer of world.ensemble.running) {
        const resumed = (await world.client(peer)).changes$('/value', { since: token })
        expect(await firstValueFrom(resumed)).to.include({ type: 'transaction' })
      }
    }))

  it('lasts for a member whose snapshot is slow', () => ofStart().run(slowSnapshot))

  it('mutant: a leader that purges during a snapshot sends a second one @mutant', async () => {
    const undo = replaceMethod(LogBudget.prototype, 'streaming', () => () => () => undefined)
    expect(await ofStart().run(slowSnapshot).catch(String).finally(undo)).to.match(/snapshots: expected 2/)
  })

  it('is not sent to a new member if a few multis have made a large tree', () =>
    ofStart().run(async world => {
      const late = world.followers[0]!
      late.crash(false)
      const zk = await world.client()
      for (let batch = 0; batch < 11; batch++)
        await zk.multi(Array.from({ length: 1000 }, (_, at) => op.create(`/${batch}-${at}`, '')))
      await world.start(late)
      expect(late.host!.core.log.base).not.to.eql(ZERO)
    }))
})
