/** All voters crash, or most do. kept-writes.ts checks that no more is lost than the backup's delay allows. */
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { nextRecordWrite, storeFaults } from '../virtual-store.ts'

/** One attempt to join waits 7 s for the silent addresses of the dead voters. */
const RESTORED_MS = 10_000

/** The only voter admits a member, and crashes before it has sent the data. */
async function memberWithoutCopy(fleet: StoredFleet) {
  const [voter] = await fleet.begin(1)
  const [member] = fleet.add(1)
  while (member!.machine.host === undefined) await fleet.pass(0.2)
  voter!.kill()
  fleet.check('A6', member!.machine.host.core.status.epoch > 0 && 'the member has got the data')
  return member!
}

export const crashes: Story[] = [
  ...[1, 2, 3].map<Story>(size => ({
    name: `A6: after a crash of all ${size}, new instances restore the backup, and log the loss`,
    setting: { proof: size === 2 ? 'kubelet' : 'locks', durable: size !== 1 },
    async play(fleet) {
      await fleet.begin(size)
      for (const round of [2, 3]) {
        await fleet.pass(BACKUP_MS + fleet.random.between(0, BACKUP_MS))
        for (const each of fleet.wanted) each.kill()
        const next = fleet.add(size)
        await fleet.until('A6', () => !next.some(({ serves }) => serves) && 'no instance serves', RESTORED_MS)
        await fleet.takeWrites('A6', next, RESTORED_MS)
        await fleet.settle('A6')
        fleet.hasHadEnsembles('A6', round)
      }
      fleet.hasWarned('A6', /restoring the fleet.*Acknowledged writes are kept/)
    },
  })),
  ...[3, 5].map<Story>(size => ({
    name: `A6: after a crash of most voters of ${size} instances, the others go on with every write that they have`,
    async play(fleet) {
      await fleet.begin(size)
      const victims = [fleet.leader, fleet.followers[0]!]
      await fleet.pass(fleet.random.between(0, BACKUP_MS))
      for (const each of victims) each.kill()
      // Each survivor has had the time to log all earlier writes.
      fleet.writes.mayLoseFrom = fleet.time.now() - 100
      const survivors = fleet.wanted
      fleet.add(1)
      await fleet.takeWrites('A6', fleet.wanted, RESTORED_MS)
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 2)
      fleet.hasWarned('A6', /recovering from this copy. Acknowledged writes are kept/)
      fleet.check('A6', survivors.some(({ errors }) => errors.length > 0) && 'a survivor had to start again')
    },
  })),
  {
    name: 'A6: the backup wins over a survivor that has long been cut off',
    async play(fleet) {
      await fleet.begin(3)
      const [stale, other] = fleet.followers
      const { leader } = fleet
      fleet.cutOff(stale!)
      await fleet.pass(3 * BACKUP_MS)
      leader.kill()
      other!.kill()
      fleet.writes.mayLoseFrom = fleet.time.now() - BACKUP_MS
      fleet.heal()
      await fleet.takeWrites('A6', [stale!], 2 * RESTORED_MS)
    },
  },
  {
    name: 'A6: voters with disks that all crash lose nothing, also if one returns long before the others',
    setting: { hasDisks: true },
    async play(fleet) {
      const all = await fleet.begin(3)
      for (const each of all) each.kill()
      all[0]!.start()
      await fleet.pass(30_000)
      for (const each of all) each.start()
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 1)
    },
  },
  {
    name: 'A6: a fleet goes on without disks that do not return, and takes them back as new members',
    setting: { hasDisks: true },
    async play(fleet) {
      const old = await fleet.begin(3)
      for (const each of old) each.kill()
      await fleet.takeWrites('A6', fleet.add(1), 70_000)
      for (const each of old) each.start()
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 2)
    },
  },
  ...Object.entries<Story['setting']>({
    'in memory': {},
    'with a disk': { hasDisks: true },
    'with a lease': { proof: 'none', storeLeaseMs: 3000 },
  }).map<Story>(([how, setting]) => ({
    name: `A6: a new member ${how} restores the backup, if the only voter crashes before it has sent the data`,
    setting: { ...setting },
    async play(fleet) {
      await memberWithoutCopy(fleet)
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 2)
      fleet.hasWarned('A6', setting?.hasDisks ? /later write is lost/ : /Acknowledged writes are kept/)
    },
  })),
  ...[false, true].map<Story>(hasDisks => ({
    name: `A6: without proof or lease, a member ${hasDisks ? 'with a disk' : 'in memory'} that has no copy names a token`,
    setting: { proof: 'none', hasDisks },
    async play(fleet) {
      const member = await memberWithoutCopy(fleet)
      await fleet.until('A6', () => member.token === undefined && 'the member names no token')
      fleet.hasHadEnsembles('A6', 1)
      fleet.add(1, { recover: member.token })
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 2)
    },
  })),
  {
    name: 'A6: a standby does not recover beside a voter that waits for the answer to its claim',
    setting: { durable: false },
    async play(fleet) {
      await fleet.begin(2)
      const [leader, follower] = [fleet.leader, fleet.followers[0]!]
      // The store refuses the leader, so the third instance gets no vote.
      fleet.failStore(storeFaults.refusing, leader)
      await fleet.takeWrites('A6', fleet.add(1))
      // The standby gets the longer log.
      follower.freeze()
      void fleet.application.write(leader.machine)
      fleet.cutOff(follower)
      await fleet.pass(50)
      leader.kill()
      fleet.ensemble.network.reset(leader.machine.id, follower.machine.id, 0)
      await fleet.pass(50)
      fleet.heal()
      fleet.failStore(nextRecordWrite(follower.machine, { effectMs: 10, answerMs: 4900 }))
      await fleet.pass(8000)
      await fleet.settle('A6')
      fleet.hasHadEnsembles('A6', 1)
    },
  },
]
