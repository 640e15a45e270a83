/** What members do with a record that a failover of the store may have taken back in time. */
import { bootstrapIdOf } from '../../../lib/model/members/lineage.ts'
import type { Instance } from '../fleet/store/instance.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { storeFaults } from '../fleet/store/virtual-store.ts'
import { entryOf, RULE, type RuleRun, type RuleTests, SET_UP } from './rule-test.ts'

const FAILOVER = 'lib/fleet/store/failover.ts'
const KEEPER = 'lib/fleet/store/record-keeper.ts'
const TIE_BREAKER = 'lib/fleet/store/tie-breaker.ts'
const LEASE_MS = 20_000
/** The lease, and the longest session timeout. */
const WAIT_MS = 60_000
const setting = { proof: 'none', storeLeaseMs: LEASE_MS } as const

async function withTimeline(fleet: StoredFleet, run: RuleRun): Promise<void> {
  fleet.store.timeline = 'first'
  await run.until('the record has the timeline', () => run.record.timeline === 'first')
}

function isolate(fleet: StoredFleet, instance: Instance): void {
  fleet.cutOff(instance)
  fleet.failStore(storeFaults.down, instance)
}

function servesWithin(fleet: StoredFleet, instance: Instance, ms: number): Promise<void> {
  return fleet.until(RULE, () => !instance.serves && `${instance} does not serve`, ms)
}

/** The checker of all steps sees a second leader before the story can look. */
function takeSecondLeaderForRule({ verdict }: StoredFleet): void {
  const report = verdict.report.bind(verdict)
  verdict.report = (row, message) => report(row === 'A1' ? RULE : row, message)
}

/** An ensemble has replaced that of `old` at the former primary. Only `old` reaches the replica, which lacks that. */
async function loseSuccessor(fleet: StoredFleet, run: RuleRun, outageMs: number) {
  await withTimeline(fleet, run)
  const [old, next, promote] = [fleet.leader, fleet.prepare(), fleet.store.replicate()]
  isolate(fleet, old)
  next.start()
  await run.until('the fleet is restored', () => next.serves)
  fleet.failStore(storeFaults.down, next)
  await fleet.pass(outageMs)
  takeSecondLeaderForRule(fleet)
  fleet.store.faults.clear()
  fleet.failStore(storeFaults.down, next)
  promote()
  return { old, next }
}

export const failoverRules = {
  'an inherited record takes no claim': [
    {
      instances: 2,
      setting,
      mutant: [{ file: TIE_BREAKER, from: 'store.failover.isInherited(record) &&', to: 'false &&' }],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        const [winner, other, promote] = [fleet.leader, fleet.followers[0]!, fleet.store.replicate()]
        isolate(fleet, other)
        await run.until('the leader goes on alone', () => winner.serves && winner.listedVoters === 1)
        fleet.store.faults.clear()
        fleet.failStore(storeFaults.down, winner)
        promote()
        takeSecondLeaderForRule(fleet)
        await run.until('the other voter has no leader', () => !other.serves)
        await fleet.wait(RULE, [other], WAIT_MS - 5000)
        await servesWithin(fleet, other, 30_000)
        // The winner has had epochs of its own, and must still give way.
        fleet.store.faults.clear()
        await fleet.wait(RULE, [winner], 5000)
      },
    },
  ],

  'a claim that the replica has stays valid': [
    {
      instances: 2,
      setting,
      mutant: [{ file: TIE_BREAKER, from: '&& !hasClaimed(record, self.incarnation, claim)', to: '' }],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        await fleet.pass(15_000)
        const follower = fleet.followers[0]!
        fleet.leader.kill()
        run.write({ tieBreak: { winner: entryOf(follower).incarnation, logged: run.record.list.version } })
        fleet.store.replicate()()
        await fleet.until(RULE, () => follower.listedVoters !== 1 && 'the winner does not go on', 10_000)
      },
    },
  ],

  'a restore from an inherited record waits for the leases': [
    {
      instances: 1,
      setting,
      mutant: [
        { file: FAILOVER, from: '|| !this.isInherited(record)) return replacement', to: '|| true) return replacement' },
      ],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        await fleet.stop([fleet.leader])
        const [promote, lost, next] = [fleet.store.replicate(), fleet.prepare(), fleet.prepare()]
        lost.start()
        await run.until('the fleet is restored', () => lost.serves)
        isolate(fleet, lost)
        promote()
        next.start()
        await fleet.wait(RULE, [next], WAIT_MS)
        await servesWithin(fleet, next, 10_000)
      },
    },
  ],

  'the time waited holds for one timeline': [
    {
      instances: 1,
      setting,
      mutant: [{ file: 'lib/fleet/store/ended-voters.ts', from: 'failover.timeline ?? []', to: '[]' }],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        fleet.leader.kill()
        const [lost, next] = [fleet.add(1)[0]!, fleet.prepare()]
        await fleet.wait(SET_UP, [lost], WAIT_MS - 5000)
        const promote = fleet.store.replicate()
        await run.until('the fleet is restored', () => lost.serves)
        isolate(fleet, lost)
        promote()
        next.start()
        await fleet.wait(RULE, [next], WAIT_MS)
      },
    },
  ],

  'an ensemble that may have a lost successor waits for its lease': [
    {
      instances: 1,
      setting,
      mutant: [{ file: KEEPER, from: '!store.failover.allowsLease(written)', to: 'false' }],
      async play(fleet, run) {
        const { old } = await loseSuccessor(fleet, run, 0)
        await fleet.wait(RULE, [old], WAIT_MS)
      },
    },
  ],

  'a lost successor that returns ends the ensemble that it has replaced': [
    {
      instances: 1,
      setting,
      mutant: [{ file: 'lib/fleet/store/leader-rules.ts', from: 'isReplaced ||', to: '' }],
      async play(fleet, run) {
        const { next } = await loseSuccessor(fleet, run, 30_000)
        const replaced = bootstrapIdOf(run.record.list)
        await fleet.pass(WAIT_MS - 15_000)
        fleet.store.faults.clear()
        const isReplaced = () => bootstrapIdOf(run.record.list) === replaced
        await fleet.until(RULE, () => isReplaced() && 'the record has the replaced ensemble', 10_000)
        await servesWithin(fleet, next, 2 * WAIT_MS)
      },
    },
  ],

  'an ensemble that has lately had a lease goes on after a failover': [
    {
      instances: 3,
      setting,
      mutant: [{ file: KEEPER, from: 'store.failover.leased(this.#readAt)', to: '{}' }],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        await fleet.pass(15_000)
        const follower = fleet.followers[0]!
        fleet.leader.kill()
        fleet.failStore(storeFaults.down)
        await fleet.pass(LEASE_MS + 10_000)
        fleet.store.replicate()()
        fleet.heal()
        await servesWithin(fleet, follower, 15_000)
      },
    },
  ],

  'a leader that has served for the wait marks the record': [
    {
      instances: 2,
      setting,
      mutant: [{ file: KEEPER, from: 'store.failover.marked(content)', to: 'content' }],
      async play(fleet, run) {
        await withTimeline(fleet, run)
        const [leader, follower] = [fleet.leader, fleet.followers[0]!]
        fleet.store.replicate()()
        await run.never(
          'the record is marked, or writes stop',
          () => run.record.timeline !== 'first' || !leader.serves,
          WAIT_MS,
        )
        await fleet.pass(5000)
        leader.kill()
        await fleet.until(RULE, () => !follower.leads && 'the other voter does not go on', 5000)
      },
    },
  ],
} satisfies RuleTests
