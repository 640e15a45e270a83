/** The file `owner` of a data directory, with and without the id of PM2's instance. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { lockFile } from '../../../lib/platform/files/file-lock.ts'
import { HELD } from '../../../lib/storage/level/directory/directory-lock.ts'
import { isHeldByFormerProcess, writeOwner } from '../../../lib/storage/level/directory/directory-owner.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const FIELDS = '"pid":4194305,"opener":"app.js:3","directory":"/data","host":"shop","born":"0","held":"1:2"'
const OF_0_7 = `{${FIELDS}}`
const UNDER_PM2 = `{${FIELDS},"pm2Id":"3"}`

describe('the golden file of the owner', () => {
  const { env } = process
  afterEach(() => {
    process.env = env
  })

  it('is read: only the same instance of PM2, or an unknown one, may be the former process', async () => {
    const directory = testFolder()
    const isFormer = (owner: string, pm_id: string) => {
      process.env = { ...env, pm_id }
      writeFileSync(join(directory, 'owner'), owner)
      return isHeldByFormerProcess(directory)
    }
    mkdirSync(dirname(join(directory, HELD)))
    const lock = await lockFile(join(directory, HELD), true)
    const whileHeld = [await isFormer(UNDER_PM2, '3'), await isFormer(UNDER_PM2, '4'), await isFormer(OF_0_7, '4')]
    await lock!.release()
    expect(whileHeld).to.eql([true, false, true])
    expect(await isFormer(UNDER_PM2, '3'), 'after a crash').to.equal(false)
  })

  it('is written', async () => {
    const directory = testFolder()
    process.env = { ...env, pm_id: '3' }
    await writeOwner(directory, 'app.js:3')
    const written = JSON.parse(readFileSync(join(directory, 'owner'), 'utf8'))
    expect(written).to.include({ pid: process.pid, opener: 'app.js:3', pm2Id: '3' })
  })
})
