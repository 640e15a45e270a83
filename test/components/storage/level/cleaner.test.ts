import { createHash, randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { expect } from 'chai'
import { op, Peer } from '../../../../lib/index.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import type { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { Database } from '../../../../lib/storage/level/leveldb/database.ts'
import type { SnapshotReader } from '../../../../lib/storage/storage.ts'
import { changes, proposals, znode } from '../../../../lib/testing/compliance/storage-values.ts'
import { watchCleaning } from '../../../support/peers/cleaning.ts'
import { DataDir, watchingWrites } from '../../../support/peers/data-dir.ts'
import { folderBytes } from '../../../support/peers/folder-bytes.ts'
import { until } from '../../../support/until.ts'

const KIB = 1024
const SMALL = { compactBytes: 256 * KIB, packBytes: 64 * KIB, writeBufferBytes: 64 * KIB }

async function hashOf({ chunks }: SnapshotReader): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of chunks) hash.update(chunk)
  return hash.digest('hex')
}

describe('the size of tree/', function () {
  this.timeout(60_000)
  let data: DataDir
  let store: LevelStorage
  let watch: ReturnType<typeof watchCleaning>
  let last = ZERO
  const live = new Map<string, number>()
  const treeKib = () => folderBytes(data.file('tree')) / KIB
  /** Each large znode has nine small neighbours, so that deleting it changes few entries of its pack. */
  const tree = Array.from({ length: 1000 }, (_, n) => [`/n${1000 + n}`, n % 10 === 0 ? 20 * KIB : 10] as const)
  const deletions = tree.filter(([, bytes]) => bytes > KIB).map(([path]) => [path, 0] as const)

  /** A size of 0 deletes the znode. */
  async function checkpoint(sizes: readonly (readonly [string, number])[]): Promise<void> {
    const group = proposals(last, 1, 1)
    last = group[0]!.zxid
    await store.append(group)
    for (const [path, bytes] of sizes) live.set(path, bytes && bytes + 110)
    const nodeOf = (bytes: number) => (bytes === 0 ? undefined : { ...znode(1), data: randomBytes(bytes) })
    const nodes = sizes.map(([path, bytes]) => [path, nodeOf(bytes)] as const)
    await store.checkpoint({ ...changes(last, nodes), treeBytes: [...live.values()].reduce((a, b) => a + b) })
    await watch.cleaned()
  }
  async function reopen(options = SMALL) {
    await store?.close()
    store = data.store(options)
    const { image } = await store.open()
    await watch.cleaned()
    return [...image.nodes]
  }
  beforeEach(async () => {
    watch = watchCleaning()
    data = await DataDir.make()
    last = ZERO
    live.clear()
  })
  afterEach(async () => {
    watch.restore()
    await data.destroy()
  })

  it('falls after the deletion of packed znodes, once no reader needs them', async () => {
    await reopen()
    await checkpoint(tree)
    const reader = await store.readSnapshot()
    await checkpoint(deletions)
    expect(treeKib()).to.be.above(2000)
    await reader.close()
    await watch.cleaned()
    expect(treeKib()).to.be.below(400)
    expect(await reopen()).to.have.length(900)
  })

  it('levels off beside a stalled reader, which still gets its own tree', async () => {
    await reopen()
    await checkpoint(tree)
    const reader = await store.readSnapshot()
    const before = await hashOf(reader)
    for (let round = 0; round < 6; round++) {
      await checkpoint([...live.keys()].map(path => [path, 0] as const))
      await checkpoint(tree.map(([path, bytes]) => [`${path}-${round}`, bytes] as const))
    }
    expect(treeKib()).to.be.below(3 * 2200)
    expect(await Promise.all([hashOf(reader), hashOf(reader)])).to.deep.equal([before, before])
    await reader.close()
  })

  it('does not grow by cleaning beside a reader while the disk is low', async () => {
    await reopen({ ...SMALL, packBytes: 4096 * KIB, compactBytes: 8192 * KIB })
    await checkpoint(tree)
    await checkpoint(deletions)
    const reader = await store.readSnapshot()
    const compactions = async () => {
      watch.slices.length = 0
      store.reclaimSpace()
      await watch.cleaned()
      return watch.slices.length
    }
    expect(await compactions()).to.equal(0)
    await reader.close()
    expect(await compactions()).to.be.above(0)
  })

  it('keeps the part of a snapshot that has arrived, when a cleaning is requested', async () => {
    await reopen()
    await checkpoint(tree)
    const reader = await store.readSnapshot()
    const installer = await store.installSnapshot(reader)
    for await (const chunk of reader.chunks) await installer.write(chunk)
    await reader.close()
    await watch.cleaned()
    expect([...(await installer.finish()).nodes]).to.have.length(1000)
  })

  it('D2: stops the storage when a cleaning meets a disk error', async () => {
    await reopen()
    const { trimDiagnostics } = Database.prototype
    Database.prototype.trimDiagnostics = () => Promise.reject(new Error('input/output error'))
    try {
      await checkpoint([['/a', 1]])
    } finally {
      Database.prototype.trimDiagnostics = trimDiagnostics
    }
    const error = await store.append(proposals(last, 1, 1)).catch(error => error)
    expect(error?.message).to.include('clearing stale data: input/output error')
  })

  it('falls at a start, if an earlier run has left deleted znodes', async () => {
    await reopen()
    await checkpoint(tree)
    await reopen({ ...SMALL, packBytes: 2 ** 30 })
    await checkpoint(deletions)
    expect(treeKib()).to.be.above(2000)
    expect(await reopen()).to.have.length(900)
    expect(treeKib()).to.be.below(400)
  })

  it('stays near two trees while snapshots follow one another', async () => {
    await reopen()
    await checkpoint(tree)
    const reader = await store.readSnapshot()
    const chunks: Uint8Array[] = []
    for await (const chunk of reader.chunks) chunks.push(chunk)
    await reader.close()
    for (let n = 0; n < 4; n++) {
      const installer = await store.installSnapshot(reader)
      expect(treeKib()).to.be.below(2600)
      for (const chunk of chunks) await installer.write(chunk)
      await (n === 1 ? installer.abort() : installer.finish())
    }
    expect(await reopen()).to.have.length(1000)
  })

  it('needs no packing and no compaction for the items of a queue', async () => {
    await reopen()
    await checkpoint(tree)
    watch.slices.length = 0
    let writes = 0
    await watchingWrites({ before: () => void writes++ }, async () => {
      for (let n = 0; n < 20; n++)
        await checkpoint([
          [`/q${n}`, 0],
          [`/q${n + 1}`, KIB],
        ])
    })
    expect([writes, watch.slices]).to.deep.equal([2 * 20, []])
  })

  it('falls when a peer deletes a large tree, and then writes nothing more', async () => {
    const paths = Array.from({ length: 48 }, (_, n) => `/n${n}`)
    const peer = await Peer.open({ id: 1, dataDir: data.location })
    try {
      const zk = await peer.client({ sessionTimeoutMs: 40_000 })
      for (const path of paths) await zk.create(path, randomBytes(512 * KIB))
      // A backup takes a checkpoint, so the deletions are all the log that follows.
      await peer.backup(createWriteStream(data.file('..', 'backup')))
      expect(treeKib()).to.be.above(24 * KIB)
      await zk.multi(paths.map(path => op.delete(path)))
      await until('a small tree/', () => treeKib() < 17 * KIB, 30_000)
    } finally {
      await peer.close()
    }
  })
})
