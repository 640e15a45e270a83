/** Imitates on this system what Windows and Yarn do to the store. test/release/windows/ has the Windows build of Node. */
import fs from 'node:fs'
import { mkdir, open, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { Level } from 'level'
import { saveFile } from '../../../../lib/cli/migration/export-output.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { type Operation, openDatabase, writeBatch } from '../../../../lib/storage/level/leveldb/database.ts'
import { writeAheadFilesOf } from '../../../../lib/storage/level/leveldb/write-ahead-backup.ts'
import { OfflineDirectory } from '../../../../lib/storage/level/offline/offline-directory.ts'
import { codeOf, proposals } from '../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, flipped, type Pass } from '../../../support/peers/data-dir.ts'

describe('the store on other systems', () => {
  let data: DataDir
  const undo: (() => void)[] = []
  beforeEach(async () => {
    data = await DataDir.make()
  })
  afterEach(async () => {
    for (const step of undo.splice(0).reverse()) step()
    syncBuiltinESMExports()
    await data.destroy()
  })

  function replace(object: object, name: string, value: unknown): void {
    const own = Object.getOwnPropertyDescriptor(object, name)!
    Object.defineProperty(object, name, { ...own, value })
    syncBuiltinESMExports()
    undo.push(() => Object.defineProperty(object, name, own))
  }
  const failure = (code: string) => Object.assign(new Error(code), { code })

  async function expectRestart(): Promise<void> {
    await data.with(storage => storage.append(proposals(ZERO, 1, 5)))
    expect((await data.recovered()).suffix).to.have.length(5)
  }

  describe('Windows', () => {
    /** What happens just before LevelDB opens a database, and to its LOG afterwards. */
    let beforeOpen: (() => Promise<unknown>) | undefined
    let changeLog: ((file: string) => Promise<unknown>) | undefined
    beforeEach(() => {
      beforeOpen = changeLog = undefined
      replace(process, 'platform', 'win32')
      const { _open: original } = Level.prototype as unknown as { _open: Pass }
      replace(Level.prototype, '_open', async function (this: Level, ...args: unknown[]) {
        await beforeOpen?.()
        await original.apply(this, args)
        await changeLog?.(join(this.location, 'LOG'))
      })
    })

    const put = (key: string, value: string): Operation => ({
      type: 'put',
      key: Buffer.from(key),
      value: Buffer.from(value),
    })
    /** Writes each operation as a record of its own. Returns the write-ahead file. */
    async function write(...operations: Operation[]): Promise<string> {
      const database = await openDatabase(data.location, true)
      for (const operation of operations) await writeBatch(database, [operation])
      await database.close()
      return data.file((await writeAheadFilesOf(data.location)).at(-1)!)
    }
    async function values(): Promise<string[]> {
      const database = await openDatabase(data.location, false)
      const found = await database.values().all()
      await database.close()
      return found.map(String)
    }

    const logs = {
      'has CR LF': async (file: string) => writeFile(file, (await readFile(file, 'utf8')).replaceAll('\n', '\r\n')),
      'is missing': (file: string) => rm(file),
    }
    for (const [how, change] of Object.entries(logs)) {
      it(`starts again if the LOG ${how}`, async () => {
        changeLog = change
        await expectRestart()
      })

      it(`D2: keeps a write-ahead file that LevelDB could not read if the LOG ${how}`, async () => {
        changeLog = change
        const file = await write(put('a', 'kept'))
        beforeOpen = () => rm(file).then(() => mkdir(file))
        expect(await codeOf(values())).to.equal('STORAGE_FAILED')
        beforeOpen = undefined
        await rm(file, { recursive: true })
        expect(await values()).to.deep.equal(['kept'])
      })
    }

    for (const [what, last, expected] of [
      ['a changed value', put('a', 'new'), ['new']],
      ['a deletion', { type: 'del', key: Buffer.from('a') }, []],
    ] as const) {
      it(`D2: notices without a LOG that LevelDB stopped before ${what}`, async () => {
        changeLog = rm
        const file = await write(put('a', 'old'), last)
        beforeOpen = async () => {
          // A new file, since the backup is a hard link to the old one.
          const bytes = await readFile(file)
          await rm(file)
          await writeFile(file, bytes.subarray(0, -1))
        }
        expect(await codeOf(values())).to.equal('STORAGE_FAILED')
        beforeOpen = undefined
        expect(await values()).to.deep.equal(expected)
      })
    }

    it('D5: starts without a LOG after a power cut has torn the last record', async () => {
      changeLog = rm
      const file = await write(put('a', 'old'), put('a', 'torn'))
      await truncate(file, (await readFile(file)).length - 1)
      expect(await values()).to.deep.equal(['old'])
    })

    it('D5: starts without a LOG if a record after a damaged one changes a key again', async () => {
      changeLog = rm
      const file = await write(put('a', 'old'), put('b', 'x'.repeat(40_000)), put('a', 'new'))
      await writeFile(file, flipped(await readFile(file), 1000))
      expect(await values()).to.deep.equal(['new'])
    })

    for (const call of ['rename', 'rm', 'unlink'] as const) {
      it(`repeats ${call} while a virus scanner has the file open`, async () => {
        const original = fs.promises[call] as Pass
        let calls = 0
        replace(fs.promises, call, (...args: unknown[]) =>
          ++calls % 3 === 0 ? original(...args) : Promise.reject(failure(calls % 3 === 1 ? 'EPERM' : 'EBUSY')),
        )
        await expectRestart()
      })
    }

    it('counts a file that is being deleted as empty', async () => {
      const sizes = await data.with(storage => {
        replace(fs.promises, 'stat', () => Promise.reject(failure('EPERM')))
        return storage.sizes()
      })
      expect(sizes).to.deep.equal({ tree: 0, log: 0 })
    })

    it('names the limit of a path that is too long for LevelDB', async () => {
      const withLength = (length: number) => new DataDir(data.file('x'.repeat(length - data.location.length - 1)))
      expect((await withLength(235).failure()).code).to.equal('resolved')
      const { code, message } = await withLength(236).failure()
      expect(code).to.equal('STORAGE_FAILED')
      expect(message).to.match(/has 236 characters.* at most 235/)
    })

    it('locks a directory for recover without a symbolic link, and holds no file in the folders that it moves', async () => {
      await data.recovered()
      replace(fs.promises, 'symlink', () => Promise.reject(failure('EPERM')))
      const held = new Map<number, string>()
      const { openSync, closeSync } = fs
      replace(fs, 'openSync', (file: string, flags: number) => {
        const descriptor = openSync(file, flags)
        held.set(descriptor, file)
        return descriptor
      })
      replace(fs, 'closeSync', (descriptor: number) => {
        held.delete(descriptor)
        closeSync(descriptor)
      })
      const directory = await OfflineDirectory.take(data.location, 'a test', tmpdir(), true)
      const files = [...held.values()]
      await directory.release()
      expect(files).to.deep.equal([data.file('lock', 'held'), data.file('lock', 'LOCK')])
    })
  })

  describe("Yarn's Plug'n'Play", () => {
    beforeEach(async () => {
      const handle = await open(process.execPath)
      await handle.close()
      for (const name of ['sync', 'datasync'])
        replace(Object.getPrototypeOf(handle), name, () => {
          throw new Error('Method not implemented.')
        })
      // Yarn forwards to the function with a callback, which takes no iterable.
      replace(fs.promises, 'writeFile', async (...args: unknown[]) => (fs.writeFileSync as Pass)(...args))
    })

    it('starts, writes and starts again', expectRestart)

    it('saves a backup or an export', async () => {
      await mkdir(data.location)
      await saveFile(['one ', 'two'], data.file('saved'), new AbortController().signal)
      expect(await readFile(data.file('saved'), 'utf8')).to.equal('one two')
    })

    it('needs no method of FileHandle to sync, in any file of the library', async () => {
      const lib = new URL('../../../../lib/', import.meta.url)
      for (const name of await readdir(lib, { recursive: true })) {
        const source = name.endsWith('.ts') ? await readFile(new URL(name, lib), 'utf8') : ''
        if (source.includes('node:fs/promises')) expect(source, name).to.not.match(/\.(data)?sync\(\)(?!`)/)
      }
    })
  })
})
