/** Which members link with each other, and how a member without a vote finds the voters. On virtual time. */
import { expect } from 'chai'
import type { PeerId } from '../../../lib/index.ts'
import { at, Machine, World } from '../../support/peers/movable-peers.ts'

const listAt = (base: number, size: number, voters: readonly number[] = [1, 2, 3]) =>
  Object.fromEntries(
    Array.from({ length: size }, (_, index) => index + 1).map(id => [
      id,
      { address: at(base + id), role: voters.includes(id) ? ('participant' as const) : ('observer' as const) },
    ]),
  )

describe('the links of observers', () => {
  let world: World
  let all: Machine[]
  const machine = (id: number) => all[id - 1]!
  const linksOf = (id: number) => machine(id).linked.sort((a, b) => a - b)
  const dials = () => all.reduce((sum, { dialled }) => sum + dialled.length, 0)
  const serve = (machines = all) => world.until('they serve', () => machines.every(({ isServing }) => isServing))

  /** Members 1 to 3 vote. */
  async function start(size: number, { reconfigEnabled = true } = {}): Promise<void> {
    world = new World()
    all = Array.from({ length: size }, (_, index) => new Machine(world, index + 1))
    for (const each of all) await each.start({ members: listAt(0, size), reconfigEnabled })
    await serve()
    await world.pass(3000)
  }

  it('T3: lead to the voters only, and the others are neither dialled nor missed', async () => {
    await start(5)
    expect([1, 4, 5].map(linksOf)).to.deep.equal([
      [2, 3, 4, 5],
      [1, 2, 3],
      [1, 2, 3],
    ])
    const before = dials()
    await world.pass(10_000)
    expect(dials()).to.equal(before)
    expect(machine(4).peer.status.members.flatMap(({ trouble }) => trouble ?? [])).to.deep.equal([])
    expect(machine(4).peer.health().causes).to.deep.equal([])
  })

  it('lead to all members of a fixed list', async () => {
    await start(5, { reconfigEnabled: false })
    expect(linksOf(4)).to.deep.equal([1, 2, 3, 5])
  })

  it('follow a change of all voters, before any search begins', async () => {
    await start(7)
    await world.of(machine(7).peer.reconfigure({ members: listAt(0, 7, [4, 5, 6]) }))
    await world.pass(40)
    expect(all.slice(3).map(({ isServing }) => isServing)).to.not.include(false)
    await world.pass(3000)
    expect(linksOf(4)).to.deep.equal([1, 2, 3, 5, 6, 7])
    expect([1, 7].map(linksOf)).to.deep.equal([
      [4, 5, 6],
      [4, 5, 6],
    ])
  })

  it('lead to the voters of a list that only other members have logged', async () => {
    await start(6)
    const leader = machine(machine(1).peer.status.leader!)
    for (const id of [4, 5, 6]) world.network.block(leader.id, id as PeerId)
    leader.peer.reconfigure({ members: listAt(0, 6, [4, 5, 6]) }).catch(() => {})
    await world.pass(100)
    expect(machine(4).isJoint).to.equal(false)
    expect(linksOf(4)).to.deep.equal([1, 2, 3, 5, 6])
  })

  it('stay while the other side needs them, as an earlier release does', async () => {
    await start(5)
    machine(5).crash()
    await machine(5).start({ members: listAt(0, 5) })
    machine(5).linkAsIfVoters([1, 2, 3, 4, 5])
    await world.pass(3000)
    const before = dials()
    await world.pass(10_000)
    expect(linksOf(4)).to.deep.equal([1, 2, 3, 5])
    expect(dials()).to.equal(before)
  })

  for (const source of ['its old list', 'seeds'] as const) {
    it(`lead to new voters by ${source}, after the former ones have gone`, async () => {
      await start(8)
      machine(8).crash()
      const { 1: _1, 2: _2, 3: _3, ...members } = listAt(0, 8, [4, 5, 6])
      await world.of(machine(7).peer.reconfigure({ members }))
      for (const id of [1, 2, 3]) machine(id).crash()
      if (source === 'seeds') {
        for (const id of [4, 5, 6, 7]) machine(id).crash()
        for (const id of [4, 5, 6, 7]) await machine(id).start({ place: 10 + id, members: listAt(10, 8) })
      }
      // It returns at an address that no voter knows. The only seed is an observer.
      const seeds = source === 'seeds' ? async () => [at(17)] : undefined
      await machine(8).start({ place: 28, members: listAt(0, 8), seeds })
      await serve([machine(8)])
      await world.pass(3000)
      expect(linksOf(8)).to.deep.equal([4, 5, 6])
    })
  }

  it('bring all members together at new addresses that only one observer knows', async () => {
    await start(5)
    for (const each of all) each.crash()
    const startAnew = (id: number) => machine(id).start({ place: 10 + id, members: listAt(id === 4 ? 10 : 0, 5) })
    for (const id of [1, 2, 3, 4]) await startAnew(id)
    await serve(all.slice(0, 4))
    await world.pass(3000)
    await startAnew(5)
    await world.until('all are listed there', () => all.every(({ listed }) => listed === '11 12 13 14 15'))
    await world.pass(3000)
    expect(linksOf(4)).to.deep.equal([1, 2, 3])
  })

  it('lead to only a few other observers at a time while there is no leader', async () => {
    await start(10)
    const observers = all.slice(3).map(({ id }) => at(id))
    const dialledBy = ({ dialled }: Machine) => new Set(dialled.filter(address => observers.includes(address))).size
    for (const each of all) each.dialled.length = 0
    const { leader } = machine(1).peer.status
    for (const id of [leader!, (leader! % 3) + 1]) machine(id).crash()
    await world.pass(4000)
    expect(Math.max(...all.slice(3).map(dialledBy))).to.equal(3)
  })
})
