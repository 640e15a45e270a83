/** Which voter may claim a tie-break, and use it. */
import type { FleetRecord } from '../../../lib/fleet/store/record.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { isAfter, zxid } from '../../../lib/model/zxid.ts'
import type { Instance } from '../fleet/store/instance.ts'
import { nextRecordWrite, storeFaults } from '../fleet/store/virtual-store.ts'
import { entryOf, type RuleRun, type RuleTest, type RuleTests, statusOf } from './rule-test.ts'

const CORE = 'lib/core/tie-break.ts'
const HOST = 'lib/fleet/store/tie-breaker.ts'

function neverClaims(run: RuleRun, voter: Instance): Promise<void> {
  const { incarnation } = entryOf(voter)
  return run.never(`${voter} claims`, () => run.record.tieBreak?.winner === incarnation)
}

/** The leader of two voters freezes. The follower would claim, but for these fields of the record. */
function barredBy(fields: (record: FleetRecord, leader: string) => Partial<FleetRecord>): RuleTest['play'] {
  return ({ leader, followers }, run) => {
    leader.freeze()
    run.write(fields(run.record, entryOf(leader).incarnation))
    return neverClaims(run, followers[0]!)
  }
}

export const claimRules = {
  'a claimant is in every quorum of its applied list': [
    {
      instances: 3,
      mutant: [{ file: CORE, from: '[applied, ...log.lists]', to: 'votersOf(applied).has(self) && log.lists' }],
      async play(fleet, run) {
        const { leader, followers } = fleet
        for (const each of followers) each.freeze()
        await neverClaims(run, leader)
      },
    },
  ],

  'a claimant is in every quorum of its later lists': [
    {
      instances: 2,
      mutant: [{ file: CORE, from: '[applied, ...log.lists]', to: '[applied]' }],
      async play(fleet, run) {
        const { leader } = fleet
        fleet.add(1)
        await run.cutOffAtList(leader, list => votersOf(list).size === 3)
        for (const each of fleet.wanted) if (each !== leader) each.freeze()
        await neverClaims(run, leader)
      },
    },
  ],

  'an open claim bars the other voter': [
    {
      instances: 2,
      mutant: [{ file: HOST, from: 'return isClosed &&', to: 'return' }],
      play: barredBy(({ list }, winner) => ({ tieBreak: { winner, logged: list.version } })),
    },
  ],

  'only an applied list closes a claim': [
    {
      instances: 2,
      mutant: [{ file: HOST, from: 'isAfter(claim.applied,', to: 'isAfter(claim.logged,' }],
      async play(fleet, run) {
        const [leader, follower, logged] = [fleet.leader, fleet.followers[0]!, run.record.list.version]
        fleet.failStore(storeFaults.down, follower)
        run.write({ tieBreak: { winner: entryOf(follower).incarnation, logged } })
        await run.cutOffAtList(leader, ({ version }) => isAfter(version, logged))
        await neverClaims(run, leader)
      },
    },
  ],

  'the list of a claimant is as late as that of the record': [
    {
      instances: 2,
      mutant: [{ file: HOST, from: '&& isAtMost(list.version, claim.logged)', to: '' }],
      play: barredBy(({ list, epoch }) => ({ list: { ...list, version: zxid(epoch + 1, 1) } })),
    },
  ],

  'an ensemble that has ended takes no claim': [
    {
      instances: 2,
      mutant: [{ file: HOST, from: '&& end === undefined', to: '' }],
      play: barredBy(() => ({ end: { sessionMs: 0 } })),
    },
  ],

  'the winner still has the list of its claim': [
    {
      instances: 2,
      mutant: [{ file: 'lib/core/peer.ts', from: '&& sameZxid(claim.logged, logged)', to: '' }],
      async play(fleet, run) {
        const [leader, follower, { version }] = [fleet.leader, fleet.followers[0]!, run.record.list]
        fleet.failStore(nextRecordWrite(follower.machine, { effectMs: 10, answerMs: 4900 }))
        leader.freeze()
        await run.until('the follower claims', () => run.record.tieBreak !== undefined)
        leader.resume()
        await run.until('the leader closes the claim', () => isAfter(statusOf(follower).appliedList.version, version))
        await run.never('the follower goes on alone', () => votersOf(statusOf(follower).list).size === 1)
      },
    },
  ],
} satisfies RuleTests
