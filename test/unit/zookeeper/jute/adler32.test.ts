import { deflateSync } from 'node:zlib'
import { expect } from 'chai'
import { adler32 } from '../../../../lib/zookeeper/jute/adler32.ts'

describe('adler32', () => {
  /** Compressed data in zlib's format ends with this checksum. */
  const byZlib = (bytes: Uint8Array): number => deflateSync(bytes).readUInt32BE(deflateSync(bytes).length - 4)

  it('is that of zlib, for any length and the highest bytes', () => {
    for (const length of [0, 1, 2, 5551, 5552, 5553, 100_000]) {
      for (const byte of [0, 7, 255]) {
        const bytes = new Uint8Array(length).fill(byte)
        expect([length, byte, adler32(bytes)]).to.deep.equal([length, byte, byZlib(bytes)])
      }
    }
  })

  it('continues from an earlier checksum', () => {
    const bytes = Buffer.from('one behind the other')
    expect(adler32(bytes.subarray(7), adler32(bytes.subarray(0, 7)))).to.equal(byZlib(bytes))
  })
})
