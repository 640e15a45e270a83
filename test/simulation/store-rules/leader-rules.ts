/** What a leader writes into the record, and how long its lease lasts. */

import { processIn } from '../../../lib/fleet/store/record.ts'
import { submitChange } from '../../../lib/host/members/member-changes.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { bootstrapIdField, bootstrapIdOf, successorOf } from '../../../lib/model/members/lineage.ts'
import { isAfter } from '../../../lib/model/zxid.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { isRecordWrite, nextRecordWrite, storeFaults } from '../fleet/store/virtual-store.ts'
import { entryOf, ofAnotherFleet, RULE, type RuleRun, type RuleTests, statusOf } from './rule-test.ts'

const KEEPER = 'lib/fleet/store/record-keeper.ts'
const RULES = 'lib/fleet/store/leader-rules.ts'
const LEADER = 'lib/core/zab/leader.ts'
const LEASE_MS = 10_000
/** A leader with a lease writes the record in each round. */
const withLease = { proof: 'none', storeLeaseMs: LEASE_MS } as const
/** A write that waits for the store would get no answer from a leader without a lease either. */
const withoutStoreWaits = { ...withLease, durable: false } as const

/** The store takes no further call, and the length of a lease passes. */
async function commitsNothingAfterItsLease(fleet: StoredFleet, run: RuleRun): Promise<void> {
  const { machine } = fleet.leader
  let isAcknowledged = false
  fleet.failStore(storeFaults.down)
  await fleet.pass(LEASE_MS)
  void fleet.application.write(machine).then(result => (isAcknowledged = result))
  await run.never('the leader commits a write', () => isAcknowledged)
}

export const leaderRules = {
  'the record has a generation': [
    {
      instances: 1,
      setting: withLease,
      mutant: [
        { file: 'lib/fleet/store/fleet-store.ts', from: 'generation: this.#sentGeneration', to: 'generation: 1' },
      ],
      async play(fleet, run) {
        const writes = () => fleet.store.written.filter(isRecordWrite).length
        const [{ generation }, before] = [run.record, writes()]
        await run.until('the leader writes again', () => writes() > before)
        fleet.check(RULE, run.record.generation <= generation && 'the generation has not grown')
      },
    },
  ],

  'the record comes before a vote': [
    {
      instances: 1,
      mutant: [{ file: 'lib/host/members/autopilot.ts', from: '|| !this.#isRecorded(step)', to: '' }],
      async play(fleet, run) {
        const { leader } = fleet
        run.delayWrites()
        fleet.add(1)
        await run.until('the leader proposes a second voter', () => votersOf(statusOf(leader).list).size === 2)
        fleet.check(RULE, run.record.voters.length < 2 && 'the record lacks a voter')
      },
    },
  ],

  'a write that drops a member ends its promotion at once': [
    {
      instances: 4,
      mutant: [{ file: KEEPER, from: 'namedDuring(leadership.named, content)', to: 'leadership.named' }],
      async play(fleet, run) {
        const [{ machine }, standby] = [fleet.leader, entryOf(fleet.standbys[0]!)]
        const mayPromote = () => machine.host!.store!.mayPromote([standby])
        await run.until('the standby may get a vote', mayPromote)
        fleet.failStore(nextRecordWrite(machine, { effectMs: 10, answerMs: 1500 }))
        // Autopilot decides again after any change of the list, so the next write drops the standby.
        await submitChange(machine.host!, machine.options!, {})
        await run.until('the record drops the standby', () => !run.record.voters.includes(standby.incarnation))
        fleet.check(RULE, mayPromote() && 'a standby that the record lacks may get a vote')
      },
    },
  ],

  'a voter stays in the record until its removal is committed': [
    {
      instances: 3,
      mutant: [{ file: RULES, from: '[appliedList, list].flatMap(', to: '[{ members: list.members }].flatMap(' }],
      async play(fleet, run) {
        const [{ leader, followers }, { voters }] = [fleet, run.record]
        for (const each of followers) fleet.failStore(storeFaults.down, each)
        void followers[0]!.stop()
        await run.cutOffAtList(leader, list => votersOf(list).size < 3)
        await run.never('the record lacks a voter', () => run.record.voters.length < voters.length, 2000)
      },
    },
  ],

  'a leader never writes over a later epoch': [
    {
      instances: 1,
      setting: withLease,
      mutant: [{ file: RULES, from: 'record.epoch > epoch', to: 'false' }],
      async play(_, run) {
        run.write({ epoch: run.record.epoch + 1 })
        const { generation } = run.record
        await run.never('the leader writes', () => run.record.generation !== generation)
      },
    },
  ],

  'a leader never writes over another ensemble': [
    {
      when: 'of another fleet',
      instances: 1,
      mutant: [{ file: RULES, from: "relation === 'foreign' ||", to: '' }],
      async play(_, run) {
        run.write({ list: ofAnotherFleet(run.record.list) })
        const { generation } = run.record
        await run.never('the leader writes', () => run.record.generation !== generation)
      },
    },
    {
      when: 'that has replaced its own',
      instances: 1,
      mutant: [
        { file: 'lib/fleet/store/record.ts', from: "own)) return 'successor'", to: "own)) return 'predecessor'" },
      ],
      async play(_, run) {
        const { list } = run.record
        const successor = successorOf(bootstrapIdOf(list), '0x1-0123456789ab')
        run.write({ list: { ...list, ...bootstrapIdField(successor) } })
        await run.never('the leader writes', () => bootstrapIdOf(run.record.list) === bootstrapIdOf(list))
      },
    },
  ],

  'a leader keeps an open claim': [
    {
      instances: 2,
      setting: withLease,
      mutant: [{ file: RULES, from: '...base, list:', to: '...base, tieBreak: undefined, list:' }],
      async play(fleet, run) {
        const logged = run.record.list.version
        run.delayWrites()
        run.write({ tieBreak: { winner: entryOf(fleet.followers[0]!).incarnation, logged } })
        const isClosed = () => isAfter(run.record.list.version, logged)
        await run.never('the open claim is gone', () => run.record.tieBreak === undefined && !isClosed())
        await run.until('the leader closes the claim', isClosed)
      },
    },
  ],

  'a leader keeps the processes': [
    {
      instances: 3,
      setting: { hasDisks: true },
      mutant: [{ file: RULES, from: 'processIn(base, incarnation)', to: 'undefined' }],
      async play(fleet, run) {
        const follower = fleet.followers[0]!
        const { incarnation, process } = entryOf(follower)
        const hasFormerProcess = () => processIn(run.record, incarnation) === process
        follower.kill()
        fleet.cutOff(follower)
        follower.start()
        await run.until('the follower writes its new process', () => !hasFormerProcess())
        await run.never('the record has the former process again', hasFormerProcess)
      },
    },
  ],

  'a leader serves only with a lease': [
    {
      when: 'so it steps down',
      instances: 1,
      setting: withoutStoreWaits,
      mutant: [{ file: LEADER, from: 'this.established && !this.#hasLease', to: 'false' }],
      play: commitsNothingAfterItsLease,
    },
    {
      when: 'so a new one waits for it',
      instances: 3,
      setting: withLease,
      mutant: [
        { file: 'lib/core/roles.ts', from: 'needsLease ? Number.NEGATIVE_', to: 'needsLease ? Number.POSITIVE_' },
      ],
      async play(fleet, run) {
        fleet.failStore(storeFaults.down)
        fleet.leader.kill()
        await run.never('a new leader serves', () => fleet.wanted.some(({ leads }) => leads))
        fleet.heal()
        await run.until('a new leader serves', () => fleet.wanted.some(({ leads }) => leads))
      },
    },
  ],

  'a lease counts from the start of the write': [
    {
      instances: 1,
      setting: withoutStoreWaits,
      mutant: [{ file: KEEPER, from: 'this.#renewLease(began)', to: 'this.#renewLease(options.clock.now())' }],
      async play(fleet, run) {
        const lateAnswer = nextRecordWrite(fleet.leader.machine, { effectMs: 1, answerMs: 4000 })
        fleet.failStore(lateAnswer)
        await run.until('the leader renews its lease', () => lateAnswer.hasStruck)
        await commitsNothingAfterItsLease(fleet, run)
      },
    },
  ],
} satisfies RuleTests
