import { expect } from 'chai'
import { sessionIdFromBigint, sessionIdFromWords } from '../../../lib/model/ids.ts'

describe('a session id from two words', () => {
  it('is correct, whichever ids are cached', () => {
    const words = [0, 1, 1024, 2048, 0x01000000, 0x01000400, 0x80000000, 0xffffffff]
    const pairs = words.flatMap(a => words.flatMap(b => [[a, b] as const, [a, b] as const, [b, a] as const]))
    for (const [high, low] of pairs)
      expect(sessionIdFromWords(high, low)).to.equal(sessionIdFromBigint((BigInt(high) << 32n) | BigInt(low)))
  })
})
