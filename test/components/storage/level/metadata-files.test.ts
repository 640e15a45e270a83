import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'chai'
import { readMemberMetadata } from '../../../../lib/host/links/member-metadata.ts'
import type { PeerId } from '../../../../lib/index.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { codeOf } from '../../../../lib/testing/compliance/storage-values.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe('the notes of a data directory', () => {
  let root: string
  let storage: LevelStorage
  beforeEach(() => {
    root = testFolder()
    storage = new LevelStorage({ dataDir: path.join(root, 'data'), ensemble: 'test', peer: 1 as PeerId })
  })
  afterEach(async () => {
    await storage.close()
  })

  it('may precede the first start, and survive a repair', async () => {
    expect(await storage.readNote('join')).to.equal(undefined)
    await storage.saveNote('join', 'ä\ncrc32 0\n')
    await storage.open()
    for (const text of ['old', 'new']) await storage.saveNote('members', text)
    await storage.beginRepair(new Error('damage'))
    await storage.endRepair()
    expect([await storage.readNote('join'), await storage.readNote('members')]).to.deep.equal(['ä\ncrc32 0\n', 'new'])
  })

  it('go into the open directory after process.chdir, and do not create a deleted one again', async () => {
    const before = process.cwd()
    process.chdir(root)
    storage = new LevelStorage({ dataDir: 'data', ensemble: 'test', peer: 1 as PeerId })
    await storage.open().finally(() => process.chdir(before))
    await storage.saveNote('members', 'text')
    expect(await readdir(path.join(root, 'data'))).to.include('members.note')
    await rm(path.join(root, 'data'), { recursive: true })
    expect([await codeOf(storage.saveNote('members', 'text')), await readdir(root)]).to.deep.equal([
      'STORAGE_FAILED',
      [],
    ])
  })

  it('are not written after close', async () => {
    await storage.close()
    expect(await codeOf(storage.saveNote('members', '{}'))).to.equal('CLOSED')
  })

  it('are DATA_CORRUPT when cut or changed, which for the members is a warning', async () => {
    await storage.saveNote('members', '{"seen":[]}')
    const file = path.join(root, 'data', 'members.note')
    const whole = await readFile(file, 'utf8')
    for (const damaged of ['', whole.slice(0, -1), whole.replace('seen', 'been')]) {
      await writeFile(file, damaged)
      expect(await codeOf(storage.readNote('members'))).to.equal('DATA_CORRUPT')
      const warnings: string[] = []
      expect(await readMemberMetadata(storage, warnings)).to.equal(undefined)
      expect(warnings.join()).to.include('members.note is damaged')
    }
  })
})
