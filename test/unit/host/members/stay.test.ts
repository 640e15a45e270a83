import { expect } from 'chai'
import * as fc from 'fast-check'
import { decide, votersAfterStop } from '../../../../lib/host/members/decide.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { decodeNotice, encodeNotice, type Intent } from '../../../../lib/platform/transport/autopilot-notice.ts'
import { after, type Sketch, type State, situationOf, standby, voter, votersIn } from './situations.ts'

type Departing = Sketch & { readonly intent?: Intent }

const permanent = (sketch: Sketch): Sketch => ({ ...sketch, stay: 'permanent' })
const temporary = (sketch: Sketch): Sketch => ({ ...sketch, stay: 'temporary' })
const stops = (sketch: Sketch): Departing => ({ ...sketch, intent: 'stopping' })
const leaves = (sketch: Sketch): Departing => ({ ...sketch, intent: 'leaving' })
const [P, T] = [permanent(voter()), temporary(voter())]
const [p, t] = [permanent(standby()), temporary(standby())]
const inZone = (zone: string, sketch: Sketch): Sketch => ({ ...sketch, zone })

function of(...members: readonly Departing[]): Situation {
  const intents = new Map(members.flatMap(({ intent }, index) => (intent ? [[(index + 1) as PeerId, intent]] : [])))
  const sketches = members.map(({ intent: _, ...sketch }) => sketch)
  return { ...situationOf(3, sketches), intents }
}

function says(situation: Situation): string {
  const { step, waiting } = decide(situation)
  return step?.reason ?? `waits: ${waiting.join('; ')}`
}

describe('autopilot, when a voter stops', () => {
  it('gives its vote to a caught-up standby, and does not stop itself', () => {
    expect(says(of(P, P, stops(P), stops(p), permanent(standby('missed')), permanent(standby('arrived'))))).to.equal(
      'promotes member 6 and demotes member 3: voter 3 asked to stop',
    )
  })

  it('moves no vote if the ensemble pauses anyway', () => {
    expect(says(of(stops(P), stops(P), stops(P), p))).to.equal('waits: ')
  })

  it('lends temporary members a minority of the votes only', () => {
    expect(says(of(P, stops(P), stops(P), t, t))).to.match(/^promotes member 4 and demotes member 2:/)
    expect(says(of(P, stops(P), T, permanent(standby('down')), t))).to.equal('waits: ')
    expect(says(of(stops(P), t))).to.match(/^waits: /)
  })

  it('keeps a weight in its zone', () => {
    const heavy = (zone: string) => voter('up', { zone, weight: 2 })
    const voters = [heavy('a'), heavy('b'), stops(heavy('c'))]
    expect(says(of(...voters, inZone('a', p)))).to.equal('waits: ')
    expect(says(of(...voters, inZone('a', p), inZone('c', p)))).to.match(/^promotes member 5 /)
  })

  it('tells in advance which voters there will be', () => {
    const { list, options } = of(P, P, P, t)
    const votersAfter = (caughtUp: number[], leaveOnClose = false) =>
      votersAfterStop(list, 3 as PeerId, new Set(caughtUp as PeerId[]), { ...options, stay: 'permanent', leaveOnClose })
    expect(votersAfter([1, 3, 4])?.map(({ id }) => id)).to.deep.equal([1, 2, 4])
    expect(votersAfter([1, 2, 3])).to.equal(undefined)
    expect(votersAfter([1, 2, 3], true)?.map(({ id }) => id)).to.deep.equal([1, 2])
  })
})

describe('autopilot, when voters leave', () => {
  it('releases all members in one change', () => {
    expect(says(of(leaves(T), leaves(T), T, leaves(t), t, { ...t, intent: 'draining' }, t))).to.equal(
      'promotes members 5, 7 and removes members 1, 2, 4: members 1, 2, 4 asked to leave',
    )
  })

  it('leaves the data with permanent members that stop, if no other can have them', () => {
    expect(says(of(leaves(T), leaves(T), leaves(T), stops(t), stops(p)))).to.match(/^promotes member 5 and removes/)
    expect(says(of(leaves(T), leaves(T), stops(P)))).to.match(/^removes members 1, 2:/)
  })

  it('does not let one permanent voter depend on a temporary one', () => {
    expect(says(of(P, T, leaves(T)))).to.match(/^demotes member 2 and removes member 3:/)
  })
})

describe('autopilot, with permanent and temporary members', () => {
  const arrived = permanent(standby('arrived'))

  it('gives permanent members a quorum at once, and the other votes when they are steady', () => {
    expect(says(of(T, T, P, arrived, arrived))).to.equal(
      'promotes member 4 and demotes member 2: voter 2 may not come back after a stop (stay)',
    )
    expect(says(of(T, P, P, arrived))).to.equal('waits: ')
    expect(says(of(T, P, P, p))).to.match(/^promotes member 4 and demotes member 1:/)
  })

  it('does not give temporary members the quorum while permanent ones are away', () => {
    const [gone, goneStandby] = [permanent(voter('gone')), permanent(standby('gone'))]
    expect(says(of(P, gone, T, t))).to.match(/^waits: .* would depend on temporary members/)
    expect(says(of(P, goneStandby, t, t))).to.match(/^waits: .* would depend on temporary members/)
    expect(says(of(P, goneStandby, goneStandby))).to.match(/^removes member 2:/)
  })

  it('uses temporary members if too few are permanent', () => {
    expect(says(of(P, t, t))).to.match(/^promotes members 2, 3:/)
  })

  it('lets zones decide over a minority of the votes', () => {
    const voters = [inZone('a', P), inZone('a', P), inZone('a', P)]
    expect(says(of(...voters, inZone('b', t), inZone('c', t)))).to.match(/^promotes member 4 and demotes member 3:/)
    expect(says(of(inZone('a', P), inZone('a', P), inZone('b', T), inZone('a', p), inZone('c', t)))).to.equal('waits: ')
  })

  it('always comes to rest, and never takes the quorum from permanent members that stay', async () => {
    const member = fc.record({
      state: fc.constantFrom<State>('up', 'up', 'up', 'up', 'arrived', 'down', 'gone'),
      zone: fc.constantFrom('a', 'b', 'c'),
      kind: fc.constantFrom(permanent, temporary),
      departs: fc.constantFrom(false, false, false, true),
    })
    const lists = [fc.array(member, { minLength: 3, maxLength: 3 }), fc.array(member, { maxLength: 6 })] as const
    const isPermanent = ({ stay }: Member) => stay === 'permanent'
    const holds = (each: Situation) => votersIn(each).filter(isPermanent).length > votersIn(each).length / 2
    const property = fc.property(...lists, (voters, standbys) => {
      const sketches = [...voters, ...standbys].map(({ state, zone, kind, departs }, index) => {
        const sketch = kind((index < 3 ? voter : standby)(index === 0 ? 'up' : state, { zone }))
        return departs ? (kind === permanent ? stops : leaves)(sketch) : sketch
      })
      let situation = of(...sketches)
      for (let steps = 0, { step } = decide(situation); step !== undefined; { step } = decide(situation)) {
        expect(++steps).to.be.below(12)
        const next = after(situation, step)
        const isEnough = situation.list.members.filter(isPermanent).length >= 2
        if (isEnough && holds(situation)) expect(holds(next), step.reason).to.equal(true)
        situation = next
      }
    })
    await fc.assert(property, { numRuns: 500, seed: 1 })
  })
})

describe('autopilot, with a standby at the address of a voter', () => {
  const at3 = (state: State, incarnation = 'new') => {
    const situation = of(voter(), voter(), voter(state), standby('arrived', { incarnation }))
    const members = situation.list.members.map(each => (each.id === 4 ? { ...each, address: 'memory://3' } : each))
    return says({ ...situation, list: { ...situation.list, members } })
  }

  it('swaps them at once if the voter is absent, and keeps the voter as a standby', () => {
    expect(at3('missed')).to.equal(
      'promotes member 4 and demotes member 3: another member runs at the address of voter 3',
    )
  })

  it('leaves the vote with a voter that lives at another address', () => {
    expect(at3('up')).to.equal('waits: ')
  })
})

describe('a notice of autopilot', () => {
  const frameOf = (json: string) =>
    Buffer.concat([encodeNotice({ stay: 'permanent' }).subarray(0, 6), Buffer.from(json)])

  it('ignores unknown fields', () => {
    const notice = decodeNotice(frameOf('{"stay":"temporary","intent":"stopping","answer":"go","later":1}'))
    expect(notice).to.deep.equal({ kind: 'notice', stay: 'temporary', intent: 'stopping', answer: 'go' })
  })

  it('is refused if it is malformed', () => {
    for (const json of ['', '[]', '{}', '{"stay":"long"}', '{"stay":"permanent","intent":1}'])
      expect(() => decodeNotice(frameOf(json)))
        .to.throw()
        .with.property('code', 'PROTOCOL_ERROR')
  })
})
