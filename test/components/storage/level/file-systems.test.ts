/** What a data directory makes of copies, and of file systems that report other numbers than ext4. */
import fs, { type BigIntStats, cpSync, renameSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import { expect } from 'chai'
import type { PeerId } from '../../../../lib/index.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { FileStore } from '../../../../lib/store/file/file-store.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe('a data directory', () => {
  const [{ stat, statfs }, { fsync }, { platform }] = [fs.promises, fs, process]
  let dataDir: string
  let storage: LevelStorage | undefined

  /** Resolves with whether the directory is taken for a copy. */
  async function restart(whileClosed = () => {}): Promise<boolean> {
    await storage?.close()
    whileClosed()
    storage = new LevelStorage({ dataDir, ensemble: 'test', peer: 1 as PeerId })
    return (await storage.open()).isCopy === true
  }
  function report(change: (real: BigIntStats) => Partial<BigIntStats>): void {
    fs.promises.stat = (async (file: string, options?: { bigint: true }) => {
      if (!options?.bigint) return stat(file)
      const real = await stat(file, options)
      return Object.assign(real, change(real))
    }) as typeof stat
    syncBuiltinESMExports()
  }
  /** The original stays, so that no other open file gets the inode number that the copy's `owner` names. */
  function replaceByCopy(): void {
    const original = testFolder()
    renameSync(dataDir, original)
    cpSync(original, dataDir, { recursive: true, preserveTimestamps: true })
  }
  const setPlatform = (value: string) => Object.defineProperty(process, 'platform', { value })

  beforeEach(async () => {
    dataDir = path.join(testFolder(), 'data')
    await restart()
    await storage!.saveEpochs({ accepted: 1, current: 1 })
  })
  afterEach(async () => {
    Object.assign(fs.promises, { stat, statfs })
    fs.fsync = fsync
    syncBuiltinESMExports()
    setPlatform(platform)
    await storage?.close()
  })

  const births: Record<string, (real: BigIntStats) => Partial<BigIntStats>> = {
    'times of birth': () => ({}),
    'no times of birth': () => ({ birthtimeNs: 0n }),
    'the last change as the time of birth': ({ ctimeNs }) => ({ birthtimeNs: ctimeNs }),
  }
  for (const [name, change] of Object.entries(births))
    describe(`on a file system with ${name}`, () => {
      beforeEach(() => restart(() => report(change)))

      it('E7: is a copy at each start, until its peer has synced', async () => {
        expect(await restart(replaceByCopy)).to.equal(true)
        await storage!.saveEpochs({ accepted: 2, current: 1 })
        expect(await restart()).to.equal(true)
        await storage!.saveEpochs({ accepted: 2, current: 2 })
        expect(await restart()).to.equal(false)
        expect(await restart(replaceByCopy)).to.equal(true)
        await storage!.endRepair()
        expect(await restart()).to.equal(false)
      })

      it('E7: is a copy if an older one was written over its files', async () => {
        // Without a time of birth, a reused inode number would hide the copy. The link keeps the number taken.
        await restart(() => fs.linkSync(`${dataDir}/inode`, `${dataDir}.older`))
        const overwrite = () => fs.writeFileSync(`${dataDir}/inode`, fs.readFileSync(`${dataDir}.older`))
        expect(await restart(overwrite)).to.equal(true)
      })

      it('E7: is a copy if one from its running peer was written over its files', async () => {
        const older = fs.readFileSync(`${dataDir}/inode`)
        expect(await restart(() => fs.writeFileSync(`${dataDir}/inode`, older))).to.equal(true)
      })

      it('is no copy after a move, a change of modes, or a reboot that changes its device', async () => {
        const move = () => {
          renameSync(dataDir, `${dataDir}.moved`)
          dataDir += '.moved'
        }
        expect(await restart(move)).to.equal(false)
        expect(await restart(() => fs.chmodSync(`${dataDir}/inode`, 0o660))).to.equal(false)
        expect(await restart(() => report(real => ({ ...change(real), dev: real.dev + 1n })))).to.equal(false)
      })

      it('D16: notices that it is replaced by a copy while it is open', async () => {
        expect(await storage!.findMissing('all')).to.equal(undefined)
        replaceByCopy()
        expect(await storage!.findMissing('log')).to.include('was replaced')
      })

      it('E7: stays a copy if it has replaced the open directory, and the peer stops before it notices', async () => {
        replaceByCopy()
        expect(await restart()).to.equal(true)
      })
    })

  it('D16: notices a snapshot in its place, which differs only by its device', async () => {
    report(({ dev }) => ({ dev: dev + 1n }))
    expect(await storage!.findMissing('log')).to.include('was replaced')
  })

  it('is neither replaced nor a copy on Linux if its inodes get other numbers', async () => {
    await restart()
    report(({ ino }) => ({ ino: ino + 1n }))
    expect(await storage!.findMissing('all')).to.equal(undefined)
    expect(await restart()).to.equal(platform !== 'linux')
  })

  it('counts the blocks of its volume in frsize, as virtiofs needs', async () => {
    const volume = { bsize: 2 ** 20, frsize: 4096, blocks: 100, bavail: 10 }
    Object.assign(fs.promises, { statfs: async () => volume })
    syncBuiltinESMExports()
    expect([await storage!.freeBytes(), await storage!.volumeBytes()]).to.eql([40_960, 409_600])
    expect(await new FileStore(dataDir).traits.inPlace.freeBytes()).to.equal(40_960)
  })

  it("follows a write of LevelDB by a sync of Node.js on macOS, and fails if the drive's cache is not written", async () => {
    const current = fs.statSync(path.join(dataDir, 'log', 'CURRENT')).ino
    fs.fsync = ((fd, done) =>
      fs.fstatSync(fd).ino === current ? done(new Error('EIO')) : fsync(fd, done)) as typeof fsync
    syncBuiltinESMExports()
    setPlatform('linux')
    await storage!.saveEpochs({ accepted: 2, current: 1 })
    setPlatform('darwin')
    expect(await storage!.saveEpochs({ accepted: 3, current: 1 }).catch(String)).to.match(/STORAGE_FAILED.*EIO/)
  })
})
