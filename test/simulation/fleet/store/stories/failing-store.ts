/** The store is slow, down or refuses, or its record is lost. */
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, NEVER, RECORD, storeFaults } from '../virtual-store.ts'

/** An upload takes two calls, so these make the backup late. */
const faults = { ...storeFaults, slow: () => ({ effectMs: 4000, answerMs: 4500 }) }

const outages: Story[] = [
  ...(['slow', 'down', 'refusing'] as const).map<Story>(fault => ({
    name: `A7: while the store is ${fault}, a quorum takes writes and grants locks, and health() says so`,
    setting: { durable: false },
    async play(fleet) {
      await fleet.begin(3)
      fleet.failStore(faults[fault])
      await fleet.reports('A7', fleet.leader, 'store-unavailable', 8000)
      await fleet.reports('A7', fleet.leader, 'backup-late', 4 * BACKUP_MS)
      fleet.leader.kill()
      const { turns } = fleet.application
      for (let round = 0; round < 8; round++) await fleet.takeWrites('A7', fleet.wanted, 5000)
      await fleet.until('A7', () => fleet.application.turns < turns + 3 && 'no lock is granted', 20_000)
      fleet.areUndisturbed('A7', fleet.wanted)
      fleet.heal()
      const problem = () => fleet.wanted.some(each => each.reports('store-unavailable') || each.reports('backup-late'))
      await fleet.until('A7', () => problem() && 'health() still names the store', 40_000)
    },
  })),
  {
    name: 'A7: a tie-break waits for the store',
    async play(fleet) {
      await fleet.begin(2)
      const [follower] = fleet.followers
      fleet.failStore(storeFaults.refusing)
      fleet.leader.kill()
      await fleet.reports('A7', follower!, 'store-unavailable', 2000)
      await fleet.wait('A7', [follower!], 5000)
      fleet.heal()
      await fleet.takeWrites('A7', [follower!], 5000)
      fleet.hasHadEnsembles('A7', 1)
    },
  },
  {
    name: 'A7: a standby gets no vote while the leader cannot write the record',
    async play(fleet) {
      const [first] = await fleet.begin(1)
      fleet.failStore(({ machine, kind }) =>
        machine === first!.machine && kind === 'write' ? { effectMs: NEVER, answerMs: 10, fails: true } : undefined,
      )
      const [second] = fleet.add(1)
      await fleet.never('A7', () => second!.votes && `${second} votes`, 15_000)
      fleet.heal()
      await fleet.settle('A7')
    },
  },
  ...['record', 'backup', 'backup-'].map<Story>(object => ({
    name: `A7: no instance begins empty while it cannot read "${object}"`,
    async play(fleet) {
      await fleet.stop(await fleet.begin(1))
      const isRefused = (name: string) => name.replace(/(?<=-).*/, '') === object
      fleet.failStore((call, usual) => (isRefused(call.name) ? storeFaults.refusing(call, usual) : undefined))
      fleet.writes.mayLoseFrom = NEVER
      const next = fleet.add(1)
      await fleet.wait('A7', next, 20_000)
      await fleet.reports('A7', next[0]!, 'store-unavailable', 1000)
      fleet.heal()
      await fleet.takeWrites('A7', next, 10_000)
    },
  })),
]

const recordWrites = (fleet: StoredFleet) => fleet.store.written.filter(isRecordWrite).length

/** Each gets the fleet while it has one instance, and returns what harms the record later. */
export const harms: Record<string, (fleet: StoredFleet) => () => void> = {
  deleted: fleet => () => fleet.store.objects.delete(RECORD),
  damaged: fleet => () => fleet.store.damage(RECORD),
  'rolled back'({ store: { objects } }) {
    const old = objects.get(RECORD)!
    return () => objects.set(RECORD, old)
  },
}

const lostRecords: Story[] = [
  ...Object.entries(harms).map<Story>(([what, prepare]) => ({
    name: `A9: the leader writes a record again that was ${what}, and warns`,
    async play(fleet) {
      await fleet.begin(1)
      const harm = prepare(fleet)
      await fleet.begin(1)
      const before = recordWrites(fleet)
      harm()
      await fleet.until('A9', () => recordWrites(fleet) === before && 'the record is not written again', 3000)
      await fleet.reports('A9', fleet.leader, 'store-damaged', 1000)
      fleet.hasWarned('A9', new RegExp(what))
      fleet.leader.kill()
      await fleet.takeWrites('A9', fleet.wanted, 5000)
      fleet.hasHadEnsembles('A9', 1)
    },
  })),
  ...['deleted', 'damaged'].map<Story>(what => ({
    name: `A9: a record that was ${what} is no first start beside a backup, and a token restores that`,
    async play(fleet) {
      await fleet.stop(await fleet.begin(1))
      harms[what]!(fleet)()
      const [next] = fleet.add(1)
      await fleet.wait('A9', [next!], 60_000)
      await fleet.reports('A9', next!, 'store-damaged', 1000)
      await fleet.takeWrites('A9', fleet.add(1, { recover: next!.token }), 5000)
      await fleet.settle('A9')
    },
  })),
  {
    name: 'A9: an instance that starts while the record is missing joins the fleet that runs',
    async play(fleet) {
      await fleet.begin(1)
      fleet.store.objects.delete(RECORD)
      fleet.add(2)
      await fleet.settle('A9')
      fleet.hasHadEnsembles('A9', 1)
    },
  },
  {
    name: 'A9: a leader that the others have replaced does not write over their record',
    async play(fleet) {
      await fleet.begin(3)
      const { leader } = fleet
      const lastWriter = () => fleet.store.written.findLast(isRecordWrite)!.machine
      fleet.cutOff(leader)
      await fleet.until('A9', () => lastWriter() === leader.machine && 'no other leader writes the record')
      await fleet.never('A9', () => lastWriter() === leader.machine && `${leader} writes the record`, 15_000)
    },
  },
  {
    name: 'A9: a leader leaves the objects of another fleet alone, and goes on',
    setting: { durable: false },
    async play(fleet) {
      const { objects, written } = fleet.store
      await fleet.stop(await fleet.begin(1))
      const others = new Map(objects)
      objects.clear()
      fleet.writes.acknowledged = []
      await fleet.begin(2)
      objects.clear()
      for (const [name, object] of others) objects.set(name, object)
      const { length } = written
      await fleet.reports('A9', fleet.leader, 'store-conflict', 3000)
      await fleet.never('A9', () => written.length > length && `"${written.at(-1)!.name}" is written`, 15_000)
      await fleet.takeWrites('A9', fleet.wanted, 5000)
    },
  },
]

export const failingStore = [...outages, ...lostRecords]
