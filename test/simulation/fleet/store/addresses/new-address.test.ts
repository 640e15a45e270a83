/** A member of `start()` whose machine loses the address that it has chosen. */
import { expect } from 'chai'
import { withoutStoreWait } from '../../../../../lib/client/calls/recipe-calls.ts'
import { probe } from '../../../../../lib/monitoring/health-handler.ts'
import type { Instance } from '../instance.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'

function story(name: string, play: (fleet: StoredFleet) => Promise<void>): void {
  it(name, async () => {
    const run = await storeRun({ name: `A6: ${name}`, setting: { proof: 'locks', choosesAddress: true }, play }, 1)
    expect(run.violation, run.violation?.message).to.equal(undefined)
  })
}

function lose(fleet: StoredFleet, instances: readonly Instance[]): void {
  for (const each of instances) {
    each.running!.address.isGone = true
    fleet.cutOff(each)
  }
}

function renumber(fleet: StoredFleet, instances: readonly Instance[]): void {
  for (const each of instances) {
    each.running!.address.gained = fleet.publish(fleet.newMachine(), fleet).address
  }
}

const peersOf = (instances: readonly Instance[]) => instances.map(({ zk }) => zk!.peer)
const winnerOf = (both: readonly Instance[]) =>
  both.find(({ machine }) => machine.host!.core.status.list.members.some(each => each.standby))!
const isAlive = ({ zk }: Instance) => probe('/livez', { health: zk!.health(), isOpen: true }).ok

async function keepPeers(fleet: StoredFleet, instances: readonly Instance[], forMs = 25_000): Promise<void> {
  const before = peersOf(instances)
  const problem = () => peersOf(instances).some((peer, at) => peer !== before[at]) && 'a peer is replaced'
  await fleet.never('A6', problem, forMs)
}

async function haveMoved(fleet: StoredFleet, instances: readonly Instance[]): Promise<void> {
  await fleet.until('A6', () => instances.some(({ running }) => running!.address.isGone) && 'one stays', 40_000)
  await fleet.settle('A6')
  for (const { zk, machine } of fleet.wanted) {
    expect(machine.starts, 'the process goes on').to.be.at.most(2)
    expect(zk!.health().causes.map(({ code }) => code)).to.not.include.oneOf(['writes-lost', 'fleet-unreachable'])
  }
}

describe('a member of start() that has lost its address', function () {
  this.timeout(120_000)

  story('joins again with every write, when both of two have new addresses', async fleet => {
    const both = await fleet.begin(2)
    lose(fleet, both)
    fleet.writes.mayLoseFrom = Number.POSITIVE_INFINITY
    await fleet.pass(3000)
    renumber(fleet, both)
    await haveMoved(fleet, both)
  })

  story('joins again, while the other two keep their peers', async fleet => {
    await fleet.begin(3)
    const [moved, other] = fleet.followers as [Instance, Instance]
    // Its links stand for those that it dials from its new address.
    moved.running!.address.isGone = true
    renumber(fleet, [moved])
    await keepPeers(fleet, [fleet.leader, other], 20_000)
    await haveMoved(fleet, [moved])
  })

  story('keeps its session if the address is missing for only one look', async fleet => {
    await fleet.begin(3)
    const member = fleet.followers[0]!
    const { address } = member.running!
    const { peer } = member.zk!
    const hasWarning = () => member.zk!.health().causes.some(({ code }) => code === 'fleet-unreachable')
    address.isGone = true
    renumber(fleet, [member])
    await fleet.until('A6', () => member.zk!.peer === peer && !hasWarning() && 'it has not looked', 5000)
    await fleet.pass(1000)
    address.isGone = false
    await fleet.pass(10_000)
    expect([member.zk!.peer === peer, hasWarning()]).to.deep.equal([true, false])
    fleet.areUndisturbed('A6')
  })

  story('waits until it can listen at its new address', async fleet => {
    await fleet.begin(3)
    const moved = fleet.followers[0]!
    const { address } = moved.running!
    Object.assign(address, { isGone: true, isTentative: true })
    renumber(fleet, [moved])
    await fleet.until('A6', () => address.isGone && 'it stays', 40_000)
    await fleet.pass(5000)
    expect([moved.zk!.signal.aborted, isAlive(moved), moved.zk!.peer]).to.deep.equal([false, true, undefined])
    address.isTentative = false
    await haveMoved(fleet, [moved])
  })

  story('keeps the only copy of its last writes while the store fails', async fleet => {
    const both = await fleet.begin(2)
    lose(fleet, both)
    await fleet.pass(3000)
    fleet.failStore(storeFaults.refusing)
    fleet.writes.mayLoseFrom = Number.POSITIVE_INFINITY
    // A member whose writes are all stored may move at once.
    fleet.writes.acknowledge(await withoutStoreWait(winnerOf(both).zk!).create('/unstored'))
    renumber(fleet, both)
    await keepPeers(fleet, both)
    fleet.store.faults.clear()
    await haveMoved(fleet, both)
  })

  story('keeps that copy if the store fails just as its session ends', async fleet => {
    const both = await fleet.begin(2)
    lose(fleet, both)
    await fleet.pass(3000)
    const winner = winnerOf(both)
    const { host } = winner.machine
    fleet.store.faults.add((call, usual) => {
      if (winner.zk!.peer === undefined) return storeFaults.refusing(call, usual)
      // So each upload lacks a later write. The end of the session may overtake the last one.
      withoutStoreWait(winner.zk!)
        .set('/busy', 1, { upsert: true })
        .catch(() => undefined)
      return undefined
    })
    renumber(fleet, both)
    await fleet.pass(20_000)
    expect([winner.zk!.peer, host!.lifecycle.state]).to.deep.equal([undefined, 'running'])
    fleet.store.faults.clear()
    await haveMoved(fleet, both)
  })

  story('waits for an address if the fleet goes on without it before it has one', async fleet => {
    const [only] = (await fleet.begin(1)) as [Instance]
    lose(fleet, [only])
    only.machine.host!.failAsLeftOut('ENSEMBLE_MISMATCH', 'it is left out')
    await fleet.pass(30_000)
    expect(only.zk!.health().causes[0]).to.include({ code: 'fleet-unreachable', blocking: true })
    renumber(fleet, [only])
    await fleet.takeWrites('A6', [only], 10_000)
  })

  for (const why of ['is in another network', 'can never be bound'])
    story(`ends, so that a restart chooses again, if it is left out and its new address ${why}`, async fleet => {
      const [only] = (await fleet.begin(1)) as [Instance]
      const [{ address }, { signal }] = [only.running!, only.zk!]
      lose(fleet, [only])
      only.machine.host!.failAsLeftOut('ENSEMBLE_MISMATCH', 'it is left out')
      await fleet.pass(3000)
      address.isTentative = true
      if (why === 'is in another network') address.isInOtherNetwork = true
      else renumber(fleet, [only])
      await fleet.pass(15_000)
      expect(signal.aborted).to.equal(false)
      await fleet.until('A6', () => !signal.aborted && 'it still waits', 10_000)
      expect(signal.reason).to.include({ code: 'TRANSPORT_FAILED' })
      fleet.heal()
      await fleet.takeWrites('A6', [only], 60_000)
    })

  story('keeps its copy, and fails /livez, if the fleet cannot go on', async fleet => {
    const all = await fleet.begin(3)
    lose(fleet, all)
    await keepPeers(fleet, all, 1000)
    renumber(fleet, all)
    await keepPeers(fleet, all, 35_000)
    expect(all.map(isAlive)).to.deep.equal([false, false, false])
    expect(all[0]!.zk!.health().reasons[0]).to.include('has lost the address')
    for (const each of all) each.running!.address.isGone = false
    fleet.heal()
    await fleet.settle('A6')
  })

  story('keeps its peer, and stays alive, until the same address returns', async fleet => {
    const both = await fleet.begin(2)
    lose(fleet, both)
    await keepPeers(fleet, both)
    expect(both.map(isAlive)).to.deep.equal([true, true])
    for (const each of both) each.running!.address.isGone = false
    fleet.heal()
    await keepPeers(fleet, both, 10_000)
    await haveMoved(fleet, both)
  })

  story('keeps its session if it is alone, and warns', async fleet => {
    const only = await fleet.begin(1)
    lose(fleet, only)
    renumber(fleet, only)
    await keepPeers(fleet, only)
    fleet.areUndisturbed('A6')
    expect(only[0]!.zk!.health().causes.at(-1)).to.include({ code: 'fleet-unreachable', blocking: false })
  })
})
