import { expect } from 'chai'
import { KnownMembers } from '../../../../lib/host/links/known-members.ts'
import { MembershipViews } from '../../../../lib/host/links/membership-views.ts'
import { correctedEntries } from '../../../../lib/host/members/address-corrections.ts'
import { resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import {
  decodeMembershipView,
  encodeMembershipView,
  type MembershipView,
} from '../../../../lib/platform/transport/membership-view.ts'
import { tcp } from '../../../../transports/tcp/index.ts'

const members = { 1: 'tcp://one.test:1', 2: 'tcp://two.test:1', 3: 'tcp://three.test:1' }
const [TWO, FOUR] = [2, 4] as [PeerId, PeerId]
const optionsOf = (reconfigEnabled: boolean) =>
  resolvePeerOptions({ id: 1, dataDir: ':memory:', members, transport: tcp({ port: 0 }), reconfigEnabled })
const list = { ...optionsOf(true).config, version: zxid(1, 1), founding: 'f' }
const view: MembershipView = {
  incarnation: 'b',
  membersHash: '0',
  list,
  address: 'tcp://new.test:1',
  left: [],
  moved: [],
}

/** Peer 1, which neither listens nor dials. */
function first(reconfigEnabled = true) {
  const reported: string[] = []
  const dependencies = {
    options: optionsOf(reconfigEnabled),
    members: { incarnation: 'a', hasHistory: true },
    storage: {},
    logger: silentLogger,
    listCommitted: () => reported.push('listCommitted'),
  }
  const known = new KnownMembers(dependencies)
  const views = new MembershipViews(dependencies, known, new Map())
  const take = (peer: PeerId, name: string, more: Partial<MembershipView> = {}) =>
    views.take(peer, { ...view, ...more }, { identity: [name] })?.code
  return { known, reported, take }
}

describe('rosters', () => {
  it('E10: report a committed list to the core once, and never go back to an older one', () => {
    const { known, reported, take } = first()
    const later = { ...list, version: zxid(1, 5) }
    const joint = { ...later, former: list.members }
    for (const each of [list, joint, later, joint, list]) take(TWO, 'two.test', { list: each })
    expect(known.committed).to.equal(later)
    expect(reported).to.deep.equal(['listCommitted'])
  })

  it('without reconfigEnabled, take neither a link nor a list from a certificate for an unlisted host', () => {
    const { known, take } = first(false)
    for (const peer of [TWO, FOUR]) expect(take(peer, 'new.test')).to.equal('HANDSHAKE_REFUSED')
    expect(known.committed).to.equal(undefined)
  })

  it('admit a peer that is no member if its certificate names its own host', () => {
    const { take } = first()
    expect(take(FOUR, 'other.test')).to.equal('HANDSHAKE_REFUSED')
    expect(take(FOUR, 'new.test')).to.equal(undefined)
  })

  it("E12: let the certificate of a new host speak for a member only with that member's directory", () => {
    const { known, take } = first()
    expect(take(TWO, 'new.test')).to.equal('HANDSHAKE_REFUSED')
    known.save([{ peer: TWO, incarnation: 'b', address: members[2] }])
    expect(take(TWO, 'new.test', { incarnation: 'c' })).to.equal('HANDSHAKE_REFUSED')
    expect(take(TWO, 'new.test')).to.equal(undefined)
  })

  it("have the receiver's own list if theirs is equal, and otherwise their own", () => {
    const frame = encodeMembershipView({ ...view, list })
    const equal = structuredClone(list)
    expect(decodeMembershipView(frame, equal).list).to.equal(equal)
    expect(decodeMembershipView(frame, equal)).to.deep.equal(decodeMembershipView(frame))
    expect(decodeMembershipView(frame, { ...list, founding: 'another' }).list).to.deep.equal(list)
    expect(decodeMembershipView(encodeMembershipView({ ...view, list: undefined }), list).list).to.equal(undefined)
  })

  it('are read with fields of a later release', () => {
    expect(decodeMembershipView(encodeMembershipView({ ...view, later: 1 } as MembershipView))).to.deep.include(view)
  })

  const withEntry = (more: object) => ({ list: { ...list, members: [{ ...list.members[0], ...more }] } })
  for (const [what, wrong] of Object.entries({
    'a list that is not logged': { list: { ...list, version: ZERO } },
    'a list without a voter': { list: { ...list, members: [] } },
    'an id twice': { list: { ...list, members: [...list.members, ...list.members] } },
    'a list too long to be sent on': { list: { ...list, founding: 'f'.repeat(3 * 1024 * 1024) } },
    'an entry that its escapes make too long': withEntry({ later: '\u0001'.repeat(340) }),
    'an entry with a long field of a later release': withEntry({ later: ['a'.repeat(2048)] }),
    'a line feed in an address': { address: 'tcp://a\n:1' },
    'a long address': { left: ['a'.repeat(513)] },
    'null for a peer': { moved: [null] },
  })) {
    it(`E8: are malformed with ${what}`, () => {
      expect(() => decodeMembershipView(encodeMembershipView({ ...view, ...wrong } as MembershipView))).to.throw(
        /^PROTOCOL_ERROR/,
      )
    })
  }
})

describe('a corrected entry', () => {
  it('keeps its other fields, and moves the client ports that were at the old host', () => {
    const entry = {
      ...list.members[1]!,
      zone: 'a',
      clientAddress: 'two.test:2181',
      secureClientAddress: 'lb.test:2281',
    }
    const moves = new Map([[TWO, { address: 'tcp://[::1]:2', left: [members[2]] }]])
    expect(correctedEntries([list.members[0]!, entry], moves)).to.deep.equal([
      { ...entry, address: 'tcp://[::1]:2', clientAddress: '[::1]:2181' },
    ])
  })
})
