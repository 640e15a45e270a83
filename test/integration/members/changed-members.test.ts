/** The member list changes while the members are stopped. Acknowledged writes are never lost (Z32). */
import { expect } from 'chai'
import type { PeerOptions } from '../../../lib/index.ts'
import { TestEnsemble } from '../../support/test-ensemble.ts'
import { eventually } from '../../support/until.ts'

describe('members that start with another list', function () {
  this.timeout(60_000)
  let ensemble: TestEnsemble

  beforeEach(async () => {
    ensemble = await TestEnsemble.make('tcp and LevelDB', 5)
  })
  afterEach(async () => {
    await ensemble.end()
  })

  const list = (...ids: number[]): Partial<PeerOptions> => ({
    members: Object.fromEntries(ids.map(id => [id, ensemble.members[id]!])),
  })

  async function stopAll(): Promise<void> {
    for (const id of [...ensemble.peers.keys()]) await ensemble.cut(id)
  }

  async function write(id: number, path: string): Promise<void> {
    const zk = await ensemble.client(id)
    await zk.create(path)
    await zk.close()
  }

  async function children(id: number): Promise<string[]> {
    const zk = await ensemble.client(id)
    await zk.sync('/')
    const found = await zk.getChildren('/')
    await zk.close()
    return found.filter(name => name !== 'zookeeper')
  }

  it('Z32: three of five wait for the one that has the last write, and say so', async () => {
    await ensemble.openAll()
    await ensemble.cut(4)
    await ensemble.cut(5)
    await ensemble.serving()
    await write(1, '/last')
    await stopAll()
    const three = list(3, 4, 5)
    await ensemble.open(4, three)
    const peer = await ensemble.open(5, three)
    const served = await peer.serving({ timeout: 1500 }).then(
      () => true,
      () => false,
    )
    expect(served, 'served without the last write').to.equal(false)
    expect(peer.status.listChange).to.deep.equal({ former: [1, 2, 3, 4, 5], missing: [3], possible: true })
    expect(peer.health().reasons[0]).to.match(/^not serving: .* waits for voter 3$/)
    await ensemble.open(3, three)
    await ensemble.serving()
    expect(peer.status.listChange).to.equal(undefined)
    for (const id of [3, 4, 5]) expect(await children(id)).to.deep.equal(['last'])
    // The new list is in effect: two of the three are enough from now on.
    await stopAll()
    await ensemble.open(4, three)
    await ensemble.open(5, three)
    await ensemble.serving()
  })

  it('Z32: one alone does not serve what three have committed, but with the weight of all it may', async () => {
    const three = list(1, 2, 3)
    for (const id of [1, 2, 3]) await ensemble.open(id, three)
    await ensemble.serving()
    await write(1, '/first')
    await stopAll()
    const refusal = await ensemble.open(1, list(1)).then(
      () => undefined,
      error => error,
    )
    expect(refusal).to.have.property('code', 'MEMBERS_MISMATCH')
    expect(refusal.message).to.match(/were 1, 2, 3 and are now 1, which leaves no majority/)
    const heavy = {
      members: { ...three.members, 1: { address: ensemble.members[1]!, weight: 3 } },
    }
    for (const id of [1, 2, 3]) await ensemble.open(id, heavy)
    await ensemble.serving()
    await stopAll()
    await ensemble.open(1, list(1))
    await ensemble.serving()
    expect(await children(1)).to.deep.equal(['first'])
  })

  for (const [former, added] of [
    [
      [1, 2],
      [3, 4],
    ],
    [[1], [2, 3]],
  ] as const)
    it(`names the list if voters ${added} join ${former} at once, and its next step keeps the data`, async () => {
      const all = [...former, ...added]
      const restart = async (ids: readonly number[], options = list(...ids)): Promise<void> => {
        await stopAll()
        for (const id of ids) await ensemble.open(id, options)
      }
      const causesAt = (id: number) => ensemble.peers.get(id)!.health().causes
      await restart(former)
      await write(1, '/kept')
      await restart(all)
      await eventually(() => expect(ensemble.peers.get(1)!.status.listChange?.added !== undefined).to.equal(true))
      expect(causesAt(1)[0]!.message).to.include(`the voters were ${former.join(', ')} and are now ${all.join(', ')}`)
      expect(causesAt(1)[0]!.next).to.include("role: 'observer'")
      expect(JSON.stringify(causesAt(1))).not.to.match(/lost|recover/)
      await eventually(() =>
        expect(causesAt(3).some(({ message }) => message.includes('If they are new in the list'))).to.equal(true),
      )
      const observers = added.map(id => [id, { address: ensemble.members[id]!, role: 'observer' }])
      await restart(all, { members: { ...list(...former).members, ...Object.fromEntries(observers) } })
      await ensemble.serving()
      await restart(all)
      expect(await children(3)).to.deep.equal(['kept'])
    })

  it('Z32: three become five, one after another or both at once', async () => {
    const three = list(1, 2, 3)
    for (const id of [1, 2, 3]) await ensemble.open(id, three)
    await ensemble.serving()
    await write(2, '/kept')
    await stopAll()
    await ensemble.openAll()
    for (const id of [4, 5]) expect(await children(id)).to.deep.equal(['kept'])
  })
})
