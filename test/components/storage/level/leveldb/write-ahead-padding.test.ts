import { mkdir, readdir, readFile, stat } from 'node:fs/promises'
import { expect } from 'chai'
import {
  type Database,
  openDatabase,
  putSynced,
  writeBatch,
} from '../../../../../lib/storage/level/leveldb/database.ts'
import { writeAheadFilesOf } from '../../../../../lib/storage/level/leveldb/write-ahead-backup.ts'
import {
  PADDED_ENTRY_BYTES_MAX,
  PADDING_BYTES,
  WriteAheadPadding,
} from '../../../../../lib/storage/level/leveldb/write-ahead-padding.ts'
import { DataDir } from '../../../../support/peers/data-dir.ts'

describe('the padding of a write-ahead file', () => {
  let data: DataDir
  let database: Database
  before(function () {
    if (process.platform === 'linux') return
    console.log('      skipped: only Linux pads')
    this.skip()
  })
  beforeEach(async () => {
    data = await DataDir.make()
    database = await openDatabase(data.location, true, { writeBufferSize: 3 * PADDING_BYTES })
  })
  afterEach(async () => {
    await database.close()
    await data.destroy()
  })

  const key = (n: number): Buffer => Buffer.from(`key ${String(n).padStart(4, '0')}`)
  const value = (n: number, bytes: number): Buffer => Buffer.alloc(bytes, 1 + (n % 255))
  const newest = async (): Promise<string> => data.file((await writeAheadFilesOf(data.location)).at(-1)!)
  const size = async (): Promise<number> => (await stat(await newest())).size

  it('spares nearly all small writes a file that grows, also in a new file', async () => {
    const sizes = new Set<string>()
    const files = new Set<string>()
    for (let n = 0; n < 300; n++) {
      await putSynced(database, key(n), value(n, 4000))
      files.add(await newest())
      sizes.add(`${await newest()} ${await size()}`)
    }
    expect(files.size).to.equal(2)
    expect(sizes.size).to.be.within(5, 10)
  })

  it('never runs further ahead than one padding and one entry', async () => {
    for (let n = 0; n < 150; n++) await putSynced(database, key(n), value(n, 4000))
    const bytes = await readFile(await newest())
    expect(bytes.length - bytes.findLastIndex(byte => byte !== 0)).to.be.within(1, PADDING_BYTES + 4000)
  })

  it('leaves the file of large writes alone', async () => {
    await putSynced(database, key(0), value(0, PADDED_ENTRY_BYTES_MAX))
    expect(await size()).to.be.below(PADDED_ENTRY_BYTES_MAX + 100)
  })

  it('D3: covers no record, though batches and large entries have passed its end', async () => {
    const lengths = [10, PADDING_BYTES + 1, 10, 9000, PADDING_BYTES >> 1, 0, PADDING_BYTES, 10, 10]
    const writes = lengths.map((bytes, n) =>
      n % 3 === 1
        ? writeBatch(database, [{ type: 'put', key: key(n), value: value(n, bytes) }])
        : putSynced(database, key(n), value(n, bytes)),
    )
    await Promise.all(writes)
    await database.close()
    database = await openDatabase(data.location, false)
    expect(await database.values().all()).to.deep.equal(lengths.map((bytes, n) => value(n, bytes)))
  })

  it('fails no write, and makes no file', async () => {
    const empty = data.file('empty')
    await mkdir(empty)
    await new WriteAheadPadding(empty).before(10, 7)
    expect(await readdir(empty)).to.deep.equal([])
  })
})
