/** D14. These tests also pin what snapshot-rule.ts assumes of `abstract-level`, `classic-level` and LevelDB. */
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { type Database, openDatabase, putSynced } from '../../../../../lib/storage/level/leveldb/database.ts'
import { allKeys } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { Level } from '../../../../../lib/storage/level/leveldb/native-level.ts'
import { FrozenRange } from '../../../../../lib/storage/level/leveldb/sliced-reads.ts'
import { testFolder } from '../../../../support/temporary-folders.ts'

const KEY = Buffer.from('key')
const BYTES = 100_000

describe('D14: no snapshot of LevelDB beside a write', function () {
  this.timeout(30_000)
  const first = randomBytes(BYTES)
  let database: Database
  beforeEach(async () => {
    database = await openDatabase(join(testFolder(), 'tree'), true)
    await putSynced(database, KEY, first)
    await database.compact(allKeys)
  })
  afterEach(() => database.close())

  /** A compaction keeps one version of a key, unless a snapshot is open. */
  async function versionsAfterWrites(): Promise<number> {
    for (let n = 0; n < 3; n++) await putSynced(database, KEY, randomBytes(BYTES))
    await database.compact(allKeys)
    return Math.round((await database.approximateSize(allKeys.gte, allKeys.lt)) / BYTES)
  }

  it('would notice an open snapshot', async () => {
    Level.prototype.snapshot.call(database)
    expect(await versionsAfterWrites()).to.equal(4)
  })

  const expected = { iterator: [[KEY, first]], keys: [KEY], values: [first] }
  for (const kind of ['iterator', 'keys', 'values'] as const)
    it(`holds none for ${kind}(), which still reads the moment of its creation`, async () => {
      const iterator = database[kind]()
      await putSynced(database, Buffer.from('later'), KEY)
      expect(await versionsAfterWrites()).to.equal(1)
      expect(await iterator.all()).to.deep.equal(expected[kind])
    })

  it('holds none for a frozen range, which can be read again', async () => {
    const range = new FrozenRange(database, allKeys)
    for (let read = 0; read < 2; read++) {
      expect(await versionsAfterWrites()).to.equal(1)
      expect((await range.entries().next()).value).to.deep.equal([[KEY, first]])
    }
  })

  for (const kind of ['get', 'getMany'] as const)
    it(`runs ${kind}() after the writes before it, and before those after it`, async () => {
      let found: unknown
      void putSynced(database, KEY, KEY)
      const read = kind === 'get' ? database.get(KEY) : database.getMany([KEY])
      void read.then(values => (found = [values].flat()))
      await database.durably(0, async () => {
        // No read of the thread pool can end during microtasks.
        for (let n = 0; n < 20; n++) await undefined
        expect(found).to.deep.equal([KEY])
      })
    })

  it('fails a read that has waited while the database was closed', async () => {
    void database.durably(0, () => database.close()).catch(() => {})
    expect(await database.get(KEY).catch(error => error.message)).to.equal('the database is closed')
  })

  it('refuses the other calls that open one', () => {
    for (const name of ['snapshot', 'clear', 'has', 'hasMany'] as const) expect(() => database[name]()).to.throw('D14')
  })

  it('has no other way to a database with data', () => {
    const lib = join(import.meta.dirname, '../../../../../lib')
    const sources = readdirSync(lib, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.ts'))
    const opens = (name: string) =>
      /(new|class \w+ extends) (Classic)?Level\b/.test(readFileSync(join(lib, name), 'utf8'))
    // The database of the lock is empty.
    expect(sources.filter(opens).filter(name => !name.endsWith('-lock.ts'))).to.deep.equal([])
  })
})
