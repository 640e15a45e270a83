import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import type { Level } from '../../../../../lib/storage/level/leveldb/native-level.ts'
import { DataDir, watchingWrites } from '../../../../support/peers/data-dir.ts'

const [BEFORE, KEY, AFTER] = [Buffer.from('a'), Buffer.from('k'), Buffer.from('z')]

describe('D14: a deleted key that an earlier release has split over two tables', function () {
  this.timeout(30_000)
  let data: DataDir
  beforeEach(async () => {
    data = await DataDir.make()
    await data.recovered()
  })
  afterEach(() => data.destroy())

  const withTree = <T>(work: (database: Level<Buffer, Buffer>) => Promise<T>) => data.raw<T>('tree', work as never)
  /** Leaves the deletion in the table of BEFORE, and an old value in that of AFTER. */
  const split = (movesDown: boolean, deletes = true) =>
    withTree(async database => {
      const flush = () => database.compactRange(Buffer.from('~'), Buffer.from('~'))
      await database.put(BEFORE, BEFORE)
      await flush()
      for (const key of [BEFORE, KEY, AFTER]) await database.put(key, key)
      await flush()
      database.snapshot()
      // LevelDB ends a table at 2 MiB.
      await database.put(KEY, randomBytes(2_200_000))
      if (deletes) await database.del(KEY)
      await database.put(AFTER, AFTER)
      await database.compactRange(AFTER, AFTER)
      if (movesDown) await database.compactRange(BEFORE, BEFORE)
    })
  const existsAfterCompaction = () =>
    withTree(async database => {
      await database.put(BEFORE, BEFORE)
      await database.compactRange(BEFORE, BEFORE)
      return (await database.keys({ gte: KEY, lte: KEY }).all()).length > 0
    })

  for (const [where, movesDown] of Object.entries({ 'one level': false, 'two levels': true })) {
    it(`returns in LevelDB alone, from ${where}`, async () => {
      await split(movesDown)
      expect(await existsAfterCompaction()).to.equal(true)
    })

    it(`stays deleted after a start, from ${where}`, async () => {
      await split(movesDown)
      await data.recovered()
      expect(await existsAfterCompaction()).to.equal(false)
    })
  }

  it('is not confused with a split key that exists', async () => {
    await split(false, false)
    let writes = 0
    await watchingWrites({ before: () => void writes++ }, () => data.recovered())
    expect([writes, await existsAfterCompaction()]).to.deep.equal([0, true])
  })
})
