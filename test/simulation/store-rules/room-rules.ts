/** What a full store may cost. */
import { NEVER_ABORTS } from '../../../lib/platform/waits.ts'
import { backupsNow } from '../fleet/store/checkers/backups-now.ts'
import { put } from '../fleet/store/progress/full-store.ts'
import { quota } from '../fleet/store/progress/store-faults.ts'
import { RULE, type RuleTests, SET_UP } from './rule-test.ts'

export const roomRules = {
  'A49: a database that is full for a short time keeps its older backups': [
    {
      instances: 1,
      setting: { hasRows: true },
      mutant: [{ file: 'lib/store/room/room.ts', from: '!store.traits.keepsDeleted?.()', to: 'true' }],
      async play(fleet, run) {
        const kinds = async () => `${(await backupsNow(fleet).list(NEVER_ABORTS)).map(({ kind }) => kind)}`
        for (const bytes of [10_000, 30_000]) await put(fleet, `/${bytes}`, bytes)
        const before = await kinds()
        fleet.check(SET_UP, !before.includes('former') && `the store has only ${before}`)
        fleet.failStore(quota(fleet.store, 0))
        await put(fleet, '/large', 600_000)
        await run.until('the leader reports the full store', () => fleet.leader.reports('store-full'))
        await fleet.pass(15_000)
        const after = await kinds()
        fleet.check(RULE, after !== before && `of ${before}, only ${after} are left`)
        fleet.heal()
        await fleet.leader.zk!.create('/next', undefined, { timeout: 10_000 })
      },
    },
  ],
} satisfies RuleTests
