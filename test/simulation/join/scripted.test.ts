/** Bootstrap, joining and rejoining, case by case, on virtual time (J1, J2, J3). */
import { expect } from 'chai'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { at, Machines } from './machines.ts'
import { scriptedBugs } from './mutants.ts'

const BOOTSTRAPPING = { join: at(1, 2, 3), bootstrap: { expect: 3 } }
const idOf = (machines: Machines, number: number) => machines.machine(number).opened!.id
const listOf = (machines: Machines, number = 1) => machines.machine(number).host!.core.status.appliedList.members
const change = (machines: Machines, what: object) => machines.settled(machines.machine(1).opened!.reconfigure(what))

/** Three initial voters and an observer. Machine 5 has not started. */
async function four(options: Partial<PeerOptions> = {}): Promise<Machines> {
  const machines = new Machines(5, number => ({ ...BOOTSTRAPPING, zone: `zone ${number}`, ...options }))
  await machines.join(1, 2, 3)
  await machines.join(4)
  return machines
}

describe('the first start without a list', function () {
  this.timeout(60_000)

  const fails = () => Promise.reject(new Error('registry down'))
  const waits: Record<string, (machine: number) => Partial<PeerOptions>> = {
    'without bootstrap this peer starts no ensemble': () => ({ join: at(1, 2, 3) }),
    'no answer from memory://4': () => ({ ...BOOTSTRAPPING, join: at(1, 2, 3, 4) }),
    'no answer from memory://9': number => ({ ...BOOTSTRAPPING, join: at(1, 2, number === 3 ? 9 : 3) }),
    'bootstrap expects 5 peers, and has found memory://1, ': () => ({ ...BOOTSTRAPPING, bootstrap: { expect: 5 } }),
    'expects 3 here, but 1 at memory://2': number => ({
      ...BOOTSTRAPPING,
      ...(number === 2 && { bootstrap: 'single' }),
    }),
    "belongs to the ensemble 'other'": number => ({ ...BOOTSTRAPPING, ...(number === 2 && { ensemble: 'other' }) }),
    'join has failed: registry down': () => ({ bootstrap: 'single', join: fails }),
    'it has found no address': () => ({ bootstrap: 'single', join: () => [] }),
    'no answer within 10000 ms': () => ({ bootstrap: 'single', join: () => new Promise(() => undefined) }),
    "'10.0.0.1' must be an address": () => ({ bootstrap: 'single', join: () => ['10.0.0.1'] }),
  }
  for (const [why, own] of Object.entries(waits)) {
    it(`does not bootstrap, and reports: ${why}`, async () => {
      const machines = new Machines(3, number => ({ ...own(number), joinTimeoutMs: 11_000 + 1000 * number }))
      machines.start(1, 2, 3)
      await machines.until('the timeout', () => machines.errors.has(1))
      expect(machines.bootstraps.size).to.equal(0)
      expect(machines.waits.get(1)).to.include(why)
      expect(String(machines.errors.get(1)))
        .to.include('OPERATION_TIMEOUT')
        .and.include(why)
    })
  }

  it('J1: takes three of six, from three zones', async () => {
    const machines = new Machines(6, number => ({ ...BOOTSTRAPPING, zone: 'aaaabc'[number - 1]! }))
    await machines.join(1, 2, 3, 4, 5, 6)
    const voters = listOf(machines).filter(({ role }) => role === 'participant')
    expect(voters.map(({ zone }) => zone)).to.have.members(['a', 'b', 'c'])
  })

  it('forgets a dead address 30 s after discovery has dropped it', async () => {
    let seeds = at(1, 2, 3, 4)
    const machines = new Machines(3, () => ({ ...BOOTSTRAPPING, join: () => seeds }))
    machines.start(1, 2, 3)
    await machines.pass(1000)
    seeds = at(1, 2, 3)
    await machines.join(1, 2, 3)
    expect(machines.time.now()).to.be.within(30_000, 40_000)
  })

  async function meetsMemberWithoutQuorum(): Promise<void> {
    let seeds = at(1)
    const machines = new Machines(5, number =>
      number <= 3 ? BOOTSTRAPPING : { bootstrap: 'single', join: () => seeds },
    )
    await machines.join(1, 2, 3)
    machines.crash(2, 3)
    await machines.pass(15_000)
    machines.start(4)
    await machines.pass(3000)
    expect(machines.waits.get(4)).to.include('the quorum lacks voters')
    machines.crash(1, 4)
    seeds = at(4, 5)
    machines.start(4, 5)
    await machines.pass(10_000)
    expect(machines.waits.get(5)).to.include('the ensemble exists, as memory://4 has seen')
    seeds = at(1)
    await machines.join(1, 2, 4, 5)
    expect(machines.bootstraps.size).to.equal(1)
  }

  it('J1: never bootstraps after it has met a member without a quorum, even if restarted', meetsMemberWithoutQuorum)

  for (const { name, apply } of scriptedBugs) {
    it(`kills the mutant: ${name} @mutant`, async () => {
      const remove = apply()
      expect(await meetsMemberWithoutQuorum().catch(String).finally(remove)).to.match(/^AssertionError/)
    })
  }

  for (const lost of [[1], [2], [3], [1, 2]]) {
    it(`continues if initial voters without a disk restart before the first election: ${lost}`, async () => {
      const machines = new Machines(3, () => ({ ...BOOTSTRAPPING, dataDir: ':memory:' }))
      machines.start(1, 2, 3)
      await machines.until('the first membership', () => machines.bootstraps.size > 0)
      machines.crash(...lost)
      await machines.join(1, 2, 3)
      expect([machines.bootstraps.size, listOf(machines).length]).to.deep.equal([1, 3])
    })
  }

  it('continues if all initial voters move before the first election', async () => {
    let seeds = at(1, 2, 3)
    const machines = new Machines(3, () => ({ ...BOOTSTRAPPING, join: () => seeds }))
    machines.start(1, 2, 3)
    await machines.until('the first membership', () => machines.bootstraps.size > 0)
    machines.crash(1, 2, 3)
    for (const number of [1, 2, 3]) machines.machine(number).addressNumber = (number + 10) as PeerId
    seeds = at(11, 12, 13)
    await machines.join(1, 2, 3)
  })
})

describe('a peer that joins', function () {
  this.timeout(60_000)

  it('becomes a standby with its zone, and reports when it is ready', async () => {
    const machines = await four()
    expect(listOf(machines)[3]).to.include({ id: 4, role: 'observer', standby: true, zone: 'zone 4' })
    expect(machines.log.filter(line => line.includes('machine 4: ready'))).to.have.length(1)
  })

  it('J3: knows its id after a restart, without a quorum', async () => {
    const machines = await four()
    machines.crash(1, 2, 3, 4)
    machines.isolate(4)
    expect((await machines.settled(machines.machine(4).start())).id).to.equal(4)
  })

  it('gets a new id at the address of a dead voter', async () => {
    const machines = await four()
    machines.crash(2)
    machines.machine(2).disk.wipe()
    await machines.join(2)
    expect(idOf(machines, 2)).to.equal(5)
  })

  it('stays out after a removal that it has seen, until it starts again', async () => {
    const machines = await four()
    await change(machines, { leave: [4] })
    await machines.until('4 sees its removal', () => listOf(machines, 4).length === 3)
    machines.isolate(4)
    await machines.pass(20_000)
    machines.world.network.heal()
    await machines.pass(20_000)
    expect(listOf(machines)).to.have.length(3)
    machines.crash(4)
    await machines.join(4)
    expect(idOf(machines, 4)).to.equal(4)
  })

  for (const absence of ['crash', 'isolate'] as const) {
    it(`J3: comes back as a standby if it was removed while it was away: ${absence}`, async () => {
      const machines = await four()
      const id = idOf(machines, 2)
      machines[absence](2)
      await machines.pass(20_000)
      await change(machines, { leave: [id] })
      machines.world.network.heal()
      await machines.join(2)
      await machines.pass(100)
      expect(listOf(machines).find(each => each.id === id)).to.include({ address: 'memory://2', standby: true })
    })

    it(`J2: gets a new id if another directory has its old one: ${absence}`, async () => {
      const machines = await four()
      const id = idOf(machines, 2)
      machines[absence](2)
      await machines.pass(20_000)
      await change(machines, { leave: [id] })
      for (const last of [100, 200, 254])
        await change(machines, { join: { [last]: { address: `memory://${last}`, role: 'observer' } } })
      await machines.join(5)
      expect(idOf(machines, 5), 'the ids go round').to.equal(id)
      machines.world.network.heal()
      const { opened } = machines.machine(2)
      if (opened) await machines.until('it fails', () => opened.status.error?.code === 'DUPLICATE_PEER')
      await machines.join(2)
      expect(idOf(machines, 2)).to.equal(5)
    })
  }

  it('rejoins after a graceful leave', async () => {
    const machines = await four({ autopilot: true })
    await machines.settled(machines.machine(2).opened!.leave())
    await machines.pass(5000)
    expect(listOf(machines)).to.have.length(3)
    await machines.join(2)
  })

  it('refuses another ensemble of the same name', async () => {
    const machines = await four()
    machines.crash(1, 2, 3, 4)
    for (const number of [1, 2, 3]) machines.machine(number).disk.wipe()
    await machines.join(1, 2, 3)
    machines.start(4)
    await machines.until('the refusal', () => machines.errors.has(4))
    expect(machines.errors.get(4)).to.have.property('code', 'ENSEMBLE_MISMATCH')
  })

  it('fails if its disk cannot save a vote', async () => {
    const machines = new Machines(3, () => BOOTSTRAPPING)
    machines.machine(2).disk.full = true
    machines.start(1, 2, 3)
    await machines.until('the failure', () => machines.errors.has(2))
    expect(machines.errors.get(2)).to.have.property('code', 'STORAGE_FAILED')
    expect(machines.bootstraps.size).to.equal(0)
  })

  it('leaves no timer behind when it closes without a quorum', async () => {
    const machines = await four()
    machines.isolate(4)
    await machines.pass(18_000)
    const { process, opened } = machines.machine(4)
    await machines.settled(opened!.close())
    expect(process!.timers).to.equal(0)
  })
})
