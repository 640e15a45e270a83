import { expect } from 'chai'
import * as fc from 'fast-check'
import { decide } from '../../../../lib/host/members/decide.ts'
import { isThirdWanted, TwoNodes } from '../../../../lib/host/members/two-nodes.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { after, type Sketch, situationOf, standby, voter, votersIn } from './situations.ts'

/** A letter is a member on that node, and a capital one votes. `?` is a standby on an unknown node. */
function sketches(nodes: string, more: Record<number, Partial<Sketch>> = {}): Sketch[] {
  return [...nodes].map((letter, index) => ({
    ...(/[A-Z]/.test(letter) ? voter() : standby()),
    volatile: true,
    node: letter === '?' ? undefined : letter.toLowerCase(),
    ...more[index],
  }))
}

function fleetOf(members: readonly Sketch[], more: Partial<Situation> = {}): Situation {
  const situation = situationOf(3, members)
  const twoVoters = new TwoNodes().observe(situation.list.members, false, 0)
  return { ...situation, store: { canPromote: true, breaksTies: true }, twoVoters, ...more }
}

function settle(situation: Situation, stepsLeft = 10): Situation {
  const { step } = decide(situation)
  if (step === undefined) return situation
  expect(stepsLeft, step.reason).to.be.above(0)
  const next = after(situation, step)
  const leader = votersIn(next).find(({ id }) => id === next.leader) ?? votersIn(next)[0]!
  return settle({ ...next, leader: leader.id }, stepsLeft - 1)
}

function lettersOf({ list }: Situation): string {
  return list.members.map(({ node = '?', standby }) => (standby ? node : node.toUpperCase().replace('?', '!'))).join('')
}

describe('P17: autopilot, on several nodes', () => {
  const own = { options: { ...fleetOf(sketches('A')).options, hasOwnVoters: true } } as const
  const failing = { store: { canPromote: false, breaksTies: true } }
  const inZones = (zones: string) => [...zones].map(zone => ({ zone }))
  const rows: [name: string, from: Sketch[], to: string, more?: Partial<Situation>][] = [
    ['gives each of three nodes one vote', sketches('AAAbc'), 'AaaBC'],
    ['gives each of two nodes one vote', sketches('AAAb'), 'AaaB'],
    ['leaves the leader its vote', sketches('ABA'), 'ABa'],
    ['has three voters on one node', sketches('Aaa'), 'AAA'],
    ['takes a third vote on a third node', sketches('ABac'), 'ABaC'],
    ['waits until that standby is ready', sketches('ABac', { 3: { state: 'arrived' } }), 'ABac'],
    ['keeps three voters while one is down', sketches('AAB', { 2: { state: 'down' } }), 'AAB'],
    ['keeps them while one has just arrived', sketches('AAB', { 2: { state: 'arrived' } }), 'AAB'],
    ['keeps the number of the option voters', sketches('AAAb'), 'AaAB', own],
    ['has three voters beside a disk', sketches('ABa', { 2: { volatile: false } }), 'ABA'],
    ['has three voters beside an unknown node', sketches('AB?'), 'AB!'],
    ['moves no vote to an unknown node', sketches('AAB?'), 'AAB?'],
    ['has three voters in doubt', sketches('ABa'), 'ABA', { store: { canPromote: true, breaksTies: false } }],
    ['takes no vote away while the store fails', sketches('ABA'), 'ABA', failing],
    [
      'takes none while a member misses it',
      sketches('ABA'),
      'ABA',
      { twoVoters: { mayShrink: false, wasOnTwoNodes: true } },
    ],
    [
      'promotes only a recorded standby while the store fails',
      sketches('ABaa'),
      'ABaA',
      { ...failing, twoVoters: undefined, recorded: new Set([4 as PeerId]) },
    ],
    ['gives up no zone for a node', sketches('AABc', inZones('xyzz')), 'AABc'],
    ['gives up none for two voters', sketches('AAB', inZones('xyz')), 'AAB'],
    ['gives up no node for a service', sketches('ABCa', { 3: { service: 'other' } }), 'ABCa'],
    ['gives up a service for a node', sketches('AABc', { 1: { service: 'other' } }), 'AaBC'],
  ]
  for (const [name, from, to, more] of rows) it(name, () => expect(lettersOf(settle(fleetOf(from, more)))).to.equal(to))

  it('says what a third voter needs', () => {
    expect(decide(fleetOf(sketches('ABa'))).waiting.join()).to.include('a third voter needs a third node')
  })

  it('names no successor that would give a node the majority', () => {
    const { step } = decide(fleetOf(sketches('ABCa', { 2: { leaving: true } })))
    expect(step?.reason).to.equal('removes member 3: voter 3 asked to leave')
  })

  const fleets = (more: fc.Arbitrary<Partial<Member>>) =>
    fc
      .tuple(fc.stringMatching(/^[A-D]{1,3}[a-d]{0,5}$/), fc.array(more, { minLength: 8, maxLength: 8 }))
      .map(([nodes, fields]) => fleetOf(sketches(nodes, fields)))
  const service = fc.constantFrom(undefined, 'x', 'y', 'z')

  it('leaves no node with a majority, whatever the services are', async () => {
    const check = (situation: Situation) => {
      const nodes = votersIn(settle(situation)).map(({ node }) => node)
      const { size } = new Set(situation.list.members.map(({ node }) => node))
      if (size > 1) expect([nodes.length, new Set(nodes).size]).to.eql([Math.min(size, 3), Math.min(size, 3)])
    }
    await fc.assert(fc.property(fleets(fc.record({ service })), check), { numRuns: 500 })
  })

  it('comes to rest with any zones, services, stays and unknown nodes', async () => {
    const stay = fc.constantFrom(undefined, 'permanent', 'temporary')
    const fields = fc.record({ service, zone: service, stay })
    const unknown = fields.map(each => ({ ...each, node: undefined }))
    const check = (situation: Situation) => void settle(situation)
    await fc.assert(fc.property(fleets(fc.oneof(fields, fields, fields, unknown)), check), { numRuns: 1000 })
  })
})

describe('P17: two voters on two nodes', () => {
  const listOf = (nodes: string) => situationOf(3, sketches(nodes)).list.members

  const lacks = { lacksRecord: true } as const
  for (const [name, notices, voters, expected] of [
    ['become three if both lack the record', [lacks, lacks, {}], [1, 2], true],
    ['stay if only one lacks it', [lacks, {}, lacks], [1, 2], false],
    ['stay if the other voter has no link', [lacks], [1, 2], false],
    ['are wanted if the only voter lacks it', [lacks, {}, {}], [1], false],
    ['return if one of three voters has it again', [lacks, lacks, {}], [1, 2, 3], false],
    ['become three if any member wants that, as release 0.6 may', [{}, {}, { wantsThird: true }], [1, 2], true],
    ['stay if that member leaves', [{}, {}, { wantsThird: true, intent: 'leaving' }], [1, 2], false],
  ] as const)
    it(name, () => {
      const byId = new Map(notices.map((each, at) => [(at + 1) as PeerId, each]))
      expect(isThirdWanted(byId, new Set(voters.map(id => id as PeerId)))).to.equal(expected)
    })

  it('outlast a short failure of the store, and return 10 s after a long one', () => {
    const twoNodes = new TwoNodes()
    const members = listOf('ABa')
    const mayShrink = (now: number, fails: boolean) => twoNodes.observe(members, fails, now)?.mayShrink
    expect([mayShrink(0, true), mayShrink(1999, true), mayShrink(2000, false)]).to.eql([false, false, true])
    expect([mayShrink(3000, true), mayShrink(5000, true)]).to.eql([false, undefined])
    expect([mayShrink(14_999, false), mayShrink(15_000, false)]).to.eql([undefined, true])
  })

  for (const [name, nodes, keptMs] of [
    ['stay for 30 s after a member has left', 'AB', 30_000],
    ['stay only briefly in a fleet that is starting', 'ABac', 500],
  ] as const) {
    it(name, () => {
      const twoNodes = new TwoNodes()
      twoNodes.observe(listOf('ABa'), false, -500)
      const kept = [0, keptMs - 1, keptMs].map(now => twoNodes.observe(listOf(nodes), false, now)?.wasOnTwoNodes)
      expect(kept).to.eql([true, true, false])
    })
  }
})
