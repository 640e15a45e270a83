/** Members that return at other addresses: on virtual time, and once over TCP with TLS and real directories. */
import path from 'node:path'
import { expect } from 'chai'
import { Peer, type PeerId } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { at, listOf, Machine, World } from '../../support/peers/movable-peers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

describe('members at new addresses', () => {
  let world: World
  let all: [Machine, Machine, Machine]
  beforeEach(async () => {
    world = new World()
    all = await world.three()
  })

  async function listed(places: string, machines: Machine[] = all): Promise<void> {
    await world.meshed(...machines)
    await world.until(`listed at ${places}`, () => machines.every(each => each.listed === places))
  }
  function crashAll(): void {
    for (const each of all) each.crash(true)
  }

  it('E13: are followed and listed there, with the old list in their options', async () => {
    for (const [index, places] of ['11 2 3', '11 12 3', '11 12 13'].entries()) {
      all[index]!.crash(true)
      await all[index]!.start({ place: 11 + index })
      await listed(places)
    }
  })

  it('E13: may swap their addresses', async () => {
    crashAll()
    for (const each of all) await each.start({ place: (each.id % 3) + 1 })
    await listed('2 3 1')
  })

  it('may take the address of a member that is down', async () => {
    for (const each of all.slice(0, 2)) each.crash()
    await listed('2 2 3', [await all[0].start({ place: 2 }), all[2]])
  })

  it('E13: all at once, find each other by the options of one, while the old addresses swallow dials', async () => {
    crashAll()
    for (const from of [11, 12, 13]) for (const { id } of all) world.network.block(from as PeerId, id)
    const began = world.time.now()
    await all[0].start({ place: 11, members: listOf(11, 12, 13) })
    for (const each of all.slice(1)) await each.start({ place: 10 + each.id })
    await listed('11 12 13')
    expect(world.time.now() - began).to.be.below(3000)
  })

  it('E13: all at once, find each other by seeds that fail and hang at first, and then stop polling', async () => {
    crashAll()
    let asked = 0
    const seeds = async () => {
      if (++asked <= 6) throw new Error('no such name')
      return asked <= 9 ? new Promise<never>(() => {}) : ['nonsense', ...[11, 12, 13, 14].map(at)]
    }
    for (const each of all) await each.start({ place: 10 + each.id, seeds })
    await listed('11 12 13')
    const activity = () => [asked, ...all.map(({ dialled }) => dialled.length)]
    const before = activity()
    await world.pass(10_000)
    expect(activity()).to.deep.equal(before)
    expect(all[0].warnings.filter(each => each.includes('gave no addresses'))).to.have.length(1)
  })

  it("learn the others' addresses from each other, and remember them, without a quorum", async () => {
    crashAll()
    for (const each of all.slice(1)) each.disk.corrupt()
    await all[0].start()
    for (const each of all.slice(1)) await each.start({ place: 10 + each.id })
    await world.until('2 has found 3', () => all[1].linked.length === 2)
    await world.pass(100)
    crashAll()
    for (const each of all.slice(1)) await each.start({ place: 10 + each.id })
    await world.until('2 has found 3 again', () => all[1].linked.length === 1)
  })

  it('E13: keep an address that an operator has set, also one that they have left', async () => {
    all[0].crash()
    await all[0].start({ place: 11 })
    await listed('11 2 3')
    await world.pass(100)
    await world.of(all[1].peer.reconfigure({ join: { 1: at(1) } }))
    for (const place of [11, 21]) {
      await world.pass(5000)
      all[0].crash()
      await all[0].start({ place })
    }
    await world.pass(5000)
    await listed('1 2 3')
  })

  it('E12: may have a new directory, and then the old one is refused', async () => {
    const [old, ...others] = all
    old.crash()
    const successor = await new Machine(world, 1).start({ place: 11, members: listOf(11, 2, 3) })
    await listed('11 2 3', [successor, ...others])
    successor.crash()
    await old.start()
    await world.pass(5000)
    expect(old.linked).to.deep.equal([])
    expect(old.warnings.join()).to.include('another data directory has taken the place of this peer 1')
  })

  it("do not mistake a fixed ensemble's peer that dials their new address for a member's successor", async () => {
    const [gone] = await world.three(10, { reconfigEnabled: false })
    for (const each of [gone, all[0], all[1]]) each.crash()
    await all[0].start({ place: 11 })
    await world.pass(5000)
    await all[1].start({ place: 22 })
    await listed('11 22 3')
    expect(all[1].warnings.join()).to.not.include('has taken the place')
  })

  it('R3: leave no timer when they close during the search', async () => {
    crashAll()
    await all[0].start({ place: 11, seeds: async () => [at(12)] })
    await world.pass(3000)
    await world.of(all[0].peer.close())
    expect(all[0].process.timers).to.equal(0)
  })

  it('E13: end up listed correctly after moves and crashes at random moments', async () => {
    for (let seed = 1; seed <= 3; seed++) {
      world = new World(seed, 5)
      all = await world.three()
      const [{ random }, places] = [world, [1, 2, 3]]
      for (let step = 0; step < 12; step++) {
        const moving = all.filter(() => random.withProbability(0.5))
        for (const each of moving) each.crash(random.withProbability(0.5))
        for (const { id } of moving) places[id - 1] = 0
        for (const each of moving) {
          const free = [1, 2, 3, 4, 5, 6].filter(place => !places.includes(place))
          const place = free[random.below(free.length)]!
          places[each.id - 1] = place
          await each.start({ place, seeds: async () => places.map(at) })
        }
        await world.pass(random.between(0, 1500))
      }
      await listed(places.join(' '))
    }
  })
})

describe('members over TCP', function () {
  this.timeout(120_000)
  const peers = new Map<number, Peer>()
  let root: string
  beforeEach(() => {
    root = testFolder()
  })
  const closeAll = () => Promise.all([...peers.values()].map(peer => peer.close()))
  afterEach(async () => {
    await closeAll()
  })

  const membersAt = (host: string, ports: number[]) =>
    Object.fromEntries(ports.map((port, index) => [index + 1, `tcp://${host}:${port}`]))
  async function open(id: number, members: Record<number, string>, listening: Parameters<typeof tcp>[0]) {
    const dataDir = path.join(root, String(id))
    peers.set(id, await Peer.open({ id, dataDir, members, transport: tcp(listening), reconfigEnabled: true }))
  }
  function listed(members: Record<number, string>): Promise<void> {
    const agrees = ({ status }: Peer) =>
      status.serving &&
      status.memberList.version > 0n &&
      status.members.every(({ id, address, connected }) => connected && address === members[id])
    return until('all are listed there', () => [...peers.values()].every(agrees), 50_000)
  }

  it('E13: all move to hosts with other certificates, and keep their data', async () => {
    const ca = makeAuthority()
    const tls = (name: string) => ({ ...ca.issue({ names: [name] }), ca: ca.cert })
    const ports = await freePorts(6)
    const [before, after] = [membersAt('127.0.0.1', ports.slice(0, 3)), membersAt('localhost', ports.slice(3))]
    for (const id of [1, 2, 3]) await open(id, before, { port: ports[id - 1]!, tls: tls('ip:127.0.0.1') })
    await listed(before)
    await (await peers.get(1)!.client()).create('/kept', Uint8Array.of(7))
    await closeAll()
    for (const id of [1, 2, 3])
      await open(id, id === 2 ? after : before, { port: ports[id + 2]!, advertise: after[id]!, tls: tls('localhost') })
    await listed(after)
    expect((await (await peers.get(3)!.client()).get('/kept')).value?.[0]).to.equal(7)
  })

  it('replace the wildcard that the first leader has logged for itself', async () => {
    const ports = await freePorts(3)
    const [members, wildcards] = [membersAt('127.0.0.1', ports), membersAt('0.0.0.0', ports)]
    for (const id of [1, 2, 3])
      await open(id, { ...members, [id]: wildcards[id]! }, { port: ports[id - 1]!, advertise: wildcards[id]! })
    await listed(members)
  })
})
