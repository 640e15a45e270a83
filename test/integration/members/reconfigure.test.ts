/** `reconfigure` of peers and their clients, on virtual time: three voters and three observers. */
import { expect } from 'chai'
import { type AuditEvent, type MemberList, Peer, type ReconfigureOptions } from '../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'

describe('reconfigure', function () {
  this.timeout(60_000)
  let ensemble: Ensemble
  let first: MemberList
  let audited: AuditEvent[]
  const peer = (id: number) => ensemble.peers.get(id)!
  const voters = (...ids: number[]) => Object.fromEntries(ids.map(id => [id, first.members[id]!.address]))

  beforeEach(async () => {
    audited = []
    const options = { reconfigEnabled: true, auditWrites: true, audit: (event: AuditEvent) => audited.push(event) }
    ensemble = await openEnsemble(3, { observers: 3, diskMs: 20, peer: options })
    await ensemble.until(() => [...ensemble.peers.values()].every(({ memberList }) => memberList.version > 0n))
    first = peer(1).memberList
  })
  afterEach(() => ensemble.close())

  for (const caller of [1, 3, 4])
    it(`C25: resolves when all former members can be switched off, at peer ${caller}`, async () => {
      await (await ensemble.client(1)).create('/before')
      const list = await peer(caller).reconfigure({ members: voters(4, 5, 6), version: first.version })
      expect(peer(caller).status).to.deep.include({ memberList: list, reconfiguring: false })
      for (const id of [1, 2, 3]) ensemble.kill(id)
      expect(list.members).to.have.keys('4', '5', '6')
      await (await ensemble.client(5)).create('/before/after')
      expect(peer(5).health()).to.deep.include({ ok: true, reasons: [], causes: [] })
    })

  it('shows each list once, at peers and clients, and leaves no session', async () => {
    const zk = await ensemble.client(2)
    const [atPeer, atClient, sizes]: [MemberList[], MemberList[], number[]] = [[], [], []]
    peer(2).memberList$.subscribe(list => atPeer.push(list))
    peer(2).members$.subscribe(({ length }) => sizes.push(length))
    zk.memberList$().subscribe(list => atClient.push(list))
    const entry = { ...first.members[4]!, role: 'participant', zone: 'b', clientAddress: 'four:2181' } as const
    const second = await peer(1).reconfigure({ join: { 4: entry } })
    const third = await zk.reconfigure({ leave: [6, 99], version: second.version })
    await ensemble.advance(1000)
    expect(third.members[4]).to.deep.equal(entry)
    for (const seen of [atPeer, atClient]) expect(seen).to.deep.equal([first, second, third])
    expect(sizes.at(-1)).to.equal(5)
    expect(peer(6).health().reasons).to.include('this peer is not a member: it follows without a vote')
    const results = (name: string) => audited.filter(({ operation }) => operation === name).map(({ result }) => result)
    expect([results('reconfig'), results('closeSession')]).to.deep.equal([['OK', 'OK'], ['OK']])
  })

  it('says why it refuses, and changes nothing', async () => {
    for (const id of [5, 6]) ensemble.kill(id)
    await ensemble.advance(20_000)
    const { address } = first.members[4]!
    for (const [change, message, code = 'BAD_ARGUMENTS'] of [
      [undefined, 'takes an object'],
      [{ add: {} }, 'add is not an option'],
      [{ join: new Map([[7, address]]) }, 'join must be an object by id'],
      [{ join: { 255: address } }, 'join.255: the id'],
      [{ join: { 4: { address, zone: 'a\nb' } } }, 'zone must be'],
      [{ join: { 4: { address, clientAddress: 'a;b:1' } } }, 'clientAddress must be'],
      [{ join: { 4: { address, incarnation: 'x' } } }, 'incarnation is not an option'],
      [{ leave: ['1'] }, 'array of ids'],
      [{ leave: [1], members: {} }, 'excludes'],
      [{ version: 1 }, 'a bigint'],
      [{ join: { 7: 'other://7' } }, 'other://7 is no address of this transport'],
      [{ join: { 7: address } }, 'is an address of member 4'],
      [{ join: { 4: { address, group: 1 } } }, '1, 2, 3 have no group'],
      [{ leave: [1, 2, 3] }, 'no participant that votes'],
      [{ version: 1n }, `0x${first.version.toString(16)}`, 'BAD_VERSION'],
      [{ members: voters(4, 5, 6) }, '4, 5, 6 would vote', 'NEW_CONFIG_NO_QUORUM'],
      [{ signal: AbortSignal.abort() }, 'aborted', 'ABORTED'],
    ] as const) {
      const error = await refused(peer(1).reconfigure(change as ReconfigureOptions), code)
      expect(error.message).to.include(message)
      expect(error.outcome).to.equal('not-applied')
    }
    const unprivileged = await ensemble.client(1, { identities: [] })
    await refused(unprivileged.reconfigure({ join: { 7: 'other://7' } }), 'BAD_ARGUMENTS')
    await refused(unprivileged.reconfigure({ leave: [6] }), 'NO_AUTH')
    expect(audited.at(-1)).to.include({ operation: 'reconfig', result: 'NO_AUTH' })
    expect(await unprivileged.memberList({ fresh: true })).to.deep.equal(first)
  })

  it('takes one change at a time', async () => {
    const zk = await ensemble.client(1)
    await Promise.all([zk.reconfigure({ leave: [2] }), refused(zk.reconfigure({ leave: [1] }), 'RECONFIG_IN_PROGRESS')])
  })

  it('does not report a committed change as not applied', async () => {
    const abort = new AbortController()
    peer(1).memberList$.subscribe(({ members }) => 2 in members || ensemble.clock.schedule(0.01, () => abort.abort()))
    const error = await refused(peer(1).reconfigure({ leave: [2], signal: abort.signal }), 'ABORTED')
    expect(error.outcome).to.equal('unknown')
    expect(error.message).to.include('keep the former members running')
  })

  it('ends at its timeout without a quorum, and with its peer', async () => {
    for (const id of [2, 3]) ensemble.kill(id)
    const [alone, began] = [peer(1), ensemble.clock.now()]
    await refused(alone.reconfigure({ leave: [2, 3], timeout: 500 }), 'CONNECTION_LOSS')
    expect(ensemble.clock.now() - began).to.be.closeTo(500, 1)
    await Promise.all([refused(alone.reconfigure({}), 'CLOSED'), alone.close()])
  })

  it('is refused by a standalone peer, which logs no list', async () => {
    await using alone = await Peer.open({ id: 1, dataDir: ':memory:', reconfigEnabled: true })
    await refused(alone.reconfigure({}), 'UNIMPLEMENTED')
    expect(alone.memberList.version).to.equal(0n)
  })
})
