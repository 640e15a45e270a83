import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { Replica } from '../../../lib/core/replica.ts'
import { DataTree } from '../../../lib/core/tree/data-tree.ts'
import { prepareTree, RestoredZnodes, withoutEphemerals } from '../../../lib/host/backup/restored-tree.ts'
import type { PeerId, SessionId } from '../../../lib/model/ids.ts'
import { MEMBERS_PATH } from '../../../lib/model/members/member-list.ts'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import type { Znode } from '../../../lib/model/tree/znode.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { chunksOf } from '../../../lib/storage/snapshot-chunks.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'

const made = (data: Uint8Array | null, owner?: SessionId) => ({ data, acl: OPEN_ACL_UNSAFE, owner })

describe('the znodes of a peer in memory', () => {
  it('Z27: stay as at their checkpoint while the shared table changes, and equal the sum of all changes', async () => {
    const storage = new MemoryStorage({ ensemble: 'test', peer: 1 as PeerId })
    const random = new SeededRandom(1, 'writes')
    const sum = new Map<string, Znode>()
    const snapshots: [AsyncIterable<Uint8Array>, Buffer][] = []
    // It shares no table, so it reports every change.
    const unshared = new DataTree()
    let replica = Replica.from((await storage.open()).image)
    for (let round = 0; round < 6; round++) {
      const { tree } = replica
      tree.showConfig('only this peer has this text', ZERO)
      for (let count = 0; count < 2000; count++) {
        const path = `/${random.pick(['a', 'a-', 'é', '中'])}${random.below(1000)}`
        const data = random.pick([null, Buffer.alloc(20, count), Buffer.alloc(600, count)])
        const deletes = random.withProbability(0.3)
        for (const each of [tree, unshared]) {
          if (!each.has(path)) each.create(path, made(data), count, ZERO, 0)
          else if (deletes) each.delete(path, ZERO)
          else each.setData(path, data, count, ZERO, 0)
        }
      }
      const changes = replica.captureChanges()
      expect(changes.frozen, 'one tree').not.to.equal(undefined)
      expect([...changes.nodes.keys()], 'no second list of the changes').to.deep.equal(['/'])
      await storage.checkpoint(changes)
      for (const [path, znode] of unshared.captureDirty()) znode === undefined ? sum.delete(path) : sum.set(path, znode)
      snapshots.push([(await storage.readSnapshot()).chunks, await buffer(chunksOf([...sum], []))])
      if (round !== 3) continue
      await storage.close()
      replica = Replica.from((await storage.open()).image)
    }
    for (const [chunks, expected] of snapshots) expect((await buffer(chunks)).equals(expected)).to.equal(true)
  })

  it('are restored as the command restores them: without ephemerals and members, and with quotas recounted', async () => {
    const { tree } = Replica.empty()
    const quota = ['', '/zookeeper_limits', '/zookeeper_stats'].map(name => `/zookeeper/quota/a${name}`)
    for (const path of ['/a', '/a/b', MEMBERS_PATH, ...quota]) tree.create(path, made(Buffer.of(1)), 1, zxid(1, 1), 0)
    tree.create('/a/lock', made(null, '0100000000000001' as SessionId), 2, zxid(1, 2), 0)
    tree.replaceInPlace(quota[2]!, 'count=77,bytes=77')
    tree.showConfig('former members', ZERO)
    const restored = new RestoredZnodes()
    for (const [path, znode] of tree.freeze()) restored.set(path, znode)
    const { header, chunks } = restored.snapshotAt(zxid(2, 1))
    const expected = withoutEphemerals(new Map(tree.entries()), zxid(2, 1))
    expect(header).to.eql(prepareTree(expected, zxid(2, 1)))
    expect(await buffer(chunks)).to.eql(await buffer(chunksOf([...expected], [])))
  })
})
