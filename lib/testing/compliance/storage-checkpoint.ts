/** Checks that the tree of a storage is that of the last checkpoint. */
import assert from 'node:assert/strict'
import type { SessionId } from '../../model/ids.ts'
import { ZERO, zxid } from '../../model/zxid.ts'
import type { CheckGroup } from './check.ts'
import { refuses, type StorageBench } from './storage-bench.ts'
import { changes, contents, digestOf, history, plain, proposals, sessionRecord, znode } from './storage-values.ts'

export const checkpoint: CheckGroup<StorageBench> = {
  async 'is the tree after reopening, and the log after it is the suffix'(bench) {
    await bench.begin()
    const all = proposals(ZERO, 1, 10)
    await bench.storage.append(all)
    const sessions = [sessionRecord(1), sessionRecord(2)]
    const nodes = Array.from({ length: 6 }, (_, n) => [`/n${n + 1}`, znode(n + 1)] as const)
    const made = changes(
      zxid(1, 6),
      nodes,
      sessions.map(each => [each.session, each] as const),
    )
    assert.deepEqual(await bench.storage.checkpoint(made), { base: ZERO })
    const found = await bench.reopen()
    assert.deepEqual(contents(found.image), contents({ ...made, nodes, sessions }))
    assert.deepEqual(plain(found.suffix), plain(all.slice(6)))
    assert.deepEqual(found.history, { base: ZERO, ranges: [{ epoch: 1, first: 1, last: 10 }] })
  },

  async 'adds, replaces and deletes znodes and sessions'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 10))
    const [one, two, three] = [sessionRecord(1), sessionRecord(2), sessionRecord(3)]
    const before = { '/a': znode(1), '/b': znode(2), '/ü/𝄞': znode(3, 0) }
    const sessionsBefore = [one, two].map(each => [each.session, each] as const)
    await bench.storage.checkpoint(changes(zxid(1, 3), Object.entries(before), sessionsBefore))
    const after = { '/a': undefined, '/b': znode(7), '/never': undefined, '/c': znode(8) }
    const sessionsAfter = [[one.session, undefined] as const, [three.session, three] as const]
    await bench.storage.checkpoint(changes(zxid(1, 9), Object.entries(after), sessionsAfter))
    const image = contents((await bench.reopen()).image)
    assert.deepEqual(image.zxid, zxid(1, 9))
    assert.deepEqual(image.digest, digestOf(9))
    assert.deepEqual(
      image.nodes.map(([path, node]) => [path, node.version]),
      [
        ['/b', 7],
        ['/c', 8],
        ['/ü/𝄞', 3],
      ],
    )
    assert.deepEqual(
      image.sessions.map(each => each[0]),
      [two.session, three.session],
    )
  },

  async 'has thousands of znodes, some of them large'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 2))
    const bytesOf = (n: number) => (n % 1000 === 0 ? 400_000 : 50)
    const nodes = Array.from({ length: 3000 }, (_, n) => [`/big/${n}`, znode(n, bytesOf(n))] as const)
    await bench.storage.checkpoint(changes(zxid(1, 1), nodes))
    await bench.storage.checkpoint(changes(zxid(1, 2), [['/big/7', undefined]]))
    const { nodes: found } = contents((await bench.reopen()).image)
    assert.equal(found.length, 2999)
    assert.equal(found.find(([path]) => path === '/big/2000')?.[1].data?.length, 2 * 400_000)
  },

  async 'can be made while entries are appended and history is read'(bench) {
    await bench.begin()
    let last = ZERO
    const append = async (count: number) => {
      const group = proposals(last, 1, count)
      last = group.at(-1)!.zxid
      await bench.storage.append(group)
    }
    await append(100)
    const nodes = Array.from({ length: 2000 }, (_, n) => [`/n${n}`, znode(n)] as const)
    const made = bench.storage.checkpoint(changes(zxid(1, 100), nodes))
    const reading = history(bench.storage)
    for (let i = 0; i < 20; i++) await append(10)
    await made
    assert.ok((await reading).length >= 100)
    const found = await bench.reopen()
    assert.equal(found.suffix.length, 200)
    assert.equal([...found.image.nodes].length, 2000)
  },

  async 'sets the count of log bytes to zero'(bench) {
    await bench.begin()
    assert.equal(bench.storage.logBytesSinceCheckpoint(), 0)
    await bench.storage.append(proposals(ZERO, 1, 10, 1000))
    const ten = bench.storage.logBytesSinceCheckpoint()
    assert.ok(ten >= 10_000, `ten entries of 1000 bytes count as ${ten}`)
    await bench.storage.checkpoint(changes(zxid(1, 10), []))
    assert.equal(bench.storage.logBytesSinceCheckpoint(), 0)
    await bench.storage.append(proposals(zxid(1, 10), 1, 5, 1000))
    await bench.reopen()
    const five = bench.storage.logBytesSinceCheckpoint()
    assert.ok(five >= 0.4 * ten && five <= 0.6 * ten, `after reopening, five entries count as ${five}, ten as ${ten}`)
  },

  async 'is refused ahead of the log (Z30)'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 3))
    await refuses('a checkpoint at 4 of 3 entries', bench.storage.checkpoint(changes(zxid(1, 4), [])))
  },

  async 'does not mix up sessions and znodes of the same bytes'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 1))
    const session = '2f61000000000000' as SessionId
    const record = { ...sessionRecord(1), session }
    await bench.storage.checkpoint(changes(zxid(1, 1), [['/a', znode(1)]], [[session, record]]))
    const image = contents((await bench.reopen()).image)
    assert.deepEqual(
      [...image.nodes, ...image.sessions].map(each => each[0]),
      ['/a', session],
    )
  },
}
