/** One member has lost the store, and the others have it. An outage for all must not pass for that. */
import { makesProgress } from '../checkers/progress.ts'
import { playPartialFault } from '../random/partial-faults.ts'
import { beginIdle } from '../services/service-story.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { type StoreFault, storeFaults } from '../virtual-store.ts'
import type { ProgressStory } from './progress-story.ts'
import { limited, objects } from './store-faults.ts'

const CHECK = 'lib/fleet/store/outages/outage-check.ts'
const TEST = 'lib/fleet/store/outages/access-test.ts'
const LEADER = 'lib/core/zab/leader.ts'
const KEEPS_LEADING = { file: CHECK, from: 'this.avoidLeading()', to: '' }
const { refusing, down } = storeFaults

/** Returns a check that so many elections have taken place since. */
function countElections(fleet: StoredFleet): (count: number) => void {
  const epoch = () => Math.max(...fleet.wanted.map(({ machine }) => machine.host?.core.status.epoch ?? 0))
  const first = epoch()
  return count => fleet.check('A32', epoch() - first !== count && `${epoch() - first} elections, not ${count}`)
}

function handover(size: number, fault: StoreFault, rest: Pick<ProgressStory, 'mutants' | 'isLong'>): ProgressStory {
  return {
    ...rest,
    name: `A32: the leader of ${size} hands over if only its store is ${fault.name}`,
    async play(fleet) {
      const instances = await beginIdle(fleet, size)
      const hasHadElections = countElections(fleet)
      fleet.failStore(fault, fleet.leader)
      await makesProgress(fleet, 'A32', { instances, isDurable: true, starts: size > 2 })
      hasHadElections(1)
    },
  }
}

function outageForAll(fault: StoreFault, rest: Pick<ProgressStory, 'mutants' | 'isLong'>): ProgressStory {
  return {
    ...rest,
    name: `A32: no leader hands over while the store of all is ${fault.name}`,
    async play(fleet) {
      const instances = await beginIdle(fleet, 3)
      const hasHadElections = countElections(fleet)
      fleet.failStore(fault)
      await makesProgress(fleet, 'A32', { instances, isDurable: false })
      await fleet.pass(30_000)
      fleet.heal()
      await makesProgress(fleet, 'A32', { instances, isDurable: true })
      hasHadElections(0)
    },
  }
}

export const oneMemberStories: readonly ProgressStory[] = [
  {
    name: 'A32: a follower without the store stops no write, lock, backup or start',
    isLong: true,
    mutants: [
      { file: 'lib/host/durability/unstored-writes.ts', from: 'this.#advance(zxidFromBigint(BigInt(stored)))', to: '' },
    ],
    async play(fleet) {
      const instances = await beginIdle(fleet, 3)
      fleet.failStore(refusing, fleet.followers[0])
      await makesProgress(fleet, 'A32', { instances, isDurable: true, starts: true })
    },
  },
  handover(3, refusing, { isLong: true, mutants: [KEEPS_LEADING] }),
  handover(2, down, { mutants: [KEEPS_LEADING] }),
  handover(3, limited(refusing, { kind: 'write' }), {
    isLong: true,
    mutants: [KEEPS_LEADING],
  }),
  handover(2, limited(down, { kind: 'write', object: objects.index }), {
    isLong: true,
    mutants: [
      { file: CHECK, from: 'await store.testAccess(bytes, signal)', to: '' },
      { file: TEST, from: 'object !== undefined', to: 'false' },
    ],
  }),
  outageForAll(limited(refusing, { kind: 'write', object: objects.index }), {
    mutants: [{ file: CHECK, from: 'answer.hasStore && ', to: '' }],
  }),
  ...[refusing, down, storeFaults.erratic].map(fault => outageForAll(fault, { isLong: true, mutants: [] })),
  {
    name: 'A32: the only voter with the store is elected, and can hand back soon afterwards',
    mutants: [
      { file: CHECK, from: 'avoidLeading: true', to: '' },
      { file: 'lib/core/zab/handover.ts', from: 'this.#avoidsUntil = until', to: 'this.#avoidsUntil = Infinity' },
    ],
    async play(fleet) {
      const instances = await beginIdle(fleet, 3)
      const hasHadElections = countElections(fleet)
      // Among equal logs, the largest id wins.
      const [last] = fleet.followers.toSorted((a, b) => a.machine.opened!.id - b.machine.opened!.id)
      for (const able of [last, fleet.leader]) {
        fleet.heal()
        for (const each of instances) if (each !== able) fleet.failStore(refusing, each)
        await makesProgress(fleet, 'A32', { instances, isDurable: true })
      }
      hasHadElections(2)
    },
  },
  {
    name: 'A32: a leader is not elected again if its lease ends before it can hand over',
    setting: { storeLeaseMs: 3000 },
    mutants: [{ file: LEADER, from: 'return this.#stepDownForLease(', to: 'return this.stepDown(' }],
    async play(fleet) {
      const instances = await beginIdle(fleet, 2)
      // Among equal logs, the largest id wins. That member leads in the second round at the latest.
      for (let round = 0; round < 2; round++) {
        const hasHadElections = countElections(fleet)
        fleet.failStore(refusing, fleet.leader)
        await fleet.pass(3000)
        await makesProgress(fleet, 'A32', { instances, isDurable: true, withinMs: 5000 })
        hasHadElections(1)
        fleet.heal()
      }
    },
  },
  {
    name: 'A32: a new leader that gets no lease is not elected again',
    setting: { storeLeaseMs: 20_000 },
    mutants: [{ file: LEADER, from: '? this.#stepDownForLease(', to: '? this.stepDown(' }],
    async play(fleet) {
      await beginIdle(fleet, 3)
      const instances = fleet.followers.toSorted((a, b) => b.machine.opened!.id - a.machine.opened!.id)
      fleet.failStore(refusing, instances[0])
      await fleet.stop([fleet.leader])
      await makesProgress(fleet, 'A32', { instances, isDurable: true })
    },
  },
  ...[1, 2, 3].map(size => ({
    name: `A32: with a lease, a fleet of ${size} goes on soon after an outage for all`,
    setting: { storeLeaseMs: 3000 },
    isLong: true,
    mutants: [],
    async play(fleet: StoredFleet) {
      const instances = await beginIdle(fleet, size)
      for (const ms of [3000, 23_000, 70_000]) {
        fleet.failStore(refusing)
        await fleet.pass(ms)
        fleet.heal()
        await makesProgress(fleet, 'A32', { instances, isDurable: true, withinMs: 5000 })
      }
    },
  })),
  {
    name: 'A32: an outage that ends a little later for the leader causes no election',
    mutants: [{ file: CHECK, from: 'ROUNDS_MIN = 2', to: 'ROUNDS_MIN = 1' }],
    async play(fleet) {
      await beginIdle(fleet, 2)
      const hasHadElections = countElections(fleet)
      fleet.failStore(refusing)
      await fleet.pass(8000)
      fleet.heal()
      fleet.failStore(refusing, fleet.leader)
      await fleet.until('A32', () => !fleet.store.written.some(({ name }) => name === 'backup-test') && 'no test')
      await fleet.pass(4000)
      fleet.heal()
      await fleet.pass(6000)
      hasHadElections(0)
      fleet.check('A32', fleet.store.objects.has('backup-test') && 'the test has left an object')
    },
  },
  {
    name: 'A32: a fleet comes through a series of the random event storeOfOneMember',
    isLong: true,
    mutants: [KEEPS_LEADING],
    async play(fleet) {
      await fleet.begin(2)
      for (let count = 0; count < 12; count++) await playPartialFault(fleet, 'storeOfOneMember')
    },
  },
  {
    name: 'A32: a busy fleet with a short lease comes through such a series too',
    setting: { storeLeaseMs: 3000 },
    isLong: true,
    mutants: [{ file: 'lib/core/roles.ts', from: 'if (lackedLease)', to: 'if (false)' }],
    async play(fleet) {
      await fleet.begin(2)
      for (let count = 0; count < 12; count++) await playPartialFault(fleet, 'storeOfOneMember')
    },
  },
]
