/**
 * When a new ensemble may replace that of the record. Each story removes its blocking cause at the end and sees the
 * replacement, so nothing else has prevented it.
 */

import { Recovery } from '../../../lib/fleet/join/recovery/recovery.ts'
import type { MemberState } from '../../../lib/host/contracts/join-messages.ts'
import type { Copy } from '../../../lib/host/contracts/loss.ts'
import { withOnlyVoter } from '../../../lib/model/members/changed-members.ts'
import { bootstrapIdOf } from '../../../lib/model/members/lineage.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { Instance } from '../fleet/store/instance.ts'
import { SESSION_MAX_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { storeFaults } from '../fleet/store/virtual-store.ts'
import { replaceGetter } from '../mutants/mutant.ts'
import { entryOf, ofAnotherFleet, type RuleRun, type RuleTests } from './rule-test.ts'

const RULES = 'lib/fleet/store/survivor-rules.ts'
const SURVIVOR = 'lib/fleet/store/survivor.ts'
const WITHOUT_PROOFS = { file: 'lib/fleet/store/replacement.ts', from: 'unproven.length > 0', to: 'false' }
/** Longer than the wait for the leases of a member that does not answer. */
const LONG_MS = SESSION_MAX_MS + 20_000

async function isReplacedOnlyAfter(run: RuleRun, unblock: () => void, forMs = 10_000): Promise<void> {
  const ensemble = bootstrapIdOf(run.record.list)
  const isReplaced = () => bootstrapIdOf(run.record.list) !== ensemble || run.record.end !== undefined
  await run.never('the ensemble is replaced', isReplaced, forMs)
  unblock()
  await run.until('the ensemble is replaced', isReplaced)
}

/** Two of three voters end. The leader has the best copy, and the standby only answers it. */
function loseFollowers(fleet: StoredFleet): void {
  fleet.failStore(storeFaults.down, fleet.standbys[0]!)
  for (const each of fleet.followers) each.kill()
}

/** Changes what the instance answers to a query, for a state that lasts too briefly to meet. Returns the undo. */
function changeAnswers(run: RuleRun, instance: Instance, change: (copy: Copy) => Partial<MemberState>): () => void {
  const { incarnation } = entryOf(instance)
  const undo = replaceGetter(Recovery.prototype, 'report', original => {
    return function (this: Recovery) {
      const report = original.call(this) as Recovery['report']
      return report.copy.incarnation === incarnation ? { ...report, ...change(report.copy) } : report
    }
  })
  run.undos.push(undo)
  return undo
}

const hasLeader = (copy: Copy): Partial<MemberState> => ({ copy: { ...copy, role: 'following' } })

export const survivorRules = {
  'each voter has ended or is a survivor': [
    {
      when: 'before a survivor recovers',
      instances: 3,
      mutant: [WITHOUT_PROOFS],
      async play(fleet, run) {
        const [killed, frozen] = fleet.followers
        killed!.kill()
        frozen!.freeze()
        await isReplacedOnlyAfter(run, () => frozen!.kill(), LONG_MS)
      },
    },
    {
      when: 'before an empty instance restores',
      instances: 1,
      mutant: [WITHOUT_PROOFS],
      async play(fleet, run) {
        const { leader } = fleet
        leader.freeze()
        fleet.add(1)
        await isReplacedOnlyAfter(run, () => leader.kill(), LONG_MS)
      },
    },
  ],

  'the proofs come before the answers of the survivors': [
    {
      instances: 4,
      mutant: [
        {
          file: SURVIVOR,
          from: 'const proofs = await this.#ended.prove(record, signal) const others = await this.#recovery.query([])',
          to: 'const others = await this.#recovery.query([]); const proofs = await this.#ended.prove(record, signal)',
        },
      ],
      async play(fleet, run) {
        const [{ leader, followers }, standby] = [fleet, fleet.standbys[0]!]
        fleet.failStore(storeFaults.down, standby)
        for (const each of followers) each.freeze()
        await run.until('the survivor waits for a proof', () => leader.reports('store-waits'))
        let isAsking = false
        fleet.failStore(({ kind }) => {
          isAsking ||= kind === 'stateOf'
          return kind === 'stateOf' ? { effectMs: 500, answerMs: 510 } : undefined
        }, leader)
        await run.until('the survivor asks the platform', () => isAsking)
        // The last act of the voters was an election with the other survivor.
        for (const each of followers) each.kill()
        await isReplacedOnlyAfter(run, changeAnswers(run, standby, hasLeader))
      },
    },
  ],

  'a survivor has no leader': [
    {
      instances: 4,
      mutant: [{ file: 'lib/fleet/join/recovery/assessment.ts', from: 'led !== undefined', to: 'false' }],
      async play(fleet, run) {
        const undo = changeAnswers(run, fleet.standbys[0]!, hasLeader)
        loseFollowers(fleet)
        await isReplacedOnlyAfter(run, undo)
      },
    },
  ],

  'a survivor belongs to the ensemble of the record': [
    {
      when: 'if it answers',
      instances: 4,
      mutant: [
        {
          file: 'lib/fleet/join/recovery/recovery.ts',
          from: 'bootstrapIdOf(each.list) === bootstrapIdOf(list)',
          to: 'true',
        },
      ],
      async play(fleet, run) {
        const [standby, { list, voters }] = [fleet.standbys[0]!, run.record]
        const undo = changeAnswers(run, standby, () => ({ list: ofAnotherFleet(list) }))
        loseFollowers(fleet)
        run.write({ voters: [...voters, entryOf(standby).incarnation] })
        await isReplacedOnlyAfter(run, undo)
      },
    },
    {
      when: 'if it asks',
      instances: 4,
      mutant: [{ file: SURVIVOR, from: "relation === 'own' &&", to: '' }],
      async play(fleet, run) {
        const { list } = run.record
        loseFollowers(fleet)
        run.write({ list: ofAnotherFleet(list) })
        const { generation } = run.record
        await run.never('the survivor writes', () => run.record.generation !== generation, 10_000)
        run.write({ list })
        await run.until('the ensemble is replaced', () => bootstrapIdOf(run.record.list) !== bootstrapIdOf(list))
      },
    },
  ],

  'the survivors can elect none of them': [
    {
      instances: 4,
      mutant: [{ file: RULES, from: '|| quorumInEach(voterSetsOf(list)).isQuorum(backers)', to: '' }],
      async play(fleet, run) {
        const [standby, { list }] = [fleet.standbys[0]!, run.record]
        // The winner of a tie-break has logged its list, and has the worse copy until it is elected.
        const logged = { ...list, members: withOnlyVoter(list.members, entryOf(standby).id) }
        const undo = changeAnswers(run, standby, copy => ({ copy: { ...copy, zxid: ZERO, logged } }))
        loseFollowers(fleet)
        await isReplacedOnlyAfter(run, undo)
      },
    },
  ],

  'a survivor with an open claim counts as a quorum': [
    {
      instances: 4,
      mutant: [{ file: RULES, from: 'hasClaim ||', to: '' }],
      async play(fleet, run) {
        run.write({ tieBreak: { winner: entryOf(fleet.standbys[0]!).incarnation, logged: run.record.list.version } })
        loseFollowers(fleet)
        await isReplacedOnlyAfter(run, () => run.write({ tieBreak: undefined }))
      },
    },
  ],
} satisfies RuleTests
