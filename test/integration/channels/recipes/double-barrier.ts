/** The double barrier: rounds, members that die or come late, and those of other libraries. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { DoubleBarrier, type Lease } from '../../../../lib/recipes/index.ts'
import { contentOf, resultOf, watched } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const doubleBarrierSuite = suite('DoubleBarrier', ({ bench, it }) => {
  const memberAt = async (id: number) =>
    new DoubleBarrier(await bench.client(id), '/barriers/step', { members: 3, name: `${id}` })

  it('lets its members begin together and end together, round after round', async () => {
    const members = [await memberAt(1), await memberAt(2), await memberAt(3)]
    for (let round = 0; round < 3; round++) {
      const first = [watched(members[0]!.enter()), watched(members[1]!.enter())]
      await bench.settle(2_000)
      expect(first.map(each => each())).to.deep.equal([false, false])
      const lease = await members[2]!.enter()
      await bench.settle()
      expect(first.map(each => each())).to.deep.equal([true, true])
      const inside = await bench.run(firstValueFrom(members[0]!.members$))
      expect(inside.map(({ name }) => name).sort()).to.deep.equal(['1', '2', '3'])
      const left = [watched(members[round]!.leave()), watched(members[(round + 1) % 3]!.leave())]
      await bench.settle(2_000)
      expect(left.map(each => each())).to.deep.equal([false, false])
      await bench.run(members[(round + 2) % 3]!.leave())
      await bench.settle()
      expect(left.map(each => each())).to.deep.equal([true, true])
      expect(await bench.run(lease.lost)).to.equal(undefined)
      const zk = await bench.client(1)
      expect(await contentOf(zk, '/barriers/step')).to.deep.equal([])
    }
  })

  it('counts a member that died as gone, and starts the next round afresh', { faults: [3] }, async () => {
    const members = [await memberAt(1), await memberAt(2), await memberAt(3)]
    await bench.run(Promise.all(members.map(each => each.enter())))
    bench.kill(3)
    await bench.run(Promise.all([members[0]!.leave(), members[1]!.leave()]))
    const next = watched(members[0]!.enter())
    await bench.settle(5_000)
    expect(next()).to.equal(false)
  })

  it('is not open because all members of an earlier round died', async () => {
    const zk = await bench.client(1)
    await zk.create('/barriers/step/ready', undefined, { parents: true })
    const entering = watched((await memberAt(1)).enter())
    await bench.settle(5_000)
    expect(entering()).to.equal(false)
  })

  it('is not open to a member that comes late, when others have left and the last one is dying', {
    faults: [1],
  }, async () => {
    const members = [await memberAt(1), await memberAt(1), await memberAt(1)]
    const [, ...others] = await Promise.all(members.map(each => each.enter()))
    await Promise.all(others.map(each => each.release()))
    bench.kill(1)
    const late = watched((await memberAt(2)).enter())
    await bench.expiry()
    await bench.settle()
    expect(late()).to.equal(false)
    await Promise.all([(await memberAt(2)).enter(), (await memberAt(3)).enter()])
    await bench.settle()
    expect(late()).to.equal(true)
  })

  it('removes a member whose enter() is aborted', async () => {
    const member = await memberAt(1)
    expect(await resultOf(member.enter({ timeout: 1_000 }))).to.equal('OPERATION_TIMEOUT')
    await bench.settle()
    expect(await contentOf(await bench.client(1), '/barriers/step')).to.deep.equal([])
    expect(await resultOf(member.leave())).to.equal('BAD_ARGUMENTS')
  })

  it('notifies a disconnected member that the others have left without it', { faults: [1] }, async () => {
    const members = [await memberAt(1), await memberAt(2), await memberAt(3)]
    const leases: Lease[] = await bench.run(Promise.all(members.map(each => each.enter())))
    expect(await resultOf(members[0]!.enter())).to.equal('BAD_ARGUMENTS')
    bench.cut(1)
    await bench.run(Promise.all([members[1]!.leave(), members[2]!.leave()]))
    expect(leases[0]!.signal.aborted).to.equal(true)
    bench.heal()
    expect(await bench.run(resultOf(members[0]!.leave()))).to.equal('LEASE_LOST')
  })

  for (const [client, name] of [
    ['Curator', 'ffffffff-0000-4000-a000-000000000000'],
    ['kazoo', '0123456789abcdef0123456789abcdef'],
  ] as const)
    it(`begins and ends with a member of ${client}`, async () => {
      const other = await bench.client(3)
      await other.create(`/barriers/step/${name}`, undefined, { ephemeral: true, parents: true })
      const members = [await memberAt(1), await memberAt(2)]
      await bench.run(Promise.all(members.map(each => each.enter())))
      expect(await other.exists('/barriers/step/ready', { fresh: true })).not.to.equal(undefined)
      const left = watched(Promise.all(members.map(each => each.leave())))
      await bench.settle(2_000)
      expect(left()).to.equal(false)
      await other.delete(`/barriers/step/${name}`)
      await bench.settle()
      expect(left()).to.equal(true)
    })
})
