/** When a voter counts as ended, and how long its leases may outlive it. */
import { VirtualProcess } from '../../../../../lib/testing/virtual/virtual-process.ts'
import { ClientMachine } from '../../../channels/client-machine.ts'
import { clientPort } from '../../../channels/client-ports.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, SESSION_MAX_MS, type StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'

/** Longer than any wait before a restoration. */
const LONG_MS = 100_000
const LEASE_MS = 10_000

const byPlatform: Story[] = [
  ...(['locks', 'kubelet', 'none'] as const).map<Story>(proof => ({
    name: `A10: a voter that is frozen and cut off is not replaced, with the proof "${proof}"`,
    setting: { proof },
    async play(fleet) {
      const [voter] = await fleet.begin(1)
      voter!.freeze()
      fleet.cutOff(voter!)
      const next = fleet.add(1)
      await fleet.wait('A10', next, LONG_MS)
      await fleet.reports('A10', next[0]!, proof === 'none' ? 'store-waits' : 'fleet-unreachable', 1000)
      fleet.heal()
      await fleet.settle('A10')
      fleet.hasHadEnsembles('A10', 1)
    },
  })),
  {
    name: 'A10: voters whose pods were deleted by force, and that run on, are not replaced during a short partition',
    setting: { proof: 'kubelet' },
    async play(fleet) {
      await fleet.begin(3)
      const [apart, follower] = fleet.followers
      for (const { machine } of [fleet.leader, follower!]) fleet.store.deleteByForce(machine)
      fleet.cutOff(apart!)
      await fleet.pass(SESSION_MAX_MS)
      fleet.heal()
      await fleet.settle('A10')
      fleet.hasHadEnsembles('A10', 1)
    },
  },
  {
    name: 'A10: a missing pod counts as ended once it has been away for the longest session timeout, though it refuses',
    setting: { proof: 'kubelet', freeAddressesAreSilent: false },
    async play(fleet) {
      const [voter] = await fleet.begin(1)
      fleet.store.deleteByForce(voter!.machine)
      voter!.kill()
      const next = fleet.add(1)
      await fleet.wait('A10', next, SESSION_MAX_MS)
      await fleet.takeWrites('A10', next, 15_000)
    },
  },
  {
    name: 'A10: a pod that was deleted by force and runs on behind a partition stops once the store names its successor',
    setting: { proof: 'kubelet' },
    async play(fleet) {
      const [voter] = await fleet.begin(1)
      fleet.store.deleteByForce(voter!.machine)
      // Two sides commit for a moment, because the assumption about a deletion by force does not hold.
      fleet.verdict.excused.add('A1').add('A8')
      fleet.cutOff(voter!)
      const next = fleet.add(1)
      // Its backups show that it runs.
      await fleet.wait('A10', next, LONG_MS)
      fleet.failStore(storeFaults.refusing, voter!)
      await fleet.takeWrites('A10', next)
      fleet.store.faults.clear()
      await fleet.until('A10', () => voter!.errors.length === 0 && `${voter} runs on`, 3000)
    },
  },
]

const byAddresses: Story[] = [
  ...[false, true].map<Story>(hasDisks => ({
    name: `A10: a voter ${hasDisks ? 'with a disk' : 'in memory'} whose address refuses is replaced only with a token`,
    setting: { proof: 'none', freeAddressesAreSilent: false, hasDisks },
    async play(fleet) {
      for (const each of await fleet.begin(1)) each.kill()
      const [next] = fleet.add(1)
      await fleet.wait('A10', [next!], LONG_MS)
      await fleet.takeWrites('A10', fleet.add(1, { recover: next!.token }), 5000)
    },
  })),
  {
    name: 'A10: a voter that restarts from its disk reads the record before it serves alone',
    setting: { hasDisks: true },
    async play(fleet) {
      const [old] = await fleet.begin(1)
      old!.kill()
      await fleet.begin(1)
      fleet.cutOff(old!)
      fleet.failStore(storeFaults.refusing, old!)
      old!.start()
      await fleet.wait('A10', [old!], 10_000)
      fleet.store.faults.clear()
      await fleet.wait('A10', [old!], 10_000)
      fleet.heal()
      await fleet.settle('A10')
      fleet.hasHadEnsembles('A10', 2)
    },
  },
  {
    name: 'A10: a voter that has restarted from its disk is not replaced on the proof for its former process',
    setting: { hasDisks: true },
    async play(fleet) {
      const [voter] = await fleet.begin(1)
      voter!.kill()
      fleet.cutOff(voter!)
      voter!.start()
      await fleet.until('A10', () => voter!.machine.host === undefined && `${voter} does not open`)
      fleet.failStore(storeFaults.down, voter!)
      await fleet.wait('A10', fleet.add(1), LONG_MS)
    },
  },
]

const withLease = { proof: 'none', storeLeaseMs: LEASE_MS } as const

const byLease: Story[] = [
  {
    name: 'A10: with storeLeaseMs, new instances replace crashed voters without a proof',
    setting: withLease,
    async play(fleet) {
      for (const each of await fleet.begin(3)) each.kill(true)
      await fleet.takeWrites('A10', fleet.add(2), LEASE_MS + SESSION_MAX_MS + 25_000)
    },
  },
  {
    name: 'A10: with storeLeaseMs, a leader that reaches only the store is not replaced',
    setting: withLease,
    async play(fleet) {
      const [voter] = await fleet.begin(1)
      fleet.cutOff(voter!)
      await fleet.wait('A10', fleet.add(1), LONG_MS)
      fleet.areUndisturbed('A10', [voter!])
    },
  },
  {
    name: 'A10: with storeLeaseMs, a fleet that reaches nothing stops serving before another takes over',
    setting: withLease,
    async play(fleet) {
      const old = await fleet.begin(2)
      fleet.cutOff(...old)
      for (const each of old) fleet.failStore(storeFaults.down, each)
      await fleet.takeWrites('A10', fleet.add(1))
      await fleet.pass(5000)
      fleet.heal()
      await fleet.settle('A10')
      fleet.hasHadEnsembles('A10', 2)
    },
  },
  {
    name: 'A10: with storeLeaseMs, an outage of the store stops writes, and loses none',
    setting: withLease,
    async play(fleet) {
      const all = await fleet.begin(3)
      fleet.failStore(storeFaults.down)
      await fleet.pass(LEASE_MS + 100)
      await fleet.wait('A10', all, 60_000)
      fleet.heal()
      await fleet.takeWrites('A10', all, 15_000)
      fleet.hasHadEnsembles('A10', 1)
    },
  },
]

/** Takes the lock as soon as the instance serves, in a session with the longest timeout. */
async function holdAt(fleet: StoredFleet, instance: Instance): Promise<void> {
  const { machine } = instance
  await fleet.until('A10', () => !instance.serves && `${instance} does not serve`)
  const zk = await machine.client<Uint8Array>({ sessionTimeoutMs: SESSION_MAX_MS })
  await fleet.application.hold(zk, '/outliving', `${instance}`, machine.process!)
}

const outlivingLeases: Story[] = [
  {
    name: 'A10: a restored fleet grants no lease while a standby that is cut off may hold one',
    async play(fleet) {
      await fleet.begin(4)
      const [standby] = fleet.standbys
      await holdAt(fleet, standby!)
      fleet.cutOff(standby!)
      fleet.failStore(storeFaults.down, standby!)
      for (const each of fleet.wanted) if (each !== standby) each.kill()
      await holdAt(fleet, fleet.add(1)[0]!)
    },
  },
  {
    name: 'A10: a restored fleet grants no lease while a survivor with an older copy than the backup may hold one',
    async play(fleet) {
      await fleet.begin(5)
      const [holder, better] = fleet.standbys as [Instance, Instance]
      await holdAt(fleet, holder)
      fleet.cutOff(holder)
      await fleet.takeWrites('A10', [better])
      fleet.cutOff(better)
      await fleet.pass(BACKUP_MS)
      for (const each of fleet.wanted) if (each !== holder && each !== better) each.kill()
      fleet.heal()
      fleet.failStore(storeFaults.down, holder)
      fleet.time.after(15_000, () => fleet.heal())
      await holdAt(fleet, fleet.add(1)[0]!)
    },
  },
  ...(['kill', 'stop'] as const).map<Story>(how => ({
    name: `A10: after a ${how} of the voter, a restored fleet grants no lease while a client of connect() may hold one`,
    async play(fleet) {
      const { ensemble, random, time, application } = fleet
      const [voter] = await fleet.begin(1, { clientPort })
      const process = new VirtualProcess(time)
      const route = { wayMs: 1, splitProbability: 0, isCut: () => voter!.isStopping || !voter!.isWanted }
      const machine = new ClientMachine({ name: 'client', ensemble, process, random, ...route })
      const zk = await machine.connect<Uint8Array>('zk1', { sessionTimeoutMs: 30_000 })
      await application.hold(zk, '/outliving', 'the client', process)
      await voter![how]()
      await holdAt(fleet, fleet.add(1)[0]!)
    },
  })),
]

export const proofs = [...byPlatform, ...byAddresses, ...byLease, ...outlivingLeases]
