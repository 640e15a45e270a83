/** The file `inode` of a data directory, as a peer on ext4 has written it for the golden directory `0.5-services`. */
import { cpSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type { PeerId } from '../../../lib/index.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const GOLDEN = '9d8de65a6835a0000505dbe062756fa1 10010635 1799136611765705232\n'
const [INCARNATION] = GOLDEN.split(' ')

describe('the golden file inode', function () {
  this.timeout(30_000)
  let [dataDir, file] = ['', '']

  beforeEach(() => {
    dataDir = testFolder()
    file = join(dataDir, 'inode')
    cpSync(join(import.meta.dirname, '0.5-services/directory'), dataDir, { recursive: true })
  })

  async function isCopy(): Promise<boolean> {
    const storage = new LevelStorage({ dataDir, ensemble: 'golden', peer: 3 as PeerId })
    return (await storage.open().finally(() => storage.close())).isCopy === true
  }

  it('marks its directory as a copy, and stays', async () => {
    writeFileSync(file, GOLDEN)
    expect([await isCopy(), readFileSync(file, 'utf8')]).to.deep.equal([true, GOLDEN])
  })

  it('marks the original if it has its own numbers, with or without a time of birth', async () => {
    for (const hasBirth of [true, false]) {
      writeFileSync(file, GOLDEN)
      const { ino, birthtimeNs } = statSync(file, { bigint: true })
      writeFileSync(file, `${INCARNATION} ${ino} ${hasBirth ? birthtimeNs : 0}\n`)
      expect(await isCopy()).to.equal(false)
    }
  })

  it('is added to a directory of an earlier release, which counts as the original', async () => {
    expect(await isCopy()).to.equal(false)
    const { ino, birthtimeNs } = statSync(file, { bigint: true })
    expect(readFileSync(file, 'utf8')).to.be.oneOf([birthtimeNs, 0].map(birth => `${INCARNATION} ${ino} ${birth}\n`))
  })
})
