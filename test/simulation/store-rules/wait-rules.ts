/** What proves the end of a voter, and how long a new instance waits. The model has no ports, sessions or time. */
import { bootstrapIdOf } from '../../../lib/model/members/lineage.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { SESSION_MAX_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { RULE, type RuleRun, type RuleTests } from './rule-test.ts'

const JUDGE = 'lib/host/process-end.ts'
const ENDED_VOTERS = 'lib/fleet/store/ended-voters.ts'
const REPLACEMENT = 'lib/fleet/store/replacement.ts'
const WAITED = 'lib/fleet/store/waited-time.ts'
const LEASE_MS = 20_000
const WAIT_MS = LEASE_MS + SESSION_MAX_MS
const withLease = { proof: 'none', storeLeaseMs: LEASE_MS } as const

/** Kills the only voter, and starts new instances. */
function crashAndStart(fleet: StoredFleet, count = 1): void {
  fleet.leader.kill()
  fleet.add(count)
}

async function isRestoredOnlyAfter(run: RuleRun, ms: number): Promise<void> {
  const ensemble = bootstrapIdOf(run.record.list)
  const isRestored = () => bootstrapIdOf(run.record.list) !== ensemble
  await run.never(`the fleet is restored within ${ms} ms`, isRestored, ms)
  await run.until('the fleet is restored', isRestored)
}

export const waitRules = {
  'a refused port is no proof': [
    {
      instances: 1,
      setting: { proof: 'none', freeAddressesAreSilent: false },
      mutant: [
        { file: ENDED_VOTERS, from: "platform === 'missing' && entry", to: 'entry' },
        { file: JUDGE, from: 'store === undefined && isInMemory', to: 'isInMemory' },
      ],
      async play(fleet) {
        crashAndStart(fleet)
        await fleet.wait(RULE, fleet.wanted, WAIT_MS)
      },
    },
    {
      when: 'for a missing pod',
      instances: 1,
      setting: { proof: 'kubelet', freeAddressesAreSilent: false },
      mutant: [{ file: JUDGE, from: "platform === 'ended'", to: "platform === 'ended' || address === 'vacant'" }],
      async play(fleet, run) {
        fleet.store.deleteByForce(fleet.leader.machine)
        crashAndStart(fleet)
        await isRestoredOnlyAfter(run, SESSION_MAX_MS)
      },
    },
  ],

  'a restore waits for whatever may hold a lease': [
    {
      when: 'a leader',
      instances: 1,
      setting: withLease,
      mutant: [{ file: WAITED, from: '+ subject.leaseMs', to: '' }],
      async play(fleet, run) {
        crashAndStart(fleet)
        await isRestoredOnlyAfter(run, WAIT_MS)
      },
    },
    {
      when: 'a client of the client port',
      instances: 1,
      setting: { hasClientPorts: true },
      mutant: [{ file: REPLACEMENT, from: 'hasClientPort ? sessionMs : 0', to: '0' }],
      async play(fleet, run) {
        crashAndStart(fleet)
        await isRestoredOnlyAfter(run, SESSION_MAX_MS)
      },
    },
    {
      when: 'a script',
      instances: 1,
      mutant: [{ file: REPLACEMENT, from: 'each => each.timeoutMs', to: '() => 0' }],
      async play(fleet, run) {
        crashAndStart(fleet)
        run.write({ sessions: [{ id: '1', timeoutMs: 20_000, zxid: ZERO }] })
        await isRestoredOnlyAfter(run, 20_000)
      },
    },
  ],

  'the next process goes on with a wait': [
    {
      instances: 1,
      setting: withLease,
      mutant: [{ file: WAITED, from: 'storedMs = isAbout(waited, count)', to: 'storedMs = false' }],
      async play(fleet) {
        crashAndStart(fleet)
        await fleet.pass(WAIT_MS - 10_000)
        fleet.wanted[0]!.kill()
        const [next] = fleet.add(1)
        await fleet.until(RULE, () => !next!.serves && 'the wait has begun again', WAIT_MS - 10_000)
      },
    },
  ],

  'instances that wait together do not add their times up': [
    {
      instances: 1,
      setting: withLease,
      // Each adds its own interval to the stored time.
      mutant: [
        {
          file: WAITED,
          from: 'Math.floor(this.#clock.now() - leaderlessFrom)',
          to: 'Math.max(storedMs + SAVE_EVERY_MS, Math.floor(this.#clock.now() - leaderlessFrom))',
        },
      ],
      async play(fleet, run) {
        crashAndStart(fleet, 3)
        await isRestoredOnlyAfter(run, WAIT_MS)
      },
    },
  ],

  'the time waited holds for one generation of the record': [
    {
      instances: 1,
      setting: withLease,
      mutant: [{ file: WAITED, from: 'keyOf(subject.record)', to: 'keyOf({ ...subject.record, generation: 0 })' }],
      async play(fleet, run) {
        crashAndStart(fleet)
        await fleet.pass(WAIT_MS / 2)
        run.write({})
        await isRestoredOnlyAfter(run, WAIT_MS)
      },
    },
  ],

  'no token is offered while the store shows life': [
    {
      instances: 1,
      setting: { proof: 'none' },
      mutant: [{ file: ENDED_VOTERS, from: 'waitingFor(replacement, life,', to: 'waitingFor(replacement, undefined,' }],
      async play(fleet, run) {
        const { leader } = fleet
        fleet.application.isIdle = false
        fleet.cutOff(leader)
        const [next] = fleet.add(1)
        await run.never('a token is offered', () => next!.token !== undefined, 20_000)
        leader.kill()
        await run.until('a token is offered', () => next!.token !== undefined)
      },
    },
  ],
} satisfies RuleTests
