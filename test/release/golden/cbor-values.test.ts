/** Data of znodes as the codec `cbor` wrote them. Every later release reads them, and writes the same bytes. */
import { expect } from 'chai'
import { cbor } from '../../../lib/index.ts'

const samples: [release: string, value: unknown, bytes: string][] = [
  [
    '0.6',
    { a: [1, -2.5, 'ü', null, true], b: 2n ** 40n },
    'b9000261618501fbc00400000000000062c3bcf6f561621b0000010000000000',
  ],
  ['0.6', Buffer.of(1, 2), '420102'],
  ['0.7', new Date(1e12), 'c11a3b9aca00'],
  ['0.7', new Date(1500), 'c1fb3ff8000000000000'],
  ['0.7', new Set(['a']), 'd90102816161'],
  ['0.7', new Map([[1, { a: 2 }]]), 'd90103a101b90001616102'],
  ['0.7', Float32Array.of(1.5), 'd855440000c03f'],
  ['0.7', BigInt64Array.of(-2n), 'd84f48feffffffffffffff'],
]

describe('the golden values of the codec cbor', () => {
  for (const [release, value, bytes] of samples)
    it(`reads and writes ${bytes}, as ${release} did`, () => {
      expect(cbor.decode(Buffer.from(bytes, 'hex'))).to.deep.equal(value)
      expect(Buffer.from(cbor.encode(value)).toString('hex')).to.equal(bytes)
    })
})
