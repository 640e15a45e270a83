import { expect } from 'chai'
import type { PeerId } from '../../../lib/model/ids.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { MEMBERS_PATH } from '../../../lib/model/members/member-list.ts'
import type { Request } from '../../../lib/model/messages/request.ts'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import { createModeFromFlag } from '../../../lib/model/tree/create-mode.ts'
import { Bench } from './core-bench.ts'

/** The voter with the largest id leads. Every peer has client 1. */
function started(voters: number, observers = 0): Bench {
  const bench = new Bench(voters, observers)
  bench.options.reconfigEnabled = true
  bench.startAll()
  bench.pass(1000)
  for (const peer of bench.peers.values()) peer.attach(1)
  bench.settle()
  return bench
}

function to(...voters: number[]): Request {
  const members = voters.map(id => ({ id: id as PeerId, address: `memory://${id}`, role: 'participant' as const }))
  return { kind: 'reconfig', change: { members } }
}

function create(path: string): Request {
  return { kind: 'create', path, data: null, acl: OPEN_ACL_UNSAFE, mode: createModeFromFlag(0) }
}

/** The kind of each answer at a peer, or its code. */
function answers(bench: Bench, id: number): string[] {
  bench.settle()
  const responses = bench.peer(id).said.flatMap(each => (each.kind === 'reply' ? each.response : []))
  return responses.map(each => (each.kind === 'error' ? each.code : each.kind))
}

function votersAt(bench: Bench, id: number): string {
  const { members, former } = bench.peer(id).core.status.list
  return (former ? [former, members] : [members]).map(each => [...votersOf({ members: each })].join('')).join(' and ')
}

function cutOff(bench: Bench, ...ids: number[]): void {
  for (const id of ids) for (const other of bench.peers.keys()) bench.unlink(id, other)
}

/** Links these peers to each other until they serve. */
function among(bench: Bench, ...ids: number[]): boolean {
  for (let round = 0; round < 20; round++) {
    for (const a of ids) for (const b of ids) if (a < b && !bench.peer(a).links.has(b)) bench.link(a, b)
    bench.pass(1000)
  }
  return bench.serving(...ids)
}

describe('Z28: a change of voters', () => {
  it('needs no election and closes no link', () => {
    const bench = started(3, 2)
    expect(bench.peer(5).core.status.role).to.equal('observing')
    bench.peer(1).ask(1, 1, to(1, 2, 3, 4, 5))
    expect(answers(bench, 1)).to.deep.equal(['data'])
    expect(bench.peer(5).core.status).to.include({ role: 'following', leader: 3, epoch: 1 })
    for (const { id, links } of bench.peers.values()) expect([votersAt(bench, id), links.size]).to.eql(['12345', 4])
  })

  for (const [which, slow] of [
    ['old', [1, 2]],
    ['new', [4, 5]],
  ] as const)
    it(`waits for a quorum of the ${which} voters, and refuses a second change meanwhile`, () => {
      const bench = started(3, 2)
      for (const id of slow) bench.peer(id).diskHeld = true
      bench.peer(3).ask(1, 1, to(3, 4, 5))
      bench.peer(3).ask(1, 2, to(3))
      expect(answers(bench, 3)).to.deep.equal([])
      expect(votersAt(bench, 3)).to.equal('123 and 345')
      bench.peer(slow[0]).diskHeld = false
      expect(answers(bench, 3)).to.deep.equal(['data', 'RECONFIG_IN_PROGRESS'])
      expect(votersAt(bench, 3)).to.equal('345')
    })

  it('is refused if no quorum of the new voters is there', () => {
    const bench = started(3)
    bench.peer(3).ask(1, 1, to(3, 4, 5))
    expect(answers(bench, 3)).to.deep.equal(['NEW_CONFIG_NO_QUORUM'])
    expect(votersAt(bench, 3)).to.equal('123')
  })

  it('is refused if the new voters are linked but silent', () => {
    const bench = started(3, 1)
    bench.held.add('4 3')
    bench.pass(2 * bench.options.tickMs)
    bench.peer(3).ask(1, 1, to(3, 4))
    expect(answers(bench, 3)).to.deep.equal(['NEW_CONFIG_NO_QUORUM'])
  })

  it('makes a removed leader hand over, and leaves it observing', () => {
    const bench = started(3)
    bench.peer(3).ask(1, 1, to(1, 2))
    expect(answers(bench, 3)).to.deep.equal(['data'])
    expect(bench.serving(1, 2)).to.equal(true)
    expect(among(bench, 1, 2, 3)).to.equal(true)
    expect(bench.peer(3).core.status).to.include({ role: 'observing', leader: 2, epoch: 2 })
  })

  it('leaves the removed voters without a quorum, also those that missed it', () => {
    const bench = started(3, 2)
    cutOff(bench, 1)
    bench.peer(3).ask(1, 1, to(3, 4, 5))
    bench.settle()
    cutOff(bench, 2)
    among(bench, 1, 2)
    expect([1, 2].map(id => bench.peer(id).core.status.role)).to.deep.equal(['looking', 'looking'])
    expect(bench.peer(1).epochs.accepted).to.equal(1)
  })

  it('promotes a peer that was down and does not know of it', () => {
    const bench = started(3, 1)
    cutOff(bench, 4)
    bench.peer(3).ask(1, 1, to(2, 3, 4))
    bench.settle()
    cutOff(bench, 1, 3)
    expect(votersAt(bench, 4)).to.equal('123')
    expect(among(bench, 2, 4)).to.equal(true)
    expect(votersAt(bench, 4)).to.equal('234')
  })

  it('is finished by a removed leader that alone has the final configuration', () => {
    const bench = started(2)
    bench.peer(2).ask(1, 1, to(1))
    while (votersAt(bench, 2) !== '1') bench.moveOnce()
    bench.start(2, bench.peer(2).epochs, bench.peer(2).log)
    expect(votersAt(bench, 1)).to.equal('12 and 1')
    expect(among(bench, 1, 2)).to.equal(true)
    expect([bench.peer(2).core.status.leader, votersAt(bench, 1)]).to.deep.equal([1, '1'])
  })

  it('is forgotten if the next leader does not have it', () => {
    const bench = started(3)
    bench.peer(3).ask(1, 1, to(3))
    bench.start(3, bench.peer(3).epochs, bench.peer(3).log)
    expect(among(bench, 1, 2)).to.equal(true)
    expect([votersAt(bench, 3), bench.serving(3)]).to.deep.equal(['123 and 3', false])
    expect(among(bench, 1, 2, 3)).to.equal(true)
    expect(votersAt(bench, 3)).to.equal('123')
  })
})

describe('a member list in the log', () => {
  it('keeps empty peers that have heard of it from bootstrapping an ensemble', () => {
    const bench = new Bench(3)
    for (const id of [1, 2, 3]) bench.start(id).step({ kind: 'listCommitted' })
    among(bench, 1, 2, 3)
    for (const { epochs } of bench.peers.values()) expect(epochs).to.deep.equal({ accepted: 0, current: 0 })
  })

  it('is in a znode that no client can change, not even with all rights', () => {
    const bench = started(1)
    const at = { path: MEMBERS_PATH, version: -1 }
    const writes: Request[] = [
      { kind: 'setData', ...at, data: null },
      { kind: 'setAcl', ...at, acl: OPEN_ACL_UNSAFE },
      { kind: 'delete', ...at },
      create(MEMBERS_PATH),
      create(`${MEMBERS_PATH}/child`),
    ]
    for (const [index, request] of writes.entries()) bench.peer(1).ask(1, index + 1, request)
    expect(answers(bench, 1)).to.deep.equal(writes.map(() => 'BAD_ARGUMENTS'))
  })
})
