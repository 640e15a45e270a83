/** Checks how much log before the checkpoint a storage keeps, if it has the limits of log-retention.ts. */
import assert from 'node:assert/strict'
import type { Proposal } from '../../model/messages/proposal.js'
import { ZERO, zxid } from '../../model/zxid.js'
import type { CheckGroup } from './check.js'
import { rejects, type StorageBench } from './storage-bench.js'
import { changes, history, plain, proposals, znode } from './storage-values.js'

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
