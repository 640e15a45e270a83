import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { readSecretText } from '../../../lib/platform/secret-files.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a secret in a file', () => {
  function read(bytes: Uint8Array): string {
    const folder = testFolder()
    writeFileSync(join(folder, 'secret'), bytes)
    return readSecretText(join(folder, 'secret'))
  }

  it('may be UTF-16 of either byte order, without a mark', () => {
    const littleEndian = Buffer.from('pässword\r\n', 'utf16le')
    expect([read(littleEndian), read(Buffer.from(littleEndian).swap16())]).to.deep.equal(['pässword', 'pässword'])
  })

  it('is read as in release 0.3 if it is random bytes that begin like UTF-16', () => {
    for (const start of ['feff4142', '41004200', '00410042']) {
      const bytes = Buffer.from(`${start}8f3a61c47be2905d`, 'hex')
      expect(read(bytes), start).to.equal(new TextDecoder().decode(bytes))
    }
  })
})
