/** The first change of a fixed list needs only a quorum, as every later one does. */
import { expect } from 'chai'
import type { PeerId } from '../../../lib/model/ids.ts'
import { Machines } from './machines.ts'

const FIXED = [1, 2, 3] as PeerId[]

describe('the first change of a fixed list, while a member is down', () => {
  const changes = {
    'changes nothing': {},
    'adds an observer': { join: { 4: { address: 'memory://4', role: 'observer' } } },
    'takes the vote of that member': { join: { 3: { address: 'memory://3', role: 'observer' } } },
  } as const
  for (const [name, change] of Object.entries(changes))
    for (const seed of [1, 2, 3])
      it(`${name}, and that member follows when it returns with its old list (seed ${seed})`, async () => {
        const fleet = new Machines(4, () => ({}), seed)
        for (const machine of FIXED) fleet.world.relist(machine, FIXED)
        const serving = (...ids: number[]) =>
          fleet.until(`${ids} serve`, () => ids.every(id => fleet.machine(id).host?.isServing()))
        const restart = (...ids: number[]) => {
          for (const id of ids) void fleet.machine(id).start({ reconfigEnabled: true })
          return serving(...ids)
        }
        fleet.start(...FIXED)
        await serving(...FIXED)
        await fleet.settled(fleet.machine(3).opened!.client())
        fleet.crash(...FIXED)
        await restart(1, 2)
        const peer = fleet.machine(1).opened!
        expect(peer.memberList.version).to.equal(0n)

        const list = await fleet.settled(peer.reconfigure(change))
        const zk = await fleet.settled(peer.client())
        await fleet.settled(zk.create('/after'))

        await restart(3)
        const returned = fleet.machine(3).opened!
        expect(returned.memberList).to.deep.equal(list)
        expect(returned.view.exists('/after')).not.to.equal(undefined)
      })
})
