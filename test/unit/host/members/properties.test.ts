import { expect } from 'chai'
import * as fc from 'fast-check'
import { quorumOf } from '../../../../lib/core/quorum/quorum.ts'
import { decide, type Step } from '../../../../lib/host/members/decide.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { after, observer, type State, situationOf, standby, states, voter, votersIn } from './situations.ts'

const ANY: State[] = ['up', 'up', 'up', 'up', 'up', ...(Object.keys(states) as State[])]

function situations({ among = ANY, leaves = true, shares = true } = {}): fc.Arbitrary<Situation> {
  const member = fc.record({
    state: fc.constantFrom(...among),
    zone: fc.constantFrom('a', 'b', 'c'),
    leaving: fc.constantFrom(false, false, false, false, false, false, leaves),
    share: fc.record({ weight: fc.integer({ min: 1, max: 3 }), group: fc.integer({ min: 1, max: 3 }) }),
    kind: fc.constantFrom(standby, standby, observer),
  })
  const lists = [fc.array(member, { minLength: 1, maxLength: 7 }), fc.array(member, { maxLength: 7 })] as const
  return fc
    .tuple(fc.constantFrom(1, 3, 5, 7), fc.constantFrom(false, false, shares), ...lists)
    .map(([wanted, hasShares, voters, others]) =>
      situationOf(wanted, [
        ...voters.map(({ state, zone, leaving, share }, index) =>
          voter(index === 0 ? among[0] : state, { zone, leaving, ...(hasShares && share) }),
        ),
        ...others.map(({ kind, state, zone, leaving }) => kind(state, { zone, leaving })),
      ]),
    )
}

type Check = (before: Situation, next: Situation, step: Step) => void

/** Takes steps until autopilot has none left. */
function settle(situation: Situation, check?: Check, stepsLeft = 12): Situation {
  const { step } = decide(situation)
  if (step === undefined) return situation
  expect(stepsLeft, 'steps left').to.be.above(0)
  const next = after(situation, step)
  check?.(situation, next, step)
  return settle(next, check, stepsLeft - 1)
}

const forAll = (among: fc.Arbitrary<Situation>, check: (situation: Situation) => unknown) =>
  fc.assert(
    fc.property(among, situation => void check(situation)),
    { numRuns: 1000 },
  )
const forEachStep = (check: Check, among = situations()) => forAll(among, situation => settle(situation, check))
const caughtUp = (situation: Situation) => votersIn(situation).filter(({ id }) => situation.health.get(id)!.caughtUp)
const ids = (members: readonly Member[]) => members.map(({ id }) => id)

/** By letting one voter fail after the other, in every order. */
function survived(situation: Situation): number {
  const quorum = quorumOf(situation.list)
  const among = (up: PeerId[]): number =>
    quorum.isQuorum(up) ? 1 + Math.min(...up.map(id => among(up.filter(other => other !== id)))) : -1
  return among(ids(caughtUp(situation).filter(({ leaving }) => !leaving)))
}

describe('autopilot, in any situation', function () {
  this.timeout(60_000)

  it('keeps a quorum, and never lowers the number of failures survived', () =>
    forEachStep((before, next) => {
      expect(quorumOf(next.list).isQuorum(ids(caughtUp(next)))).to.equal(true)
      expect(survived(next)).to.be.at.least(survived(before))
      expect(decide(before).failuresSurvived).to.equal(Math.max(0, survived(before)))
    }))

  it('changes the number of voters only to an odd one, or to two after a graceful leave', () =>
    forEachStep(
      (before, next, { reason }) => {
        const allowed = [votersIn(before).length, 3, 5, 7, ...(reason.endsWith('asked to leave') ? [1, 2] : [])]
        expect(votersIn(next).length).to.be.oneOf(before.options.voters === 1 ? [...allowed, 1, 2] : allowed)
      },
      situations({ shares: false }),
    ))

  it('promotes only caught-up standbys, and removes only members that left or are gone', () =>
    forEachStep(({ list, health, leader }, _, { change }) => {
      for (const { id, role, standby, leaving } of list.members) {
        const entry = change.join.find(member => member.id === id)
        if (entry?.role === 'participant') expect(standby && !leaving && health.get(id)!.caughtUp).to.equal(true)
        if (entry?.role === 'observer') expect(role === 'participant' && id !== leader).to.equal(true)
        if (!change.leave.includes(id) || leaving) continue
        expect(health.get(id)).to.equal(states.gone)
        expect(role === 'participant' || standby).to.equal(true)
      }
    }))

  it('keeps weights and groups', async () => {
    const shares = (situation: Situation) =>
      votersIn(situation).flatMap(({ weight, group }) => (group === undefined ? [] : [`${weight} in ${group}`]))
    await forEachStep(
      (before, next) => expect(shares(next)).to.have.members(shares(before)),
      situations({ leaves: false }),
    )
  })

  it('does nothing under a new leader', () =>
    forAll(situations({ among: ['arrived', 'missed'], leaves: false }), situation =>
      expect(decide(situation).step).to.equal(undefined),
    ))

  it('releases every leaving member but the last voter', () =>
    forAll(situations({ among: ['up', 'arrived'] }), situation => {
      const { members } = settle(situation).list
      const able = members.filter(({ role, standby }) => role === 'participant' || standby)
      if (able.length > 1) expect(members.filter(({ leaving }) => leaving)).to.deep.equal([])
    }))

  it('converges on the wanted voters, spread as evenly as the standbys allow', () =>
    forAll(situations({ among: ['up'], shares: false }), situation => {
      const end = settle(situation)
      const [voters, standbys] = [votersIn(end), end.list.members.filter(member => member.standby)]
      const votes = ({ zone }: Member) => voters.filter(voter => voter.zone === zone).length
      for (const each of standbys) expect(votes(each)).to.be.at.least(Math.max(...voters.map(votes)) - 1)
      if (voters.length < end.options.voters && standbys.length > 1) expect(`${decide(end).waiting}`).to.include('zone')
    }))
})
