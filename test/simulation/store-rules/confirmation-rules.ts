/** When a leader may tell a client that the store has its write. The model has no clients. */
import { RECORD_READ_MS } from '../../../lib/model/timing.ts'
import { RECORD, storeFaults } from '../fleet/store/virtual-store.ts'
import { ofAnotherFleet, type RuleTests } from './rule-test.ts'

const OWNS_RECORD = 'async #ownsRecord(signal: AbortSignal): Promise<boolean> {'

export const confirmationRules = {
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
