/** The journal of a store in a database, which may go back in time. */
import { NEVER_ABORTS } from '../../../../../../lib/platform/waits.ts'
import { backupsNow } from '../../checkers/backups-now.ts'
import type { Story } from '../../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../../stored-fleet.ts'
import { type Call, isRow } from '../../virtual-store.ts'
import { keepWriting } from '../journal.ts'

export const setting = { hasRows: true, storeMs: 2, networkMs: 0.3 }
export const isIndexWrite = ({ kind, name }: Call) => kind === 'write' && name === 'backup'
const rowsOf = ({ store }: StoredFleet) => [...store.objects.keys()].filter(name => isRow({ name }))

/** Afterwards only the story writes, and the leader has a journal. */
export async function begin(fleet: StoredFleet, size: number): Promise<void> {
  await fleet.begin(size)
  fleet.application.isIdle = true
  const stop = keepWriting(fleet, [fleet.leader])
  await fleet.until('A20', () => rowsOf(fleet).length === 0 && 'the leader inserts no row', 2 * BACKUP_MS)
  stop()
  await fleet.pass(2 * BACKUP_MS)
}

/** A restore of the store as it is now must find all that the leader has applied. */
async function checkRestorable(fleet: StoredFleet): Promise<void> {
  const { counter } = fleet.leader.machine.host!.core.replica.zxid
  const latest = (await backupsNow(fleet).latest(NEVER_ABORTS))!
  fleet.check('A20', latest.journal?.isDamaged === true && 'the journal has a gap')
  fleet.check('A20', latest.zxid.counter < counter && `the store has ${latest.zxid.counter} of ${counter} txns`)
}

export const journalRows: Story[] = [
  {
    name: 'A20: rows stay until an upload has them, and no longer, and a crash of all loses none',
    setting,
    async play(fleet) {
      await begin(fleet, 2)
      const [uploads, confirmed] = [fleet.store.written.filter(isIndexWrite).length, fleet.writes.confirmed]
      // Rows come between the capture of an upload and its answer.
      fleet.failStore(call => (isIndexWrite(call) ? { effectMs: 30, answerMs: 60 } : undefined))
      const stop = keepWriting(fleet, [fleet.leader])
      await fleet.pass(1000)
      stop()
      await fleet.pass(100)
      const writes = fleet.writes.confirmed - confirmed
      const count = fleet.store.written.filter(isIndexWrite).length - uploads
      fleet.check('A20', (writes < 50 || count > 3) && `${writes} writes have taken ${count} writes of the index`)
      await checkRestorable(fleet)
      await fleet.pass(2 * BACKUP_MS)
      fleet.check('A20', rowsOf(fleet).length > 0 && `${rowsOf(fleet).length} rows are left`)
      keepWriting(fleet, fleet.wanted)
      await fleet.pass(fleet.random.between(200, 500))
      for (const each of fleet.wanted) each.kill()
      fleet.application.isIdle = false
      await fleet.takeWrites('A20', fleet.add(1))
      await fleet.leader.stop()
      fleet.check('A20', rowsOf(fleet).length > 0 && 'the last stop leaves rows')
    },
  },
  {
    name: 'A20: after a failover, an upload precedes the next row',
    setting,
    async play(fleet) {
      await begin(fleet, 1)
      const { machine } = fleet.leader
      // The first write after a quiet time is uploaded at once. The next upload is seconds away.
      await fleet.application.write(machine)
      await fleet.pass(100)
      const promote = fleet.store.replicate()
      for (let count = 0; count < 3; count++) await fleet.application.write(machine)
      promote()
      for (let count = 0; count < 3; count++) {
        await fleet.application.write(machine)
        await checkRestorable(fleet)
      }
      const stop = keepWriting(fleet, [fleet.leader])
      await fleet.pass(100)
      const before = rowsOf(fleet).at(-1)
      await fleet.pass(20)
      stop()
      fleet.check('A20', rowsOf(fleet).at(-1) === before && 'the journal has not returned')
    },
  },
]
