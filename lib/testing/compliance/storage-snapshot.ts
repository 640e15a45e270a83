/** Checks of snapshots, which transfer the tree of one peer to another, and of `close`. */
import assert from 'node:assert/strict'
import { ZERO, zxid } from '../../model/zxid.ts'
import { chunksOf } from '../../storage/snapshot-chunks.ts'
import type { SnapshotHeader } from '../../storage/storage.ts'
import type { CheckGroup } from './check.ts'
import { refuses, rejects, type StorageBench } from './storage-bench.ts'
import {
  changes,
  codeOf,
  contents,
  digestOf,
  history,
  plain,
  proposals,
  sessionRecord,
  znode,
} from './storage-values.ts'

const CHUNK_BYTES_MAX = 256 * 1024

async function install(bench: StorageBench, header: SnapshotHeader, chunks: readonly Uint8Array[]) {
  const installer = await bench.storage.installSnapshot(header)
  for (const chunk of chunks) await installer.write(chunk)
  return contents(await installer.finish())
}

export const snapshot: CheckGroup<StorageBench> = {
  async 'has zxid ZERO and no chunks when there is no checkpoint'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 2))
    const { header, chunks } = await bench.snapshot()
    assert.deepEqual(header.zxid, ZERO)
    assert.deepEqual(chunks, [])
  },

  async 'has the format that every storage reads'(bench) {
    await bench.begin()
    await bench.fill(2000)
    const { nodes, sessions } = (await bench.reopen()).image
    const expected: Uint8Array[] = []
    for await (const chunk of chunksOf([...nodes], [...sessions])) expected.push(chunk)
    const { chunks } = await bench.snapshot()
    assert.ok(Buffer.concat(chunks).equals(Buffer.concat(expected)), 'the chunks differ from those of snapshotChunks()')
  },

  async 'takes the whole tree to another storage, which drops its own tree and log'(bench) {
    await bench.begin()
    await bench.fill(5000)
    const source = contents((await bench.reopen()).image)
    const { header, chunks } = await bench.snapshot()
    assert.ok(chunks.every(chunk => chunk.length <= CHUNK_BYTES_MAX))
    assert.ok(chunks.length > 3)

    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 9))
    const own = [[sessionRecord(1).session, sessionRecord(1)] as const]
    await bench.storage.checkpoint(changes(zxid(1, 7), [['/own', znode(1)]], own))
    assert.deepEqual(await install(bench, header, chunks), source)
    assert.deepEqual(await history(bench.storage, zxid(1, 5)), [])
    await rejects(history(bench.storage, ZERO), 'HISTORY_PURGED')
    assert.equal(bench.storage.logBytesSinceCheckpoint(), 0)
    const found = await bench.reopen()
    assert.deepEqual(contents(found.image), source)
    assert.deepEqual(found.suffix, [])
    assert.deepEqual(found.history, { base: zxid(1, 5), ranges: [] })

    const next = proposals(zxid(1, 5), 2, 3)
    await bench.storage.append(next)
    await bench.storage.checkpoint(changes(zxid(2, 2), [['/n0', undefined]]))
    const again = await bench.reopen()
    assert.equal([...again.image.nodes].length, 4999)
    assert.deepEqual(plain(again.suffix), plain(next.slice(2)))
  },

  async 'is frozen while checkpoints go on, and the same each time it is read'(bench) {
    await bench.begin()
    await bench.fill(3000)
    const reader = await bench.storage.readSnapshot()
    await bench.storage.append(proposals(zxid(1, 5), 1, 1))
    const later = Array.from({ length: 3000 }, (_, n) => [`/n${n}`, n % 2 === 0 ? undefined : znode(n + 7)] as const)
    await bench.storage.checkpoint(changes(zxid(1, 6), later))
    assert.deepEqual(reader.zxid, zxid(1, 5))
    const first: Uint8Array[] = []
    for await (const chunk of reader.chunks) first.push(Uint8Array.from(chunk))
    const second: Uint8Array[] = []
    for await (const chunk of reader.chunks) second.push(Uint8Array.from(chunk))
    assert.ok(first.length === second.length && first.every((chunk, i) => Buffer.compare(chunk, second[i]!) === 0))
    await reader.close()
    const image = await install(bench, reader, second)
    assert.equal(image.nodes.length, 3000)
    assert.ok(image.nodes.every(([path, node]) => path === `/n${node.version}`))
  },

  async 'that is given up leaves the storage as it was (D6)'(bench) {
    await bench.begin()
    await bench.fill(50)
    const before = contents((await bench.reopen()).image)
    const { chunks } = await bench.snapshot()
    const installer = await bench.storage.installSnapshot({ zxid: zxid(9, 9), time: 1, digest: digestOf(1) })
    await installer.write(chunks[0]!)
    await installer.abort()
    await bench.storage.append(proposals(zxid(1, 5), 1, 1))
    const found = await bench.reopen()
    assert.deepEqual(contents(found.image), before)
    assert.equal(found.suffix.length, 1)
    assert.deepEqual(found.history.ranges, [{ epoch: 1, first: 1, last: 6 }])
  },

  async 'that was not finished leaves nothing behind, not in a later one either (D6)'(bench) {
    await bench.begin()
    await bench.fill(50)
    const before = contents((await bench.reopen()).image)
    const { header, chunks } = await bench.snapshot()
    const unfinished = await bench.storage.installSnapshot({ zxid: zxid(9, 9), time: 1, digest: digestOf(1) })
    await unfinished.write(chunks[0]!)
    assert.deepEqual(contents((await bench.reopen()).image), before)
    await bench.storage.checkpoint(changes(zxid(1, 5), [['/n1', undefined]]))
    await install(bench, header, chunks)
    assert.deepEqual(contents((await bench.reopen()).image), before)
  },

  async 'is refused if a chunk was changed on the way (D9)'(bench) {
    await bench.begin()
    await bench.fill(50)
    const { header, chunks } = await bench.snapshot()
    const damaged = Uint8Array.from(chunks[0]!)
    damaged[damaged.length >> 1]! ^= 4
    const installer = await bench.storage.installSnapshot(header)
    await refuses('a damaged chunk', installer.write(damaged))
    await installer.abort()
  },

  async 'replaces a log that would chain to it: none of its entries come back'(bench) {
    await bench.begin()
    await bench.fill(3)
    const { header, chunks } = await bench.snapshot()
    await bench.storage.append(proposals(zxid(1, 5), 1, 4))
    await install(bench, header, chunks)
    const found = await bench.reopen()
    assert.deepEqual(found.suffix, [])
    assert.deepEqual(found.history, { base: zxid(1, 5), ranges: [] })
  },
}

export const closed: CheckGroup<StorageBench> = {
  async 'refuses everything with CLOSED, and can be closed again'(bench) {
    await bench.begin()
    const { storage } = bench
    await storage.close()
    await storage.close()
    await rejects(storage.append(proposals(ZERO, 1, 1)), 'CLOSED')
    await rejects(storage.truncate(ZERO), 'CLOSED')
    await rejects(storage.saveEpochs({ accepted: 1, current: 1 }), 'CLOSED')
    await rejects(storage.checkpoint(changes(ZERO, [])), 'CLOSED')
    await rejects(history(storage), 'CLOSED')
    await rejects(storage.readSnapshot(), 'CLOSED')
    await rejects(storage.installSnapshot({ zxid: ZERO, time: 0, digest: digestOf(0) }), 'CLOSED')
  },

  async 'has waited for what was under way'(bench) {
    await bench.begin()
    const append = bench.storage.append(proposals(ZERO, 1, 100))
    const outcome = codeOf(append.then(() => bench.storage.checkpoint(changes(zxid(1, 100), [['/a', znode(1)]]))))
    await append
    const { suffix, image } = await bench.reopen()
    const done = (await outcome) === 'resolved'
    assert.equal(suffix.length, done ? 0 : 100)
    assert.equal([...image.nodes].length, done ? 1 : 0)
  },
}
