import { randomBytes } from 'node:crypto'
import { appendFileSync, promises, statSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { type CleaningRun, Compactor } from '../../../../../lib/storage/level/leveldb/compactor.ts'
import {
  clearSlowly,
  type Database,
  openDatabase,
  putSynced,
} from '../../../../../lib/storage/level/leveldb/database.ts'
import { allGroups, groupKey } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { Level } from '../../../../../lib/storage/level/leveldb/native-level.ts'
import { WriteAheadNames } from '../../../../../lib/storage/level/leveldb/write-ahead-names.ts'
import { watchCleaning } from '../../../../support/peers/cleaning.ts'
import { testFolder } from '../../../../support/temporary-folders.ts'

const MIB = 2 ** 20

describe('compactor', function () {
  this.timeout(60_000)
  const { statfs } = promises
  const run: CleaningRun = { isLow: false, stopped: () => false, exclusively: step => step() }
  let database: Database
  let watch: ReturnType<typeof watchCleaning>
  const storedMib = async () => Math.round((await database.approximateSize(allGroups.gte, allGroups.lt)) / MIB)
  const clear = () => clearSlowly(database, [allGroups], () => false)
  async function fill(mib: number): Promise<void> {
    const value = randomBytes(MIB)
    for (let counter = 0; counter < mib; counter++) await putSynced(database, groupKey(1, { epoch: 1, counter }), value)
    await database.compactRange(allGroups.gte, allGroups.lt)
  }
  beforeEach(async () => {
    watch = watchCleaning()
    database = await openDatabase(join(testFolder(), 'log'), true, { compression: false })
  })
  afterEach(async () => {
    promises.statfs = statfs
    syncBuiltinESMExports()
    watch.restore()
    await database.close()
  })

  it('leaves stale data below its threshold, unless the disk is low', async () => {
    await fill(2)
    await clear()
    const compactor = new Compactor(database, 8 * MIB)
    await compactor.compact([allGroups], run)
    expect(await storedMib()).to.equal(2)
    await compactor.compact([allGroups], { ...run, isLow: true })
    expect(await storedMib()).to.equal(0)
  })

  it('can stop after a slice of a backlog, and continues later', async () => {
    await fill(60)
    await clear()
    const compactor = new Compactor(database, MIB)
    await compactor.compact([allGroups], { ...run, stopped: () => watch.slices.length > 0 })
    expect(await storedMib()).to.be.within(20, 50)
    await compactor.compact([allGroups], run)
    expect(await storedMib()).to.equal(0)
  })

  it('frees what has reached the deepest level beside a snapshot of an earlier release', async () => {
    await fill(2)
    const reader = Level.prototype.snapshot.call(database)
    await clear()
    await database.compact(allGroups)
    await reader.close()
    await new Compactor(database, MIB).compact([allGroups], run)
    expect(await storedMib()).to.equal(0)
  })

  it('keeps live entries that looked stale, and does not try them again', async () => {
    await fill(2)
    const compactor = new Compactor(database, MIB)
    await compactor.compact([allGroups], run)
    expect(watch.slices.splice(0)).not.to.deep.equal([])
    await compactor.compact([allGroups], run)
    expect(watch.slices).to.deep.equal([])
    expect(await database.keys().all()).to.have.length(2)
  })

  it('waits while a compaction could fill the disk', async () => {
    await fill(2)
    await clear()
    const volume = { blocks: 100, bavail: 3, bsize: MIB }
    promises.statfs = (async () => volume) as never
    syncBuiltinESMExports()
    const compactor = new Compactor(database, MIB)
    await compactor.compact([allGroups], run)
    expect(await storedMib()).to.equal(2)
    volume.bavail = 8
    await compactor.compact([allGroups], run)
    expect(await storedMib()).to.equal(0)
  })

  it('D1: makes the name of a new write-ahead file durable, during a compaction and after it', async () => {
    const folder = testFolder()
    const names = await WriteAheadNames.open(folder, MIB, () => 0)
    await names.aroundCompaction(async () => {
      await names.around(1, async () => appendFileSync(join(folder, '000007.log'), ''))
      expect(names.newest).to.equal(7)
      appendFileSync(join(folder, '000009.log'), '')
    })
    expect(names.newest).to.equal(9)
  })

  it("frees LevelDB's text file when it is large", async () => {
    const file = join(database.location, 'LOG')
    await database.trimDiagnostics()
    expect(statSync(file).size).to.be.above(0)
    appendFileSync(file, randomBytes(5 * MIB))
    await database.trimDiagnostics()
    expect(statSync(file).size).to.be.below(MIB)
  })
})
