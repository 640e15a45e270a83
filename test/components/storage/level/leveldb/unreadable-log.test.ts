/** D1: damage before the checkpoint only shortens the log. After the checkpoint it is reported as damage. */
import { expect } from 'chai'
import { encodeGroup } from '../../../../../lib/model/codec/record.ts'
import { ZERO, zxid } from '../../../../../lib/model/zxid.ts'
import type { LostHistory, Zxid } from '../../../../../lib/storage/index.ts'
import { groupKey } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { changes, codeOf, history, plain, proposals } from '../../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, damagingReads, flipped, watchingWrites } from '../../../../support/peers/data-dir.ts'

const all = proposals(ZERO, 1, 12)
const groups = [all.slice(0, 4), all.slice(4, 8), all.slice(8)]
const keyOf = (group: number) => groupKey(1, groups[group]![0]!.zxid)

describe('history behind the checkpoint', () => {
  let data: DataDir
  beforeEach(async () => {
    data = await DataDir.make()
  })
  afterEach(() => data.destroy())

  async function fill(checkpoint: number): Promise<void> {
    await data.with(async storage => {
      for (const group of groups) await storage.append(group)
      await storage.checkpoint(changes(zxid(1, checkpoint), []))
    })
  }
  const change = (group: number, how: (value: Buffer) => Buffer | undefined) =>
    data.raw('log', async log => {
      const value = how((await log.get(keyOf(group)))!)
      if (value === undefined) await log.del(keyOf(group))
      else await log.put(keyOf(group), value)
    })
  const damages: Record<string, (value: Buffer) => Buffer | undefined> = {
    'with a flipped bit': value => flipped(value, value.length >> 1, 16),
    empty: () => Buffer.alloc(0),
    missing: () => undefined,
    'that is another group': () => Buffer.from(encodeGroup(groups[0]!.slice(1))),
  }

  for (const [what, damage] of Object.entries(damages)) {
    for (const [checkpoint, group, base] of [
      [12, 0, 4],
      [10, 1, 8],
      [8, 1, 8],
    ] as const) {
      it(`is dropped up to a group ${what}, when the checkpoint is at ${checkpoint} (group ${group})`, async () => {
        await fill(checkpoint)
        await change(group, damage)
        await data.with(async (storage, found) => {
          expect(found.history).to.deep.equal({
            base: zxid(1, base),
            ranges: [{ epoch: 1, first: base + 1, last: 12 }],
          })
          expect(found.lostHistory?.base).to.deep.equal(zxid(1, base))
          expect(found.lostHistory?.reason).to.be.a('string').and.not.equal('')
          expect(plain(found.suffix)).to.deep.equal(plain(all.slice(checkpoint)))
          expect(plain(await history(storage, zxid(1, base)))).to.deep.equal(plain(all.slice(base)))
          expect(await codeOf(history(storage, ZERO))).to.equal('HISTORY_PURGED')
          expect(await codeOf(history(storage, zxid(1, base - 1)))).to.equal('HISTORY_PURGED')
          await storage.append(proposals(zxid(1, 12), 1, 1))
        })
        const again = await data.recovered()
        expect(again.lostHistory).to.equal(undefined)
        expect(again.history.base).to.deep.equal(zxid(1, base))
      })
    }

    for (const [checkpoint, group] of [
      [7, 1],
      [8, 2],
      [11, 2],
      [12, 2],
    ] as const) {
      it(`D3: is damage if a group ${what} may have entries after the checkpoint at ${checkpoint}`, async () => {
        await fill(checkpoint)
        await change(group, damage)
        const { code, message } = await data.failure()
        expect(code).to.equal('DATA_CORRUPT')
        expect(message).to.match(/were acknowledged and are lost or unreadable/)
      })
    }
  }

  it('is dropped up to the last of several damaged groups', async () => {
    await fill(10)
    for (const group of [0, 1]) await change(group, value => flipped(value, 20))
    const { history: found, lostHistory } = await data.recovered()
    expect(found.base).to.deep.equal(zxid(1, 8))
    expect(lostHistory?.base).to.deep.equal(zxid(1, 8))
  })

  it('Z19: does not reappear once it was truncated', async () => {
    const branch = proposals(zxid(1, 6), 2, 4)
    let old: Buffer | undefined
    await data.with(async storage => {
      for (const group of groups) await storage.append(group)
    })
    await data.raw('log', async log => {
      old = await log.get(keyOf(2))
    })
    await data.with(async storage => {
      await storage.truncate(zxid(1, 6))
      await storage.append(branch)
      await storage.checkpoint(changes(zxid(2, 3), []))
    })
    // A lost deletion would bring the entry back like this.
    await data.raw('log', log => log.put(keyOf(2), old!))
    expect((await data.failure()).code).to.equal('DATA_CORRUPT')
  })

  it('is dropped atomically, wherever it is killed', async () => {
    await fill(10)
    await change(0, () => Buffer.from('nonsense'))
    const copies: DataDir[] = []
    await watchingWrites({ before: async () => copies.push(await data.copy()) }, () => data.recovered())
    expect(copies).to.have.length(1)
    const found = await copies[0]!.recovered()
    expect(found.lostHistory?.base).to.deep.equal(zxid(1, 4))
    await copies[0]!.destroy()
  })

  describe('when it is read', () => {
    /** Simulates that the value of one group was damaged after the start. */
    const rotten = <T>(group: number, work: () => Promise<T>) =>
      damagingReads((value, key) => (key?.equals(keyOf(group)) ? flipped(value, 30) : value), work)

    it('is dropped up to the damage; the reader gets an error, and the store continues', async () => {
      await fill(10)
      const storage = data.store()
      await storage.open()
      const lost: LostHistory[] = []
      storage.onHistoryLost(each => lost.push(each))
      await rotten(1, async () => {
        const readers = [ZERO, zxid(1, 4), zxid(1, 5)].map(after => codeOf(history(storage, after)))
        expect(await Promise.all(readers)).to.deep.equal(Array(3).fill('HISTORY_PURGED'))
      })
      expect(lost.map(({ base }) => base)).to.deep.equal([zxid(1, 8)])
      expect(lost[0]!.reason).to.match(/checksum/)
      expect(plain(await history(storage, zxid(1, 8)))).to.deep.equal(plain(all.slice(8)))
      expect(await codeOf(history(storage, zxid(1, 7)))).to.equal('HISTORY_PURGED')
      await storage.append(proposals(zxid(1, 12), 1, 2))
      await storage.checkpoint(changes(zxid(1, 14), []))
      await storage.close()
      const found = await data.recovered()
      expect(found.lostHistory).to.equal(undefined)
      expect(found.history.base).to.deep.equal(zxid(1, 8))
    })

    it('from a later position, is not affected by earlier damage', async () => {
      await fill(10)
      const storage = data.store()
      await storage.open()
      await rotten(1, async () => {
        expect(plain(await history(storage, zxid(1, 8)))).to.deep.equal(plain(all.slice(8)))
      })
    })

    it('D9: is damage after the checkpoint, and stops the store', async () => {
      await fill(7)
      const storage = data.store()
      await storage.open()
      const after: Zxid = zxid(1, 4)
      expect(await rotten(1, () => codeOf(history(storage, after)))).to.equal('DATA_CORRUPT')
      expect(await codeOf(storage.append(proposals(zxid(1, 12), 1, 1)))).to.equal('STORAGE_FAILED')
    })
  })
})
