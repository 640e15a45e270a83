import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { EncodingError, secretTextOf, textChunks, textOf } from '../../../lib/platform/text-file.ts'
import { NOT_UTF8, withMarkAndCrLf } from '../../support/saved-text.ts'

describe('the decoder of text files', () => {
  const TEXT = 'user:Zoë 😀'
  const byteByByte = (bytes: Buffer) => text(textChunks(Readable.from([...bytes].map(byte => Buffer.of(byte)))))

  it('drops a byte order mark, whole and in chunks', async () => {
    const bytes = withMarkAndCrLf(TEXT)
    expect([textOf(bytes), secretTextOf(bytes), await byteByByte(bytes)]).to.deep.equal([TEXT, TEXT, TEXT])
  })

  for (const [encoding, saved] of NOT_UTF8)
    it(`refuses ${encoding}, except in a secret`, async () => {
      expect(() => textOf(saved('port=1'))).to.throw(EncodingError, 'save the file as UTF-8')
      expect(await byteByByte(saved('port=1')).catch(error => error)).to.be.instanceOf(EncodingError)
      expect(secretTextOf(saved(TEXT))).to.equal(TEXT)
    })

  it('names the first line that is not UTF-8', () => {
    expect(() => textOf(Buffer.from('a\nb\né\n', 'latin1')))
      .to.throw(EncodingError, 'not UTF-8')
      .with.property('line', 3)
  })

  it('refuses a stream that ends within a character', async () => {
    expect(await byteByByte(Buffer.from(TEXT).subarray(0, -1)).catch(error => error)).to.be.instanceOf(EncodingError)
  })

  it('takes a secret of random bytes as UTF-8, also with a zero at its start', () => {
    for (const bytes of [Buffer.of(0x61, 0, 0xfe, 0x62), Buffer.of(0, 0x61, 0xc3, 0x28)])
      expect(secretTextOf(bytes)).to.equal(bytes.toString())
  })

  it('passes a short line on at once, so that a script can wait for its answer', async () => {
    const input = new Readable({ read: () => undefined })
    input.push('ls\n')
    expect((await textChunks(input).next()).value).to.equal('ls\n')
  })
})
