import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { asUtf8, chunksAsUtf8, EncodingError, secretTextOf, textOf } from '../../../lib/platform/text-file.js'
import { SAVED } from '../../support/saved-text.js'

describe('the decoder of text files', () => {
  const TEXT = 'user:Zoë 😀'
  const byteByByte = (bytes: Buffer) => buffer(chunksAsUtf8(Readable.from([...bytes].map(byte => Buffer.of(byte)))))

  for (const [encoding, saved] of SAVED)
    it(`reads ${encoding}, whole and in chunks`, async () => {
      const bytes = saved(TEXT)
      const converted = [asUtf8(bytes), await byteByByte(bytes)].map(each => new TextDecoder().decode(each))
      expect([textOf(bytes), secretTextOf(bytes), ...converted]).to.deep.equal([TEXT, TEXT, TEXT, TEXT])
    })

  it('names what is wrong with another encoding', async () => {
    expect(() => textOf(Buffer.from('a\nb\né\n', 'latin1')))
      .to.throw(EncodingError, 'not UTF-8')
      .with.property('line', 3)
    expect(() => textOf(Buffer.of(0x61, 0, 0, 0))).to.throw(EncodingError, 'UTF-32')
    const cutOff = Buffer.from('\ufeffabc', 'utf16le').subarray(0, -1)
    expect(() => textOf(cutOff)).to.throw(EncodingError, 'not valid UTF-16LE')
    expect(await byteByByte(cutOff).catch(error => error)).to.be.instanceOf(EncodingError)
  })

  it('takes a secret of random bytes as UTF-8, also with a zero at its start', () => {
    for (const bytes of [Buffer.of(0x61, 0, 0xfe, 0x62), Buffer.of(0, 0x61, 0xc3, 0x28)])
      expect(secretTextOf(bytes)).to.equal(bytes.toString())
  })

  it('passes a short line on at once, so that a script can wait for its answer', async () => {
    const input = new Readable({ read: () => undefined })
    input.push('ls\n')
    expect(`${(await chunksAsUtf8(input).next()).value}`).to.equal('ls\n')
  })
})
