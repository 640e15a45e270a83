/** D15: a running member finds that its checkpoint does not match its digest. */
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { watchTrees } from '../../support/peers/running-trees.ts'
import { codeOf, contents } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually, until } from '../../support/until.ts'

describe('D15: a damaged checkpoint of a running member', function () {
  this.timeout(60_000)
  let root: string
  let network: ReturnType<typeof memoryNetwork>
  let trees: ReturnType<typeof watchTrees>
  const open: Peer[] = []
  const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
  const place = (id: number) => join(root, String(id))
  const backup = (peer: Peer) => peer.backup(new Writable({ write: (_, __, done) => done() }))
  const reported = (peer: Peer, code = 'disk-damaged') => peer.health().causes.find(each => each.code === code)?.message
  const repaired = (peer: Peer) =>
    until('a repair', () => peer.status.serving && /checkpoint.*repaired/.test(`${reported(peer)}`), 30_000)

  async function start(id: number, isAlone = false): Promise<Peer> {
    const links = isAlone ? {} : { members, transport: memory({ network, name: String(id) }) }
    const peer = await Peer.open({ id, ...links, dataDir: place(id), clock: steadyClock, logBytesKept: 0 })
    open.push(peer)
    return peer
  }
  /** The leader comes first. */
  async function ensemble(): Promise<[Peer, Peer, Peer]> {
    const peers = await Promise.all([1, 2, 3].map(id => start(id)))
    await Promise.all(peers.map(peer => peer.serving()))
    await fill(peers[0]!)
    return peers.sort((a, b) => +(b.status.role === 'leading') - +(a.status.role === 'leading')) as never
  }
  /** Writes more than one piece of log, so that a checkpoint purges some. */
  async function fill(peer: Peer): Promise<void> {
    await using zk = await peer.client()
    for (let n = 0; n < 4; n++) await zk.create('/n', Buffer.alloc(700_000), { sequential: true })
  }
  async function expectSoundRestart(peer: Peer): Promise<void> {
    const before = contents(peer)
    await peer.close()
    const again = await start(peer.status.id)
    await again.serving()
    expect(reported(again)).to.equal(undefined)
    expect(contents(again)).to.deep.equal(before)
  }

  beforeEach(() => {
    root = testFolder()
    network = memoryNetwork()
    trees = watchTrees()
  })
  afterEach(async () => {
    trees.restore()
    await Promise.all(open.splice(0).map(peer => peer.close()))
  })

  it('is reported by a lone peer, which keeps serving and whose next backup is whole', async () => {
    const peer = await start(1, true)
    await fill(peer)
    await backup(peer)
    expect(reported(peer)).to.equal(undefined)
    await trees.reviveZnode(place(1))
    expect(await codeOf(backup(peer))).to.equal('BACKUP_DAMAGED')
    expect(reported(peer)).to.include('does not match its digest')
    await fill(peer)
    expect((await backup(peer)).znodes).to.equal(8)
    expect(peer.health().ok).to.equal(true)
  })

  it('stops a peer as damaged, and not as a failed disk, if a backup cannot read an entry', async () => {
    const peer = await start(1, true)
    await trees.garbleZnode(place(1))
    await backup(peer).catch(() => {})
    await until('the failure', () => peer.status.state === 'failed')
    expect(peer.health().causes[0]!.code).to.equal('disk-damaged')
  })

  for (const [at, role] of ['the leader', 'a follower'].entries())
    it(`is repaired without a restart after a backup of ${role}`, async () => {
      const peer = (await ensemble())[at]!
      await trees.reviveZnode(place(peer.status.id))
      expect(await codeOf(backup(peer))).to.equal('BACKUP_DAMAGED')
      await repaired(peer)
      await expectSoundRestart(peer)
    })

  it('is repaired on all members if all have it', async () => {
    const peers = await ensemble()
    for (const id of [1, 2, 3]) await trees.reviveZnode(place(id))
    for (const peer of peers.reverse()) await eventually(() => backup(peer))
    for (const peer of peers) await repaired(peer)
    for (const peer of peers) await expectSoundRestart(peer)
  })

  it('does not stop two members that need each other, and is repaired when the third is back', async () => {
    const [leader, follower, third] = await ensemble()
    await third.close()
    await trees.reviveZnode(place(follower.status.id))
    expect(await codeOf(backup(follower))).to.equal('BACKUP_DAMAGED')
    await fill(follower)
    await fill(leader)
    await start(third.status.id)
    await repaired(follower)
  })

  /** A member returns and needs a snapshot of a damaged leader. */
  async function rejoin(): Promise<[leader: Peer, receiver: Peer]> {
    const [leader, , away] = await ensemble()
    await away.close()
    await fill(leader)
    await backup(leader)
    await trees.reviveZnode(place(leader.status.id))
    return [leader, await start(away.status.id)]
  }

  it('is found by a SNAP, whose receiver then gets the right tree', async () => {
    const [leader, receiver] = await rejoin()
    await repaired(leader)
    await receiver.serving()
    expect(contents(receiver)).to.deep.equal(contents(leader))
    expect([reported(receiver), reported(receiver, 'voter-damaged')]).to.deep.equal([undefined, undefined])
  })

  it('is refused by the receiver if the leader does not check it, as up to release 0.8', async () => {
    trees.skipChecks()
    const [leader, receiver] = await rejoin()
    await until('the refusal', () => reported(receiver, 'voter-damaged') !== undefined, 30_000)
    expect(reported(receiver, 'voter-damaged')).to.include(`peer ${leader.status.id} has sent a damaged snapshot`)
    expect(reported(receiver)).to.equal(undefined)
    await leader.close()
    await receiver.serving()
    await expectSoundRestart(receiver)
  })
})
