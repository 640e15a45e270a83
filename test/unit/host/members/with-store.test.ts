import { expect } from 'chai'
import { decide } from '../../../../lib/host/members/decide.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { type Sketch, situationOf, standby, voter } from './situations.ts'

const works = { canPromote: true, breaksTies: true }
const fails = { store: { canPromote: false, breaksTies: true } }
const leaving = voter('up', { leaving: true })

function decision(members: readonly Sketch[], more: Partial<Situation> = {}, voters: 1 | 3 = 3) {
  return decide({ ...situationOf(voters, members), store: works, ...more })
}

const change = (...given: Parameters<typeof decision>) => decision(...given).step?.reason.split(':')[0]

describe('autopilot, with a store', () => {
  it('gives a second member its vote at once, and a third when it is steady', () => {
    expect(change([voter(), standby('arrived')])).to.equal('promotes member 2')
    expect(change([voter(), standby('arrived'), standby('arrived')])).to.equal('promotes member 2')
    expect(change([voter(), voter(), standby('arrived')])).to.equal(undefined)
    expect(change([voter(), voter(), standby()])).to.equal('promotes member 3')
    expect(change([voter(), standby(), standby()])).to.equal('promotes members 2, 3')
  })

  it('is content with one or two members, and counts on the tie-break', () => {
    expect(decision([voter()])).to.deep.equal({ failuresSurvived: 0, waiting: [] })
    expect(decision([voter(), voter()])).to.deep.equal({ failuresSurvived: 1, waiting: [] })
    expect(decision([voter(), voter()], fails).failuresSurvived).to.equal(0)
  })

  it('keeps one voter of two members with voters: 1, or beside a member without the store', () => {
    expect(change([voter(), standby()], {}, 1)).to.equal(undefined)
    expect(change([voter(), standby()], { store: { ...works, breaksTies: false } })).to.equal(undefined)
  })

  it('keeps two voters of three when one leaves, has ended or is lost', () => {
    const [permanent, temporary] = [voter('up', { stay: 'permanent' }), voter('up', { stay: 'temporary' })]
    expect(change([permanent, temporary, leaving])).to.equal('removes member 3')
    expect(change([voter(), voter(), voter('down')], { ended: new Set([3 as PeerId]) })).to.equal('demotes member 3')
    expect(change([voter(), voter(), voter('gone')])).to.equal('removes member 3')
    expect(change([voter(), voter(), voter('down')])).to.equal(undefined)
  })

  it('removes a member whose end is proven, in one change with its successor', () => {
    const [gone, three] = [new Set([3 as PeerId]), [voter(), voter(), voter('down')]]
    expect(change(three, { gone })).to.equal('removes member 3')
    expect(change([...three, standby()], { gone })).to.equal('promotes member 4 and removes member 3')
    expect(change([...three, voter(), voter()], { gone })).to.equal('removes member 3')
    expect(change([voter(), voter(), standby('down')], { gone })).to.equal('removes member 3')
    expect(change(three, { gone, store: { ...works, breaksTies: false } })).to.equal(undefined)
  })

  it('needs no tie-break when one of two voters stops', () => {
    expect(change([voter(), voter()], { intents: new Map([[2 as PeerId, 'stopping']]) })).to.equal('demotes member 2')
  })

  it('gives no vote while the store fails, and lets a voter leave all the same', () => {
    expect(decision([voter(), standby()], fails).waiting).to.include('no standby can get a vote while the store fails')
    expect(change([voter(), standby()], fails)).to.equal(undefined)
    expect(change([voter(), voter(), leaving, standby()], fails)).to.equal('removes member 3')
  })
})
