import { expect } from 'chai'
import { decide } from '../../../../lib/host/members/decide.ts'
import { observer, type Sketch, situationOf, standby, voter } from './situations.ts'

const up = (count: number) => Array.from({ length: count }, () => voter())
const leaver = voter('up', { leaving: true })
const inZones = (kind: typeof voter, zones: string) => [...zones].map(zone => kind('up', { zone }))

function says(voters: 3 | 5 | 7, ...members: Sketch[]): string {
  const { step, waiting } = decide(situationOf(voters, members))
  return step?.reason ?? `waits: ${waiting.join('; ')}`
}

describe('the decision of autopilot', () => {
  it('leaves a list alone that is as wanted', () => {
    const situation = situationOf(3, [...up(3), standby(), observer('gone')])
    expect(decide(situation)).to.deep.equal({ failuresSurvived: 1, waiting: [] })
  })

  it('promotes in pairs, and only standbys that have kept up for a while', () => {
    expect(says(5, ...up(3), standby(), standby('arrived'), observer())).to.match(/^waits: .* too few standbys/)
    expect(says(7, ...up(3), standby(), standby(), standby())).to.equal(
      'promotes members 4, 5: 7 voters are wanted, and the list has 3',
    )
  })

  it('swaps a voter that is gone in one change', () => {
    expect(says(3, ...up(2), voter('down'), standby())).to.match(/^waits: voter 3 may still return/)
    expect(says(3, ...up(2), voter('gone'))).to.match(/^waits: .* no standby is ready/)
    expect(says(3, ...up(2), voter('gone'), standby())).to.equal(
      'promotes member 4 and removes member 3: voter 3 did not follow the leader for 60000 ms (replaceAfterMs)',
    )
  })

  it('keeps a voter that only lags as a standby', () => {
    expect(says(3, ...up(2), voter('lagging'), standby())).to.match(/^promotes member 4 and demotes member 3:/)
  })

  it('keeps more voters than wanted until they are gone', () => {
    expect(says(3, ...up(5))).to.match(/^waits: .* fewer would survive fewer failures/)
    expect(says(3, ...up(3), voter('gone'), voter('gone'))).to.match(/^removes members 4, 5:/)
  })

  it('does not wait for promoteAfterMs when a voter leaves', () => {
    expect(says(3, ...up(2), leaver, standby('arrived'))).to.match(/^promotes member 4 and removes member 3:/)
  })

  it('gives a standby a moment to catch up before it shrinks', () => {
    expect(says(3, ...up(2), leaver, standby('missed'))).to.match(/^waits: .* about to catch up/)
    expect(says(3, ...up(2), leaver, standby('down'))).to.match(/^removes member 3:/)
  })

  it('shrinks when a voter leaves without a successor, down to the last voter', () => {
    expect(says(5, ...up(4), leaver)).to.equal('demotes member 4 and removes member 5: voter 5 asked to leave')
    expect(says(3, ...up(2), leaver)).to.match(/^removes member 3:/)
    expect(says(3, leaver, leaver, leaver)).to.match(/^removes members 2, 3:/)
    expect(says(3, leaver)).to.match(/^waits: .* is the last to leave, and keeps its vote/)
  })

  it('keeps a quorum when one of three is down and another leaves', () => {
    expect(says(3, voter(), voter('missed'), leaver)).to.match(/^waits: .* too few of the other voters/)
    expect(says(3, voter(), voter('down'), leaver)).to.match(/^demotes member 2 and removes member 3:/)
  })

  it('moves a vote out of a crowded zone, and not that of the leader', () => {
    expect(says(3, ...inZones(voter, 'aab'), ...inZones(standby, 'bc'))).to.equal(
      'promotes member 5 and demotes member 2: 2 of 3 voters are in zone "a"',
    )
  })

  it('does not grow into a quorum that depends on one zone', () => {
    expect(says(5, ...inZones(voter, 'abc'), ...inZones(standby, 'aa'))).to.match(/^waits: .* depend on one zone/)
    expect(says(5, ...inZones(voter, 'abc'), ...inZones(standby, 'aab'))).to.match(/^promotes members 4, 6:/)
  })

  it('gives weight and group to a successor from the same zone', () => {
    const share = { group: 3, weight: 2, zone: 'c' }
    const voters = [voter('up', { group: 1 }), voter('up', { group: 2 }), voter('gone', share)]
    const { step } = decide(situationOf(5, [...voters, ...inZones(standby, 'ac')]))
    expect(step?.change.join).to.deep.equal([{ id: 5, address: 'memory://5', role: 'participant', ...share }])
  })

  it('clears dead standbys away', () => {
    expect(says(3, ...up(3), standby('gone'), standby('lagging'), standby('down'))).to.match(/^removes member 4:/)
  })

  it('waits while the voters change', () => {
    const situation = situationOf(3, [...up(2), leaver])
    const list = { ...situation.list, former: situation.list.members }
    expect(decide({ ...situation, list }).waiting).to.deep.equal(['a change of the voters is in progress'])
  })
})
