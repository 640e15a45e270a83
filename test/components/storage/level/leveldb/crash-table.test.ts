/** Tests each row of the table in level-components.ts with two databases that a crash or a lost write could leave. */
import { cp, rm } from 'node:fs/promises'
import { expect } from 'chai'
import type { Storage } from '../../../../../lib/index.ts'
import { encodeZnode } from '../../../../../lib/model/codec/tree-codec.ts'
import { ZERO, zxid } from '../../../../../lib/model/zxid.ts'
import type { Recovered } from '../../../../../lib/storage/index.ts'
import { journalKey, nodeKey } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { encodeTreeEntry } from '../../../../../lib/storage/level/tree/tree-entry.ts'
import {
  changes,
  codeOf,
  history,
  proposals,
  sessionRecord,
  znode,
} from '../../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, damagingReads, flipped, watchingWrites } from '../../../../support/peers/data-dir.ts'

const COUNT = 2600

describe('crash table', () => {
  const dirs: DataDir[] = []
  async function make() {
    const data = await DataDir.make()
    dirs.push(data)
    return data
  }
  async function copyOf(data: DataDir) {
    const copy = await data.copy()
    dirs.push(copy)
    return copy
  }
  afterEach(async () => {
    for (const data of dirs.splice(0)) await data.destroy()
  })

  /** Every znode has the version of the checkpoint. A tree with two versions is therefore torn. */
  const allNodes = (version: number, count = COUNT, bytes = 100) =>
    changes(
      zxid(1, version),
      Array.from({ length: count }, (_, n) => [`/n${n}`, { ...znode(n, bytes), version }] as const),
      [[sessionRecord(version).session, sessionRecord(version)]],
    )
  const versionsOf = ({ image }: Recovered) => [...new Set([...image.nodes].map(([, node]) => node.version))]

  async function withCheckpoint(data: DataDir, bytes?: number) {
    await data.with(async storage => {
      await storage.append(proposals(ZERO, 1, 5))
      await storage.checkpoint(allNodes(3, COUNT, bytes))
    })
  }

  /** Copies the directory before each write that `work` makes to a database. A killed process would leave the same. */
  async function killedBeforeEachWrite(data: DataDir, work: (storage: Storage) => Promise<unknown>) {
    const copies: DataDir[] = []
    const before = async () => copies.push(await copyOf(data))
    await data.with(storage => watchingWrites({ before }, () => work(storage)))
    return copies
  }

  it('Z27, D6: a checkpoint is atomic, wherever it is killed', async () => {
    const data = await make()
    await withCheckpoint(data)
    const copies = await killedBeforeEachWrite(data, storage => storage.checkpoint(allNodes(5)))
    expect(copies.length).to.be.at.least(12)
    const seen: number[] = []
    for (const copy of copies) {
      const found = await copy.recovered()
      const [version, ...others] = versionsOf(found)
      expect(others).to.deep.equal([])
      expect(found.image.zxid).to.deep.equal(zxid(1, version!))
      expect([...found.image.nodes]).to.have.length(COUNT)
      expect(found.image.sessions).to.have.length(version === 3 ? 1 : 2)
      expect(found.suffix).to.have.length(5 - version!)
      seen.push(version!)
      // The store continues to work from this state.
      await copy.with(storage => storage.checkpoint(changes(zxid(1, 5), [['/n0', undefined]])))
      expect([...(await copy.recovered()).image.nodes]).to.have.length(COUNT - 1)
    }
    expect(seen).to.deep.equal([...seen].sort())
    expect(new Set(seen).size).to.equal(2)
  })

  it('Z27, D6: the switch to a snapshot is atomic, wherever it is killed; the old log never returns', async () => {
    const source = await make()
    // More than one batch of a received snapshot holds.
    await withCheckpoint(source, 500)
    const chunks: Uint8Array[] = []
    const header = await source.with(async storage => {
      const snapshot = await storage.readSnapshot()
      for await (const chunk of snapshot.chunks) chunks.push(chunk)
      await snapshot.close()
      return { zxid: snapshot.zxid, time: snapshot.time, digest: snapshot.digest }
    })
    const data = await make()
    await data.with(async storage => {
      // Entries 4 and 5 of this log would fit after the snapshot at 3.
      await storage.append(proposals(ZERO, 1, 5))
      await storage.checkpoint({ ...allNodes(2, 40), nodes: new Map([['/own', { ...znode(1), version: 2 }]]) })
    })
    const copies = await killedBeforeEachWrite(data, async storage => {
      const installer = await storage.installSnapshot(header)
      for (const chunk of chunks) await installer.write(chunk)
      await installer.finish()
    })
    // The writes: two of packs, the switch, the base of the log, and maybe the removal of stale entries.
    expect(copies.length).to.be.at.least(4)
    const seen: number[] = []
    for (const copy of copies) {
      const found = await copy.recovered()
      const [version, ...others] = versionsOf(found)
      expect(others).to.deep.equal([])
      expect([...found.image.nodes]).to.have.length(version === 2 ? 1 : COUNT)
      expect(found.suffix).to.have.length(version === 2 ? 3 : 0)
      expect(found.history.base).to.deep.equal(version === 2 ? ZERO : zxid(1, 3))
      seen.push(version!)
      await copy.with(async storage => {
        const installer = await storage.installSnapshot(header)
        for (const chunk of chunks) await installer.write(chunk)
        expect([...(await installer.finish()).nodes]).to.have.length(COUNT)
      })
    }
    expect(seen).to.deep.equal([...seen].sort())
    expect(new Set(seen)).to.deep.equal(new Set([2, 3]))
    const after = await data.recovered()
    expect(after.suffix).to.deep.equal([])
  })

  it('a log that ends before the checkpoint is damage', async () => {
    const data = await make()
    await data.with(storage => storage.append(proposals(ZERO, 1, 2)))
    const early = await copyOf(data)
    await data.with(async storage => {
      await storage.append(proposals(zxid(1, 2), 1, 3))
      await storage.checkpoint(allNodes(4, 1))
    })
    await rm(data.file('log'), { recursive: true })
    await cp(early.file('log'), data.file('log'), { recursive: true })
    await cp(early.file('mark'), data.file('mark'))
    expect((await data.failure()).message).to.match(/after 0x100000002, at least up to 0x100000004, were acknowledged/)
  })

  it('a tree older than the base of the purged log is damage', async () => {
    const data = await make()
    await data.recovered()
    const early = await copyOf(data)
    const storage = data.store({ logBytesKept: 0 })
    await storage.open()
    for (let at = 0; at < 40; at++) await storage.append(proposals(at === 0 ? ZERO : zxid(1, at), 1, 1, 60_000))
    const { base } = await storage.checkpoint(allNodes(40, 1))
    expect(base.counter).to.be.greaterThan(0)
    await storage.close()
    await rm(data.file('tree'), { recursive: true })
    await cp(early.file('tree'), data.file('tree'), { recursive: true })
    expect((await data.failure()).message).to.match(/a checkpoint is lost: the tree is at 0x0/)
  })

  it('a tree from before an installed snapshot is damage', async () => {
    const data = await make()
    await withCheckpoint(data)
    const early = await copyOf(data)
    await data.with(async storage => {
      const installer = await storage.installSnapshot({ zxid: zxid(1, 5), time: 1, digest: { high: 0, low: 0 } })
      await installer.finish()
    })
    await rm(data.file('tree'), { recursive: true })
    await cp(early.file('tree'), data.file('tree'), { recursive: true })
    expect((await data.failure()).message).to.match(/an installed snapshot is lost/)
  })

  it('a watermark from before an installed snapshot is ignored', async () => {
    const data = await make()
    await withCheckpoint(data)
    const early = await copyOf(data)
    await data.with(async storage => {
      const installer = await storage.installSnapshot({ zxid: zxid(1, 3), time: 1, digest: { high: 0, low: 0 } })
      await installer.finish()
    })
    await cp(early.file('mark'), data.file('mark'))
    expect((await data.recovered()).history).to.deep.equal({ base: zxid(1, 3), ranges: [] })
  })

  it('a purge that was killed before its deletions still takes effect', async () => {
    const data = await make()
    const storage = data.store({ logBytesKept: 0 })
    await storage.open()
    for (let at = 0; at < 40; at++) await storage.append(proposals(at === 0 ? ZERO : zxid(1, at), 1, 1, 60_000))
    await storage.close()
    const writes: DataDir[] = []
    const again = data.store({ logBytesKept: 0 })
    await again.open()
    await watchingWrites({ before: async () => writes.push(await copyOf(data)) }, async () => {
      await again.checkpoint(allNodes(40, 1))
      await again.close()
    })
    expect(writes.length).to.be.at.least(2)
    for (const copy of writes) {
      await copy.with(async (opened, found) => {
        expect(found.suffix.length + found.image.zxid.counter).to.equal(40)
        expect(await history(opened, found.history.base)).to.have.length(40 - found.history.base.counter)
      })
    }
  })

  describe('D9: in the tree', () => {
    it('a flipped bit in any byte of an entry is found, in its value and in its key', async () => {
      const data = await make()
      await withCheckpoint(data)
      const key = nodeKey(1, '/n7')
      const entry = encodeTreeEntry('node', '/n7', encodeZnode(znode(7)))
      for (let at = 0; at < entry.length; at += 3) {
        await data.raw('tree', tree => tree.put(key, flipped(entry, at, 1 << (at % 8))))
        const { code, message } = await data.failure()
        expect(code, `byte ${at}`).to.equal('DATA_CORRUPT')
        expect(message).to.match(/tree is damaged/)
      }
      await data.raw('tree', tree => tree.put(key, entry))
      expect((await data.failure()).code).to.equal('resolved')
    })

    it('a chunk of a checkpoint that is missing is found', async () => {
      const data = await make()
      await withCheckpoint(data)
      const copies = await killedBeforeEachWrite(data, storage => storage.checkpoint(allNodes(5)))
      // This copy was made just before the last write, when the record names a journal.
      const killed = copies.at(-1)!
      await killed.raw('tree', tree => tree.del(journalKey(2, 1)))
      expect((await killed.failure()).message).to.match(/chunk 1 of checkpoint 2 is missing/)
    })

    it('a damaged entry stops a snapshot that is being read', async () => {
      const data = await make()
      await withCheckpoint(data)
      await data.with(async storage => {
        async function read() {
          for await (const _ of (await storage.readSnapshot()).chunks);
        }
        expect(await codeOf(damagingReads(value => flipped(value, value.length - 9), read))).to.equal('DATA_CORRUPT')
      })
    })
  })
})
