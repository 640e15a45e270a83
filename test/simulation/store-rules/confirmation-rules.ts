/** When a leader may tell a client that the store has its write. The model has no clients. */
import { hasCode } from '../../../lib/model/errors.ts'
import { RECORD_READ_MS } from '../../../lib/model/timing.ts'
import { zxidToBigint } from '../../../lib/model/zxid.ts'
import { NEVER_ABORTS } from '../../../lib/platform/waits.ts'
import { partName } from '../../../lib/store/backup-index.ts'
import { backupsNow } from '../fleet/store/checkers/backups-now.ts'
import { BACKUP_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { RECORD, storeFaults } from '../fleet/store/virtual-store.ts'
import { ofAnotherFleet, RULE, type RuleRun, type RuleTests } from './rule-test.ts'

const OWNS_RECORD = 'async #ownsRecord(signal: AbortSignal): Promise<boolean> {'

const JOURNAL = 'lib/store/journal/stored-journal.ts'
const setting = { hasJournal: true, storeMs: 2, networkMs: 0.3 }

/** Resolves when a write has opened the journal, and an upload has just ended. So the next frames are all there is. */
async function withJournal(fleet: StoredFleet, run: RuleRun) {
  const zk = await fleet.leader.machine.client<Uint8Array>({})
  await zk.create('/first')
  await fleet.pass(2 * BACKUP_MS)
  await zk.create('/second')
  await fleet.pass(200)
  const backups = backupsNow(fleet)
  await backups.uploaded(NEVER_ABORTS)
  await run.until('it has a journal', () => backups.journal.id !== undefined)
  return { zk, name: partName(backups.journal.id!, 0) }
}

export const confirmationRules = {
  'A20: a frame counts only if a reader would find it': [
    {
      instances: 1,
      setting,
      mutant: [{ file: JOURNAL, from: 'isNamed && isFound', to: 'isNamed' }],
      async play(fleet, run) {
        const { zk } = await withJournal(fleet, run)
        fleet.store.copies += 1
        const { czxid } = await zk.set('/late', undefined, { upsert: true })
        const { zxid } = (await backupsNow(fleet).latest(NEVER_ABORTS))!
        fleet.check(RULE, zxidToBigint(zxid) < czxid && 'the store lacks an acknowledged write')
      },
    },
  ],

  'A11: zeros at the end of the frames are damage': [
    {
      instances: 1,
      setting,
      mutant: [{ file: JOURNAL, from: '|| hasZerosAtEnd(', to: '|| false && hasZerosAtEnd(' }],
      async play(fleet, run) {
        const { zk, name } = await withJournal(fleet, run)
        const object = () => fleet.store.objects.get(name)!
        const before = object().data
        for (let count = 0; count < 3; count++) await zk.create(`/lost-${count}`)
        fleet.leader.kill()
        const at = object().data.findIndex((byte, at) => byte !== before[at])
        object().data.fill(0, at, at + 4096)
        const [next] = fleet.add(1)
        await fleet.wait(RULE, [next!], 3000)
        await run.until('it names the damage', () => next!.errors.some(error => hasCode(error, 'STORE_DAMAGED')))
      },
    },
  ],

  'the upload of a replaced leader confirms nothing': [
    {
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/stored-writes.ts', from: OWNS_RECORD, to: `${OWNS_RECORD} return true;` }],
      async play(fleet, run) {
        // The leader can upload, but cannot learn that the record names another ensemble.
        fleet.failStore((call, usual) => (call.name === RECORD ? storeFaults.refusing(call, usual) : undefined))
        run.write({ list: ofAnotherFleet(run.record.list) })
        await fleet.pass(2 * RECORD_READ_MS)
        let isAcknowledged = false
        void fleet.application.write(fleet.leader.machine).then(result => (isAcknowledged = result))
        await run.never('a write is acknowledged without the record', () => isAcknowledged, 2000)
        fleet.heal()
        await run.never('a write is acknowledged after the record was read', () => isAcknowledged, 2000)
      },
    },
  ],
} satisfies RuleTests
