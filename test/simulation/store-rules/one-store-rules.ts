/** What keeps a fleet from having two arbiters. The model has one store, which loses nothing. */
import { RECORD_READ_MS } from '../../../lib/model/timing.ts'
import { joinOf, SecondStore } from '../fleet/store/second-store.ts'
import { RECORD, storeFaults } from '../fleet/store/virtual-store.ts'
import { type RuleTests, statusOf } from './rule-test.ts'

export const oneStoreRules = {
  'an instance on a copy of the store does not join': [
    {
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/comparison/same-store.ts', from: ": 'refuse'", to: ": 'join'" }],
      async play(fleet, run) {
        const [{ leader }, second] = [fleet, new SecondStore(fleet)]
        second.copy()
        const stray = second.add()
        await run.never('it is a member', () => statusOf(leader).list.members.length > 1)
        await run.until('it reports the conflict', () => stray.reports('store-conflict'))
      },
    },
  ],

  'a member with another store does not become one of two voters': [
    {
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/record-keeper.ts', from: 'if (this.#check.isMixed)', to: 'if (false)' }],
      async play(fleet, run) {
        const stray = new SecondStore(fleet).add(joinOf(fleet))
        await run.until('it joins', () => stray.serves)
        await run.never('it votes', () => stray.votes, 15_000)
      },
    },
  ],

  'a voter claims no tie-break in a store that its leader does not use': [
    {
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/tie-breaker.ts', from: '!mayClaimTieBreak(store.doubt) ||', to: '' }],
      async play(fleet, run) {
        const [{ leader }, second] = [fleet, new SecondStore(fleet)]
        const follower = fleet.add(1)[0]!
        await run.until('the second instance votes', () => follower.votes)
        await fleet.pass(1000)
        second.copy()
        second.users.add(follower.machine)
        await run.until('the follower notices its store', () => follower.reports('store-conflict'))
        leader.freeze()
        await run.never('the follower goes on alone', () => follower.leads, 20_000)
      },
    },
  ],

  'after an outage, a leader gets the time to repair an empty store': [
    {
      instances: 1,
      mutant: [{ file: 'lib/fleet/store/restoration-rules.ts', from: 'emptyMs < RECORD_REPAIR_MS', to: 'false' }],
      async play(fleet, run) {
        fleet.failStore(storeFaults.refusing)
        const [next] = fleet.add(1)
        await run.until('the new instance sees the outage', () => next!.reports('store-unavailable'))
        fleet.store.objects.clear()
        fleet.store.faults.clear()
        fleet.failStore(storeFaults.refusing, fleet.leader)
        await run.never('it begins a second fleet', () => fleet.store.objects.has(RECORD), 2 * RECORD_READ_MS)
      },
    },
  ],
} satisfies RuleTests
