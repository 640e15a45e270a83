/** Links between peers whose lists of members differ: the log decides, not the options. On virtual time. */
import { expect } from 'chai'
import { at, listOf, Machine, World } from '../../support/peers/movable-peers.ts'
import { codeOf } from '../../support/refusal.ts'

describe('links while the members change', () => {
  let world: World
  beforeEach(() => {
    world = new World()
  })
  const overruled = ({ warnings }: Machine) => warnings.filter(each => each.includes('the logged one is used'))

  async function add(via: Machine, id: number): Promise<Machine> {
    const added = await new Machine(world, id).start({ members: { [via.id]: at(via.id), [id]: at(id) } })
    await world.meshed(via, added)
    await world.of(via.peer.reconfigure({ join: { [id]: at(id) } }))
    return added
  }

  it('let a peer follow before it is added, also one with the smallest id', async () => {
    const two = await new Machine(world, 2).start({ members: { 2: at(2) } })
    await world.meshed(two, await add(two, 1), await add(two, 3))
    expect(two.listed).to.equal('1 2 3')
  })

  it('notify a peer of its removal, and stop dialling it', async () => {
    const [one, two, three] = await world.three()
    await world.of(two.peer.reconfigure({ leave: [1] }))
    await world.until('it knows', () => one.listed === '2 3')
    await world.pass(1000)
    expect(one.infos.filter(each => each.startsWith('no link'))).to.deep.equal([])
    one.crash()
    three.dialled.length = 0
    await world.pass(10_000)
    expect(three.dialled).to.deep.equal([])
    expect(three.wanted).to.deep.equal([2])
  })

  it('notify a peer that was removed while it was down', async () => {
    const [one, two] = await world.three()
    one.crash()
    await world.of(two.peer.reconfigure({ leave: [1] }))
    await one.start()
    await world.until('it knows', () => one.listed === '2 3')
  })

  for (const state of ['old', 'wiped', 'damaged'] as const) {
    it(`E10: lead a peer with an older list and ${state} data to the present members, with one warning`, async () => {
      const [one, two, three] = await world.three()
      one.crash()
      const added = [await add(two, 4), await add(two, 5)]
      await world.of(two.peer.reconfigure({ leave: [3] }))
      three.crash()
      if (state === 'wiped') one.disk.wipe()
      if (state === 'damaged') one.disk.corrupt()
      await world.meshed(await one.start(), two, ...added)
      expect(one.listed).to.equal('1 2 4 5')
      expect(overruled(one)).to.have.length(1)
      expect(overruled(two)).to.deep.equal([])
    })
  }

  it('E10: repair an initial voter whose options name it alone, and do not let it bootstrap again', async () => {
    const one = await new Machine(world, 1).start({ members: listOf(1) })
    const others = [await add(one, 2), await add(one, 3)]
    await world.pass(100)
    for (const each of [one, ...others]) each.crash()
    expect(await codeOf(one.start({ members: listOf(1), transport: undefined as never }))).to.equal('BAD_OPTIONS')
    one.disk.corrupt()
    await one.start({ members: listOf(1) })
    await world.pass(5000)
    expect(one.peer.status.serving).to.equal(false)
    for (const each of others) await each.start()
    await world.meshed(one, ...others)
  })

  it('do not set the damaged data of the last voter aside, whatever its options list', async () => {
    const [one] = await world.three()
    await world.of(one.peer.reconfigure({ leave: [2, 3] }))
    await world.pass(100)
    one.crash()
    one.disk.corrupt()
    expect(await codeOf(one.start())).to.equal('DATA_CORRUPT')
  })

  it('find each other by the log when all have lost their metadata files', async () => {
    const one = await new Machine(world, 1).start({ members: listOf(1) })
    const all = [one, await add(one, 2), await add(one, 3)]
    for (const each of all) each.crash()
    for (const each of all) each.disk.notes.clear()
    for (const each of all) await each.start({ members: { [each.id]: at(each.id) } })
    await world.meshed(...all)
  })

  it('E10: refuse another list until one is logged, and then take in a peer that has missed that', async () => {
    const [one, two, three] = await world.three(0, { reconfigEnabled: false })
    await world.of((await world.of(one.peer.client())).close())
    expect(one.disk.notes.size).to.equal(0)
    for (const each of [one, two, three]) each.crash()
    await world.meshed(await one.start(), await two.start())
    const four = await new Machine(world, 4).start({ members: listOf(1, 2, 3, 4) })
    await world.pass(5000)
    expect(four.linked).to.deep.equal([])
    expect(four.warnings.join()).to.match(/MEMBERS_MISMATCH.*reconfig --unchanged/)
    await world.of(one.peer.reconfigure({ leave: [3] }))
    await world.meshed(one, two, four)
    await world.meshed(one, two, await three.start({ members: listOf(1, 2, 3, 4), reconfigEnabled: false }))
  })

  for (const reconfigEnabled of [true, false]) {
    it(`E11: keep away from an ensemble of their name with a ${reconfigEnabled ? 'logged' : 'fixed'} list`, async () => {
      const ours = await world.three()
      ours[1].crash()
      const theirs = [1, 2, 3].map(id => new Machine(world, id))
      for (const each of [ours[0], ours[2]]) world.network.block(each.id, ours[1].id)
      for (const [index, place] of [11, 2, 13].entries())
        await theirs[index]!.start({ place, members: listOf(11, 2, 13), reconfigEnabled })
      await world.meshed(...theirs)
      await world.of(ours[0].peer.reconfigure({}))
      world.network.heal()
      await world.pass(20_000)
      expect(ours[0].linked).to.deep.equal([3])
      expect(ours[0].warnings.filter(each => each.includes('ENSEMBLE_MISMATCH'))).to.have.length(1)
      expect(theirs[1]!.addressOf(ours[0].id)).to.equal(at(11))
      await world.meshed(...theirs)
    })
  }

  for (const when of ['runs', 'is down']) {
    it(`E12: refuse a peer whose id goes to another data directory while it ${when}, and notify it`, async () => {
      const [one, two] = await world.three()
      await world.of(two.peer.reconfigure({ leave: [1] }))
      if (when === 'is down') one.crash()
      await world.of(two.admit(one.id, at(9), 'f'.repeat(32)))
      if (when === 'is down') await one.start()
      await world.pass(5000)
      expect(two.linked).to.deep.equal([3])
      expect(one.peer.health().reasons[0]).to.include('the id 1 belongs to a member with another data directory')
    })
  }

  it('R2: accept 32 non-members, and a member in addition', async () => {
    const one = await new Machine(world, 1).start({ members: listOf(1) })
    const start = (id: number) => new Machine(world, id).start({ members: { 1: at(1), [id]: at(id) } })
    for (let id = 2; id <= 33; id++) await start(id)
    await world.until('32 follow', () => one.linked.length === 32)
    const last = await start(34)
    await world.until('it is refused', () => last.warnings.join().includes('OVERLOADED'))
    await world.of(one.peer.reconfigure({ join: { 34: { address: at(34), role: 'observer' } } }))
    await world.meshed(one, last)
  })

  it('E9: settle on one link when both ends dial, on a network slow enough for dials to cross', async () => {
    for (let seed = 1; seed <= 2; seed++) {
      world = new World(seed, 200)
      // The default probe is shorter than a round trip here, and would depose the leader.
      const all = await world.three(0, { tickMs: 2000, probeTimeoutMs: 1000 })
      const [one, two] = all.filter(({ peer }) => peer.status.role !== 'leading') as [Machine, Machine]
      for (let round = 0; round < 25; round++) {
        await world.pass(5000)
        for (const each of all) each.infos.length = 0
        world.network.reset(one.id, two.id, world.random.between(0, 800))
        await world.pass(5000)
        for (const { infos } of [one, two])
          expect(
            infos.filter(each => each.startsWith('linked')),
            `seed ${seed}`,
          ).to.have.length(1)
        expect(world.network.liveEnds).to.equal(6)
      }
      expect(one.dialled.filter(each => each === at(two.id)).length).to.be.above(10)
      expect([...one.warnings, ...two.warnings]).to.deep.equal([])
    }
  })
})
