import fs, { existsSync, renameSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import { expect } from 'chai'
import type { PeerId } from '../../../../lib/index.ts'
import { MissingFiles } from '../../../../lib/storage/level/directory/missing-files.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe('D16: the check for missing files', () => {
  const { readdir } = fs.promises
  const { find } = MissingFiles.prototype
  let dataDir: string
  let storage: LevelStorage

  beforeEach(async () => {
    dataDir = path.join(testFolder(), 'data')
    storage = new LevelStorage({ dataDir, ensemble: 'test', peer: 1 as PeerId })
    await storage.open()
  })
  afterEach(async () => {
    fs.promises.readdir = readdir
    syncBuiltinESMExports()
    MissingFiles.prototype.find = find
    await storage.close()
  })

  for (const name of ['.', 'mark', 'identity', 'log', 'tree'])
    it(`finds that "${name}" is deleted while no file descriptor is free`, async () => {
      fs.promises.readdir = () => Promise.reject<never>(Object.assign(new Error('EMFILE'), { code: 'EMFILE' }))
      syncBuiltinESMExports()
      expect(await storage.findMissing('all').catch(String)).to.equal('Error: EMFILE')
      rmSync(path.join(dataDir, name), { recursive: true })
      expect(await storage.findMissing('all')).to.include('is missing')
    })

  it('does not create a directory again that goes between the check and the write of a note', async () => {
    MissingFiles.prototype.find = async () => void rmSync(dataDir, { recursive: true, force: true })
    expect(await storage.saveNote('members', 'text').catch(String)).to.include('STORAGE_FAILED')
    expect(existsSync(dataDir)).to.equal(false)
  })

  it('does not take a slow check from before the deletion for the return of the files', async () => {
    let release = (_: undefined) => {}
    MissingFiles.prototype.find = () => {
      MissingFiles.prototype.find = find
      return new Promise(resolve => {
        release = resolve
      })
    }
    const slow = storage.findMissing('all')
    renameSync(dataDir, `${dataDir}.moved`)
    const missing = await storage.findMissing('log')
    release(undefined)
    expect([missing, await slow].map(each => typeof each)).to.deep.equal(['string', 'string'])
    renameSync(`${dataDir}.moved`, dataDir)
    expect(await storage.findMissing('log')).to.equal(undefined)
  })
})
