/** Reads a folder while a program still writes to it. Each pause of the reader lets the program continue. */
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { FolderSide } from '../../../../lib/client/folder/folder-side.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe('a folder that is being written', () => {
  let folder: string
  beforeEach(() => {
    folder = testFolder()
  })

  it('is read when its files are whole (F2)', async () => {
    const parts = ['a: 1\n', 'b: 2\n', 'c: 3\n']
    const side = new FolderSide(folder, async () => appendFileSync(join(folder, 'a.yaml'), parts.shift() ?? ''))
    const { contents } = await side.read()
    expect([...contents]).to.deep.equal([['a.yaml', '{"a":1,"b":2,"c":3}']])
  })

  it('gives a writer more time if its file ends within a line (F2)', async () => {
    const file = join(folder, 'a.yaml')
    writeFileSync(file, 'port: 84')
    const side = new FolderSide(folder, async ms => (ms === undefined ? undefined : appendFileSync(file, '43\n')))
    expect([...(await side.read()).contents]).to.deep.equal([['a.yaml', '{"port":8443}']])
  })

  it('is read without a file that never stops changing', async () => {
    writeFileSync(join(folder, 'still.json'), '1')
    const side = new FolderSide(folder, async () => appendFileSync(join(folder, 'log.json'), '1'))
    const { contents, faults } = await side.read()
    expect([...contents]).to.deep.equal([
      ['log.json', undefined],
      ['still.json', '1'],
    ])
    expect(faults.get('log.json')?.message).to.equal('the file keeps changing; it is read once it is stable')
  })
})
