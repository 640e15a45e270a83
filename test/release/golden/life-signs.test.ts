/** The empty files by which processes on different mounts of a `file://` store ask each other, as 0.14 names them. */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { answersTooLate, Questions } from '../../../lib/store/file/life-signs.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('the golden files asked and ending', () => {
  it('are written by a process that asks', async () => {
    const folder = testFolder()
    await new Questions(() => 0).staysSilent(folder)
    expect(readdirSync(folder).sort()).to.deep.equal(['asked', 'ending'])
  })

  it('are understood by a process that wakes from a stall', () => {
    const folder = testFolder()
    writeFileSync(join(folder, 'asked'), '')
    expect([answersTooLate(folder), readdirSync(folder)]).to.deep.equal([false, []])
    writeFileSync(join(folder, 'ending'), '')
    expect(answersTooLate(folder)).to.equal(true)
  })
})
