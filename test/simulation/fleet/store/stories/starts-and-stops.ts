/** Fleets that start, grow, shrink, roll out and stop, without a crash. */
import { addressOf } from '../../../../../lib/testing/virtual/virtual-transport.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, NEVER, nextRecordWrite, RECORD, type StoreFault, storeFaults } from '../virtual-store.ts'

/** All instances find the store empty before the first write takes effect. */
const slowRecord: StoreFault = call => (isRecordWrite(call) ? { effectMs: 300, answerMs: 320 } : undefined)

const firstStarts: Story[] = [
  {
    name: 'A2: the first instance serves alone at once, and the next finds it in the store',
    async play(fleet) {
      await fleet.takeWrites('A2', fleet.add(1), 2000)
      await fleet.takeWrites('A2', fleet.add(1), 4000)
      await fleet.settle('A2')
      fleet.hasHadEnsembles('A2', 1)
    },
  },
  ...[2, 8].map<Story>(count => ({
    name: `A2: ${count} instances that start at once form one ensemble`,
    async play(fleet) {
      fleet.failStore(slowRecord)
      await fleet.takeWrites('A2', fleet.add(count), 10_000)
      await fleet.settle('A2')
      fleet.hasHadEnsembles('A2', 1)
      fleet.areUndisturbed('A2')
    },
  })),
  {
    name: 'A2: the instance that has written the first record begins the fleet, although the answer is lost',
    async play(fleet) {
      const [first] = fleet.add(1)
      const lost = nextRecordWrite(first!.machine, { effectMs: 10, answerMs: NEVER })
      fleet.failStore(lost)
      await fleet.until('A2', () => !lost.hasStruck && 'no record is written')
      fleet.add(2)
      await fleet.settle('A2')
      fleet.hasHadEnsembles('A2', 1)
    },
  },
  {
    name: 'A2: another instance begins the fleet if the first dies right after its write',
    async play(fleet) {
      const [first] = fleet.add(1)
      const lost = nextRecordWrite(first!.machine, { effectMs: 10, answerMs: NEVER })
      fleet.failStore(lost)
      await fleet.until('A2', () => !lost.hasStruck && 'no record is written')
      first!.kill()
      await fleet.takeWrites('A2', fleet.add(2), 10_000)
    },
  },
  {
    name: 'A2: instances form one ensemble through a store that loses and delays calls',
    async play(fleet) {
      fleet.failStore((call, ...rest) => (call.name === RECORD ? storeFaults.erratic(call, ...rest) : undefined))
      fleet.failStore(slowRecord)
      fleet.add(4)
      await fleet.settle('A2')
      fleet.hasHadEnsembles('A2', 1)
    },
  },
]

async function scale(fleet: StoredFleet, sizes: readonly number[]): Promise<void> {
  for (const size of sizes) {
    const { wanted } = fleet
    if (size > wanted.length) fleet.add(size - wanted.length)
    // The oldest instances have the votes.
    else await fleet.stop(wanted.slice(0, wanted.length - size))
    await fleet.settle('A3')
  }
  fleet.hasHadEnsembles('A3', 1)
  fleet.areUndisturbed('A3')
}

export const toThirty: Story = {
  name: 'A3: 1, 2, 30, 2 and 1 instances keep every write and lease',
  play: fleet => scale(fleet, [1, 2, 30, 2, 1]),
}

const rollouts: Story[] = [
  ...[false, true].map<Story>(hasDisks => ({
    name: `A3: 1, 2, 6, 2 and 1 instances ${hasDisks ? 'with disks' : 'in memory'} keep every write and lease`,
    setting: { hasDisks },
    play: fleet => scale(fleet, [1, 2, 6, 2, 1]),
  })),
  ...[1, 2, 3].map<Story>(size => ({
    name: `A3: a rollout of ${size} that stops an old instance as soon as a new one serves keeps every write and lease`,
    async play(fleet) {
      for (const old of await fleet.begin(size)) {
        const [next] = fleet.add(1)
        await fleet.until('A3', () => !next!.serves && `${next} does not serve`)
        void old.stop()
        await fleet.until('A3', () => old.isStopping && `${old} does not stop`, 3000)
        const isListed = () => next!.machine.host!.core.status.appliedList.members.length > size
        await fleet.until('A3', () => isListed() && `${old} is still listed`, 3000)
      }
      await scale(fleet, [size])
    },
  })),
  ...[2, 3].map<Story>(size => ({
    name: `A3: a rolling restart of ${size} with disks keeps every write and lease`,
    setting: { hasDisks: true },
    async play(fleet) {
      for (const each of await fleet.begin(size)) {
        await each.stop()
        each.start()
        await fleet.until('A3', () => !each.serves && `${each} does not serve`)
      }
      await scale(fleet, [size])
    },
  })),
]

const moves: Story = {
  name: 'A3: a fleet with join moves to a store by a rolling update, and back. Its record then restores nothing',
  async play(fleet) {
    const join = () => fleet.wanted.map(({ machine }) => addressOf(machine.id))
    const without = { join, autopilot: true, store: undefined, storeSecret: undefined }
    await fleet.begin(3, without)
    for (const options of [{ join }, without]) {
      for (const old of fleet.wanted) {
        await fleet.takeWrites('A3', fleet.add(1, options))
        await old.stop()
      }
      await scale(fleet, [3])
    }
    await fleet.stop(fleet.wanted)
    const next = fleet.add(1)
    await fleet.wait('A3', next, 60_000)
    await fleet.reports('A3', next[0]!, 'store-conflict', 1000)
  },
}

const fullStops: Story[] = [
  ...[1, 2, 3, 5].map<Story>(size => ({
    name: `A5: after a graceful stop of all ${size}, the next instances have every write`,
    setting: { proof: 'none' },
    async play(fleet) {
      await fleet.stop(await fleet.begin(size))
      await fleet.takeWrites('A5', fleet.add(2), 15_000)
      await fleet.stop(fleet.wanted)
      await fleet.takeWrites('A5', fleet.add(1), 15_000)
      fleet.areUndisturbed('A5')
    },
  })),
  ...[1, 3].map<Story>(size => ({
    name: `A5: after a graceful stop of all ${size}, they have every write when they return with their disks`,
    setting: { hasDisks: true },
    async play(fleet) {
      const instances = await fleet.begin(size)
      await fleet.stop(instances)
      for (const each of instances) each.start()
      await fleet.takeWrites('A5', instances, 15_000)
    },
  })),
  {
    name: 'A5: a disk that returns after a newer fleet has stopped brings no old state back',
    setting: { hasDisks: true },
    async play(fleet) {
      const [old] = await fleet.begin(1)
      await old!.stop()
      await fleet.stop(await fleet.begin(1))
      old!.start()
      await fleet.takeWrites('A5', [old!], 15_000)
    },
  },
  {
    name: 'A5: an instance that starts while the last one stops has every write',
    async play(fleet) {
      await fleet.begin(1)
      for (const delayMs of [0, 100, 200, 300, 500, 1000]) {
        const old = fleet.leader
        const next = fleet.add(1)
        await fleet.pass(delayMs)
        await old.stop()
        await fleet.takeWrites('A5', next, 15_000)
      }
    },
  },
]

export const startsAndStops = [...firstStarts, ...rollouts, moves, ...fullStops]
