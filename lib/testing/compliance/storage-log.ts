/** Checks of a storage's log, of its retention (log-retention.ts), and of the epochs and the commit point. */
import assert from 'node:assert/strict'
import type { PeerId } from '../../model/ids.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import { ZERO, zxid } from '../../model/zxid.ts'
import type { CheckGroup } from './check.ts'
import { refuses, rejects, type StorageBench } from './storage-bench.ts'
import { changes, contents, history, plain, proposal, proposals, znode } from './storage-values.ts'

const BATCH_BYTES_MAX = 256 * 1024
const BATCH_ENTRIES_MAX = 1000

export const beginning: CheckGroup<StorageBench> = {
  async 'is empty, and keeps its incarnation'(bench) {
    const first = await bench.begin()
    const empty = { zxid: ZERO, time: 0, digest: { high: 0, low: 0 }, nodes: [], sessions: [] }
    assert.deepEqual(contents(first.image), empty)
    assert.deepEqual(first.suffix, [])
    assert.deepEqual(first.epochs, { accepted: 0, current: 0 })
    assert.deepEqual(first.history, { base: ZERO, ranges: [] })
    assert.match(first.identity.incarnation, /^[0-9a-f]{32}$/)
    assert.deepEqual((await bench.reopen()).identity, first.identity)
  },
}

const cuts = Object.fromEntries(
  [0, 1, 4, 5, 7, 9, 10].map(cut => [
    `has exactly the entries up to a cut at ${cut} of 10, within a group too (Z19)`,
    async (bench: StorageBench) => {
      await bench.begin()
      const all = proposals(ZERO, 1, 10)
      for (const group of [all.slice(0, 4), all.slice(4, 9), all.slice(9)]) await bench.storage.append(group)
      const after = cut === 0 ? ZERO : zxid(1, cut)
      await bench.storage.truncate(after)
      assert.deepEqual(plain(await history(bench.storage)), plain(all.slice(0, cut)))
      const branch = proposals(after, 2, 3)
      await bench.storage.append(branch)
      assert.deepEqual(plain(await history(bench.storage)), plain([...all.slice(0, cut), ...branch]))
      assert.deepEqual(plain((await bench.reopen()).suffix), plain([...all.slice(0, cut), ...branch]))
    },
  ]),
)

export const log: CheckGroup<StorageBench> = {
  async 'has every appended entry again after reopening, in groups of any size'(bench) {
    await bench.begin()
    const all = proposals(ZERO, 1, 40)
    for (const group of [all.slice(0, 1), all.slice(1, 33), all.slice(33)]) await bench.storage.append(group)
    const found = await bench.reopen()
    assert.deepEqual(plain(found.suffix), plain(all))
    assert.deepEqual(found.history, { base: ZERO, ranges: [{ epoch: 1, first: 1, last: 40 }] })
  },

  async 'reports each epoch as a range'(bench) {
    await bench.begin()
    await bench.storage.append([...proposals(ZERO, 1, 3), ...proposals(zxid(1, 3), 3, 2)])
    assert.deepEqual((await bench.reopen()).history.ranges, [
      { epoch: 1, first: 1, last: 3 },
      { epoch: 3, first: 1, last: 2 },
    ])
  },

  async 'refuses a gap (Z14)'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 2))
    await refuses('a gap before a group', bench.storage.append([proposal(zxid(1, 4), zxid(1, 3))]))
    const broken = [proposal(zxid(1, 4), zxid(1, 2)), proposal(zxid(1, 6), zxid(1, 5))]
    await refuses('a gap within a group', bench.storage.append(broken))
    assert.equal((await bench.reopen()).suffix.length, 2)
  },

  ...cuts,

  async 'keeps a cut across reopening without a later append'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 10))
    await bench.storage.truncate(zxid(1, 6))
    assert.deepEqual(
      (await bench.reopen()).suffix.map(p => p.zxid.counter),
      [1, 2, 3, 4, 5, 6],
    )
  },

  async 'is read from any entry on, in batches of at most 1000 entries'(bench) {
    await bench.begin()
    const all = proposals(ZERO, 1, 2500)
    await append(bench, all, 130)
    for (const after of [0, 1, 129, 130, 131, 1999, 2500]) {
      const read = await history(bench.storage, after === 0 ? ZERO : zxid(1, after))
      assert.deepEqual(plain(read), plain(all.slice(after)))
    }
    for await (const batch of bench.storage.readHistory(ZERO))
      assert.ok(batch.length >= 1 && batch.length <= BATCH_ENTRIES_MAX, `a batch has ${batch.length} entries`)
  },

  async 'is read in batches of at most 256 KiB, and a larger entry alone'(bench) {
    await bench.begin()
    const bytesEach = [...Array(8).fill(100_000), 700_000, 700_000]
    await bench.storage.append(proposals(ZERO, 1, 8, 100_000))
    await bench.storage.append(proposals(zxid(1, 8), 1, 2, 700_000))
    let read = 0
    for await (const batch of bench.storage.readHistory(ZERO)) {
      const bytes = bytesEach.slice(read, read + batch.length).reduce((sum, each) => sum + each, 0)
      assert.ok(batch.length === 1 || bytes <= BATCH_BYTES_MAX, `${batch.length} entries have ${bytes} bytes`)
      read += batch.length
    }
    assert.equal(read, 10)
  },

  async 'never shows a gap to a reader that is overtaken by a cut'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 1500))
    await bench.storage.append(proposals(zxid(1, 1500), 1, 1500))
    const reader = bench.storage.readHistory(ZERO)[Symbol.asyncIterator]()
    const first = await reader.next()
    assert.ok(first.value.length > 500, 'the first batch is shorter than the cut')
    await bench.storage.truncate(zxid(1, 500))
    await bench.storage.append(proposals(zxid(1, 500), 2, 10))
    await rejects(reader.next(), 'HISTORY_CONFLICT')
  },
}

/** A storage without `markCommitted` passes if it reports no commit point. */
export const commitPoint: CheckGroup<StorageBench> = {
  async 'is never beyond what was marked (D11)'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 5))
    assert.deepEqual((await bench.reopen()).committed ?? ZERO, ZERO)
  },

  async 'is the last one marked after closing, also after a run without a mark (D11)'(bench) {
    await bench.begin()
    const all = proposals(ZERO, 1, 9)
    await bench.storage.append(all.slice(0, 5))
    bench.storage.markCommitted?.(zxid(1, 2))
    const appending = bench.storage.append(all.slice(5))
    bench.storage.markCommitted?.(zxid(1, 4))
    await appending
    const marked = bench.storage.markCommitted === undefined ? ZERO : zxid(1, 4)
    assert.deepEqual((await bench.reopen()).committed ?? ZERO, marked)
    await bench.storage.truncate(zxid(1, 6))
    await bench.storage.saveEpochs({ accepted: 2, current: 2 })
    assert.deepEqual((await bench.reopen()).committed ?? ZERO, marked)
  },

  async 'is ignored by a closed storage'(bench) {
    await bench.begin()
    await bench.storage.append(proposals(ZERO, 1, 5))
    await bench.storage.close()
    bench.storage.markCommitted?.(zxid(1, 5))
    assert.deepEqual((await bench.reopen()).committed ?? ZERO, ZERO)
  },
}

export const epochs: CheckGroup<StorageBench> = {
  async 'are there again after reopening (Z3)'(bench) {
    await bench.begin()
    await bench.storage.saveEpochs({ accepted: 3, current: 2 })
    await bench.storage.saveEpochs({ accepted: 4, current: 4 })
    assert.deepEqual((await bench.reopen()).epochs, { accepted: 4, current: 4 })
  },

  async 'keep the voters that the current one rests on (Z32)'(bench) {
    await bench.begin()
    const former = [1, 2, 3, 4, 5].map(id => ({ id: id as PeerId, weight: 1 }))
    const present = [
      { id: 1 as PeerId, weight: 0, group: 0 },
      { id: 9 as PeerId, weight: 1_000_000 },
    ]
    for (const saved of [
      { accepted: 4, current: 4, electorates: [former, present] },
      { accepted: 5, current: 4, electorates: [present] },
      { accepted: 5, current: 5 },
    ]) {
      await bench.storage.saveEpochs(saved)
      assert.deepEqual((await bench.reopen()).epochs, saved)
    }
  },

  async 'keep the marks of an origin and of a first start until they are saved without (Z29)'(bench) {
    const electorates = [[1, 2, 3].map(id => ({ id: id as PeerId, weight: 1 }))]
    for (const mark of [{ origin: true }, { electorates }] as const) {
      await bench.begin()
      await bench.storage.saveEpochs({ accepted: 3, current: 0, ...mark })
      await bench.storage.saveEpochs({ accepted: 4, current: 0, ...mark })
      assert.deepEqual((await bench.reopen()).epochs, { accepted: 4, current: 0, ...mark })
      await bench.storage.saveEpochs({ accepted: 4, current: 4 })
      assert.deepEqual((await bench.reopen()).epochs, { accepted: 4, current: 4 })
    }
  },

  async 'never decrease, and current never passes accepted (Z3)'(bench) {
    await bench.begin()
    await bench.storage.saveEpochs({ accepted: 3, current: 2 })
    for (const wrong of [
      { accepted: 2, current: 2 },
      { accepted: 3, current: 1 },
      { accepted: 3, current: 4 },
    ]) {
      await refuses(JSON.stringify(wrong), bench.storage.saveEpochs(wrong))
    }
    assert.deepEqual((await bench.reopen()).epochs, { accepted: 3, current: 2 })
  },
}

async function append(bench: StorageBench, all: readonly Proposal[], groupOf: number): Promise<void> {
  for (let at = 0; at < all.length; at += groupOf) await bench.storage.append(all.slice(at, at + groupOf))
}

function within(what: string, actual: number, least: number, most: number): void {
  assert.ok(actual >= least && actual <= most, `${what} is ${actual}, not between ${least} and ${most}`)
}

export const retention: CheckGroup<StorageBench> = {
  async 'is purged beyond logBytesKept, with HISTORY_PURGED for its readers'(bench) {
    await bench.begin({ logBytesKept: 100_000 })
    const all = proposals(ZERO, 1, 4000, 1000)
    await append(bench, all, 10)
    const { base } = await bench.storage.checkpoint(changes(zxid(1, 3990), [['/a', znode(1)]]))
    within('the base', base.counter, 1000, 3990)
    await rejects(history(bench.storage, ZERO), 'HISTORY_PURGED')
    await rejects(history(bench.storage, zxid(1, base.counter - 1)), 'HISTORY_PURGED')
    assert.deepEqual(plain(await history(bench.storage, base)), plain(all.slice(base.counter)))
    const found = await bench.reopen()
    assert.deepEqual(found.history, { base, ranges: [{ epoch: 1, first: base.counter + 1, last: 4000 }] })
    assert.deepEqual(plain(found.suffix), plain(all.slice(3990)))
    await rejects(history(bench.storage, ZERO), 'HISTORY_PURGED')
  },

  async 'is never purged after the checkpoint'(bench) {
    await bench.begin({ logBytesKept: 0 })
    const all = proposals(ZERO, 1, 30, 1000)
    await append(bench, all, 1)
    await bench.storage.checkpoint(changes(zxid(1, 5), [['/a', znode(1)]]))
    assert.deepEqual(plain((await bench.reopen()).suffix), plain(all.slice(5)))
  },

  async 'that is purged under a reader is HISTORY_PURGED for it'(bench) {
    await bench.begin({ logBytesKept: 0, logPinnedBytesMax: 1_000_000 })
    await append(bench, proposals(ZERO, 1, 5000, 1000), 100)
    const reader = bench.storage.readHistory(ZERO)[Symbol.asyncIterator]()
    await reader.next()
    await bench.storage.checkpoint(changes(zxid(1, 5000), []))
    await rejects(reader.next(), 'HISTORY_PURGED')
  },

  async 'that a reader has yet to read is kept, up to logPinnedBytesMax'(bench) {
    await bench.begin({ logBytesKept: 0, logPinnedBytesMax: 10_000_000 })
    const all = proposals(ZERO, 1, 5000, 1000)
    await append(bench, all, 100)
    const reader = bench.storage.readHistory(zxid(1, 2500))[Symbol.asyncIterator]()
    const read = [...((await reader.next()).value as Proposal[])]
    within('the base', (await bench.storage.checkpoint(changes(zxid(1, 5000), []))).base.counter, 1000, 2500)
    for (let batch = await reader.next(); batch.done !== true; batch = await reader.next()) read.push(...batch.value)
    assert.deepEqual(plain(read), plain(all.slice(2500)))
    // A finished reader pins nothing.
    await bench.storage.append(proposals(zxid(1, 5000), 1, 1))
    within('the next base', (await bench.storage.checkpoint(changes(zxid(1, 5001), []))).base.counter, 4000, 5001)
  },

  async 'is purged beyond logEntriesKept'(bench) {
    await bench.begin({ logEntriesKept: 1500 })
    const all = proposals(ZERO, 1, 5000)
    await append(bench, all, 100)
    const { base } = await bench.storage.checkpoint(changes(zxid(1, 5000), []))
    within('the base', base.counter, 3500, 4500)
    await rejects(history(bench.storage, ZERO), 'HISTORY_PURGED')
    assert.deepEqual(plain(await history(bench.storage, base)), plain(all.slice(base.counter)))
  },

  async 'is purged beyond logAgeMsKept'(bench) {
    await bench.begin({ logAgeMsKept: 2000 })
    // One millisecond apart, like the times of checkpoints.
    const all = proposals(ZERO, 1, 5000)
    await append(bench, all, 100)
    const { base } = await bench.storage.checkpoint(changes(zxid(1, 5000), []))
    within('the base', base.counter, 2000, 3000)
    assert.deepEqual(plain(await history(bench.storage, base)), plain(all.slice(base.counter)))
  },
}
