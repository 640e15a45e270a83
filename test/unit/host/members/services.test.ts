import { expect } from 'chai'
import * as fc from 'fast-check'
import { CRASH_LOOP_MS, CrashLoops } from '../../../../lib/host/members/crash-loops.ts'
import { decide } from '../../../../lib/host/members/decide.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { after, type Sketch, situationOf, standby, states, voter } from './situations.ts'

const votes = (service?: string, more: Partial<Member> = {}) => voter('up', { service, ...more })
const waits = (service?: string, more: Partial<Member> = {}) => standby('up', { service, ...more })
const ids = (...given: number[]) => new Set(given as PeerId[])

/** @param seconds for how long the last members have run. The others have run for an hour. */
function fleetOf(members: readonly Sketch[], seconds: readonly number[] = []): Situation {
  const forMs = (index: number) => 1000 * (seconds.at(index - members.length) ?? 3600)
  const health = new Map(members.map((_, index) => [(index + 1) as PeerId, { ...states.up, forMs: forMs(index) }]))
  return { ...situationOf(3, members), health, store: { canPromote: true, breaksTies: true } }
}

describe('P16: autopilot, with several services', () => {
  const three = [votes('a'), votes('a'), votes('a')]
  const inZones = ['x', 'y', 'z'].map(zone => votes('a', { zone }))
  const oneLeaves = [votes('a'), votes('a'), votes('b', { leaving: true })]
  const permanent = three.map(each => ({ ...each, stay: 'permanent' as const }))
  const rows: [string, Sketch[], seconds: number[], changed: number[]][] = [
    ['moves the vote of the latest voter to another service', [...three, waits('b')], [60, 30], [4, 3]],
    ['waits until that member has run for long', [...three, waits('b')], [29], []],
    ['waits less in a fleet that has just started', [...three, waits('b')], [6, 6, 6, 3], [4, 2]],
    ['keeps two votes and one', [votes('a'), votes('a'), votes('b'), waits('b')], [], []],
    ['moves no vote to a member without a service', [...three, waits()], [], []],
    ['moves a vote from such members', [votes(), votes(), votes(), waits('b')], [], [4, 2]],
    ['moves a vote within its zone', [...inZones, waits('b', { zone: 'z' })], [], [4, 3]],
    ['gives up no zone', [...inZones, waits('b', { zone: 'x' }), waits('c')], [], []],
    ['gives up no permanent voter', [...permanent, waits('b', { stay: 'temporary' })], [], []],
    ['begins with one vote for each', [votes('a'), waits('a'), waits('b'), waits('b'), waits('c')], [], [3, 5]],
    ['takes a successor from a service without a vote', [...oneLeaves, waits('a'), waits('b')], [30], [5]],
    ['prefers a long run to that', [...oneLeaves, waits('b'), waits('a')], [29, 30], [5]],
    ['takes the longest run among equals', [...oneLeaves, waits(), waits()], [100, 200], [5]],
  ]
  for (const [name, members, seconds, changed] of rows)
    it(name, () =>
      expect(decide(fleetOf(members, seconds)).step?.change.join.map(({ id }) => id) ?? []).to.eql(changed),
    )

  it('gives a member in a crash loop a vote only if a voter needs a successor', () => {
    const decision = (...members: Sketch[]) => decide({ ...fleetOf(members), crashLooping: ids(members.length) })
    expect(decision(votes('a'), waits('b')).waiting).to.eql(['the service of standby 2 is in a crash loop'])
    expect(decision(...three, waits('b', { zone: 'x' })).step).to.equal(undefined)
    expect(decision(votes('a', { leaving: true }), waits('b')).step?.reason).to.include('promotes member 2')
  })

  it('comes to rest with any zones, services and stays', async function () {
    this.timeout(60_000)
    const name = fc.constantFrom('a', 'b', 'c', undefined)
    const member = fc.record({ zone: name, service: name, stay: fc.constantFrom('permanent', 'temporary') })
    const comesToRest = (members: Partial<Member>[]) => {
      let situation = fleetOf(members.map((each, index) => (index < 3 ? voter : standby)('up', each)))
      for (let steps = 0; steps < 8; steps++) {
        const { step } = decide(situation)
        if (step === undefined) return true
        situation = after(situation, step)
      }
      return false
    }
    await fc.assert(fc.property(fc.array(member, { minLength: 4, maxLength: 9 }), comesToRest), { numRuns: 500 })
  })
})

describe('a crash loop', () => {
  /** Two members of the service run and end, one after the other. Returns whether a third one is then held back. */
  function isFound({ service = 'b', lifeMs = 5000, laterMs = 0, intents = new Map() }): boolean {
    const loops = new CrashLoops()
    const fleet = (incarnation: string) => fleetOf([votes('a'), waits(service, { incarnation })], [0])
    let now = 0
    for (const incarnation of ['first', 'second']) {
      loops.observe({ ...fleet(incarnation), intents }, now)
      loops.observe({ ...fleet(incarnation), gone: ids(2) }, now + lifeMs)
      now += lifeMs + 1000
    }
    return loops.observe(fleet('third'), now + laterMs).has(2 as PeerId)
  }

  it('is two early crashes in a row', () => expect(isFound({})).to.equal(true))
  it('ends after a time without a crash', () => expect(isFound({ laterMs: CRASH_LOOP_MS })).to.equal(false))
  it('has no crash after a long run', () => expect(isFound({ lifeMs: CRASH_LOOP_MS })).to.equal(false))
  it('has no graceful stop', () => expect(isFound({ intents: new Map([[2, 'leaving']]) })).to.equal(false))
  it("is never in the leader's service", () => expect(isFound({ service: 'a' })).to.equal(false))
})
