import fs from 'node:fs'
import { cp, mkdir, readdir, rm, symlink } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { expect } from 'chai'
import { Level } from 'level'
import { ZERO } from '../../../../../lib/model/zxid.ts'
import { type Operation, openDatabase, writeBatch } from '../../../../../lib/storage/level/leveldb/database.ts'
import { BACKUP } from '../../../../../lib/storage/level/leveldb/write-ahead-backup.ts'
import { codeOf, proposals } from '../../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, type Pass } from '../../../../support/peers/data-dir.ts'
import { beforeEachChange } from './each-change.ts'

/** Runs `before` whenever LevelDB is about to open a database, and `after` when it has. */
async function aroundOpen<T>(
  before: (location: string) => Promise<unknown>,
  after: () => Promise<unknown>,
  work: () => Promise<T>,
): Promise<T> {
  const prototype = Level.prototype as unknown as { _open: Pass }
  const { _open: open } = prototype
  prototype._open = async function (this: Level, ...args: unknown[]) {
    await before(this.location)
    await open.apply(this, args)
    await after()
  }
  try {
    return await work()
  } finally {
    prototype._open = open
  }
}

/** Replaces a file by something that LevelDB cannot open or read. LevelDB treats that as the end of the file. */
const errors = {
  'cannot be opened': (file: string) => symlink(file, file),
  'cannot be read': (file: string) => mkdir(file),
  'is not listed': () => Promise.resolve(),
}

describe('a write-ahead file that LevelDB does not read to its end', () => {
  const dirs: DataDir[] = []
  async function make(): Promise<DataDir> {
    const data = await DataDir.make()
    dirs.push(data)
    return data
  }
  async function copyOf(data: DataDir): Promise<DataDir> {
    const copy = await data.copy()
    dirs.push(copy)
    return copy
  }
  afterEach(async () => {
    for (const data of dirs.splice(0)) await data.destroy()
  })

  for (const [what, fail] of Object.entries(errors)) {
    it(`D2, D3: is there at the next start, if it ${what}`, async () => {
      const data = await make()
      await data.with(storage => storage.append(proposals(ZERO, 1, 5)))
      for (const name of ['log', 'tree']) {
        const [file] = (await readdir(data.file(name))).filter(each => each.endsWith('.log'))
        const sabotage = async (location: string) => {
          if (location !== data.file(name)) return
          await rm(data.file(name, file!))
          await fail(data.file(name, file!))
        }
        const { code, message } = await aroundOpen(
          sabotage,
          async () => {},
          () => data.failure(),
        )
        expect(code).to.equal('STORAGE_FAILED')
        expect(message).to.include(`could not read all write-ahead files of ${data.file(name)} (`)
        const { suffix } = await data.recovered()
        expect(suffix).to.have.length(5)
        expect((await readdir(data.file(name))).join()).to.not.match(/backup/)
      }
    })
  }

  async function write(data: DataDir, create: boolean, ...operations: Operation[]): Promise<void> {
    const database = await openDatabase(data.location, create)
    await writeBatch(database, operations)
    await database.close()
  }
  it('is there at the next start, if LevelDB could not write its LOG', async () => {
    const data = await make()
    await data.with(storage => storage.append(proposals(ZERO, 1, 5)))
    const { code, message } = await aroundOpen(
      async () => {},
      () => rm(data.file('log', 'LOG'), { force: true }),
      () => data.failure(),
    )
    expect(code).to.equal('STORAGE_FAILED')
    expect(message).to.match(/could not read all write-ahead files of .*ENOENT/)
    expect((await data.recovered()).suffix).to.have.length(5)
  })

  /** Reads with `get`, which takes the first entry that it finds. An iterator compares sequence numbers instead. */
  async function contents(data: DataDir, ...changes: Operation[]): Promise<Record<string, string>> {
    const database = await openDatabase(data.location, false)
    const keys = ['changed', 'deleted', 'same']
    const values = await database.getMany(keys.map(key => Buffer.from(key)))
    if (changes.length > 0) await writeBatch(database, changes)
    await database.close()
    return Object.fromEntries(keys.flatMap((key, at) => (values[at] === undefined ? [] : [[key, String(values[at])]])))
  }
  const put = (key: string, value: string): Operation => ({
    type: 'put',
    key: Buffer.from(key),
    value: Buffer.from(value),
  })

  /** A database as a crash leaves it while LevelDB makes a table of its older file. */
  async function withTwoFiles(): Promise<DataDir> {
    const later = await make()
    await write(later, true, put('changed', 'old'), put('deleted', 'old'), put('same', 'old'))
    const data = await copyOf(later)
    await write(later, false, put('changed', 'new'), { type: 'del', key: Buffer.from('deleted') })
    const [newer] = await logsOf(later)
    await cp(later.file(newer!), data.file(newer!))
    expect(await logsOf(data)).to.have.length(2)
    return data
  }
  const whole = { changed: 'new', same: 'old' }

  for (const failing of ['neither', 'the older one', 'the newer one']) {
    it(`D5: is there after a crash at any moment of the start; of two files, ${failing} fails`, async function () {
      this.timeout(60_000)
      const data = await withTwoFiles()
      const [older, newer] = await logsOf(data)
      const copies: DataDir[] = []
      const seen = new Set<string>()
      /** Each step of a start changes a name. */
      const look = async () => {
        const names = (await readdir(data.location, { recursive: true })).sort().join()
        if (seen.has(names)) return
        seen.add(names)
        copies.push(await copyOf(data))
      }
      const sabotage = async () => {
        await look()
        if (failing === 'neither') return
        const file = data.file(failing === 'the older one' ? older! : newer!)
        await rm(file)
        await symlink(file, file)
      }
      const opening = () => codeOf(aroundOpen(sabotage, look, () => contents(data)))
      await beforeEachChange(look, async () => {
        expect(await opening()).to.equal(failing === 'neither' ? 'resolved' : 'STORAGE_FAILED')
      })
      // The next start is interrupted too.
      const first = copies.length
      expect(first).to.be.at.least(6)
      await beforeEachChange(look, async () => expect(await contents(data)).to.deep.equal(whole))
      expect(copies.length).to.be.greaterThan(first)
      const check = async (copy: DataDir, at: number) => {
        expect(await contents(copy, put('same', 'newer')), `copy ${at}`).to.deep.equal(whole)
        expect(await contents(copy), `copy ${at}`).to.deep.equal({ ...whole, same: 'newer' })
        expect((await readdir(copy.location)).join()).to.not.include('backup')
      }
      await Promise.all(copies.map(check))
    })
  }

  it('is not read again after an earlier release, which leaves the folder alone, has written', async () => {
    const data = await withTwoFiles()
    const copies: DataDir[] = []
    await aroundOpen(
      async () => copies.push(await copyOf(data)),
      async () => copies.push(await copyOf(data)),
      () => contents(data),
    )
    expect(copies).to.have.length(2)
    for (const copy of copies) {
      expect(await readdir(copy.location)).to.include(BACKUP)
      // Once its write is in a write-ahead file, then in a table.
      for (const [turn, value] of ['newer', 'newest'].entries()) {
        const earlier = new Level<string, string>(copy.location)
        await earlier.put('same', value)
        await earlier.close()
        const again = await copyOf(copy)
        if (turn === 0) expect(await contents(again)).to.deep.equal({ ...whole, same: value })
      }
      expect(await contents(copy)).to.deep.equal({ ...whole, same: 'newest' })
    }
  })

  it('does not reappear in a new database', async () => {
    const data = await withTwoFiles()
    const copies: DataDir[] = []
    await aroundOpen(
      async () => copies.push(await copyOf(data)),
      async () => {},
      () => contents(data),
    )
    const [begun] = copies
    for (const name of await readdir(begun!.location)) if (name !== BACKUP) await rm(begun!.file(name))
    await write(begun!, true, put('same', 'new'))
    expect(await contents(begun!)).to.deep.equal({ same: 'new' })
  })

  it('is copied where the file system has no links', async () => {
    const data = await withTwoFiles()
    const { link } = fs.promises
    fs.promises.link = () => Promise.reject(Object.assign(new Error('no links'), { code: 'EPERM' }))
    syncBuiltinESMExports()
    try {
      const [file] = await logsOf(data)
      const lose = () => rm(data.file(file!))
      expect(
        await codeOf(
          aroundOpen(
            lose,
            async () => {},
            () => contents(data),
          ),
        ),
      ).to.equal('STORAGE_FAILED')
      expect(await contents(data)).to.deep.equal(whole)
    } finally {
      fs.promises.link = link
      syncBuiltinESMExports()
    }
  })
})

async function logsOf(data: DataDir): Promise<string[]> {
  return (await readdir(data.location)).filter(name => name.endsWith('.log')).sort()
}
