import { expect } from 'chai'
import * as fc from 'fast-check'
import { ResumeTokens } from '../../../../lib/client/streams/resume-token.ts'

describe('resume tokens', () => {
  it('keep their text, because applications store them', () => {
    const tokens = new ResumeTokens('/config', true)
    for (const [epoch, counter, time, text] of [
      [1, 1, 0, 'v1-1-1-0-1fing1q-ta1ol3'],
      [1, 255, 1700000000000, 'v1-1-ff-loyw3v28-1fing1q-h61ojg'],
      [1, 256, 1700000000000, 'v1-1-100-loyw3v28-1fing1q-14ygcr3'],
      [2, 1, 1700000000000, 'v1-2-1-loyw3v28-1fing1q-og08cc'],
      [4294967295, 4294967295, 78364164097, 'v1-ffffffff-ffffffff-10000001-1fing1q-18at3z1'],
    ] as const) {
      const position = { zxid: { epoch, counter }, time }
      expect(tokens.make(position)).to.equal(text)
      expect(tokens.read(text)).to.deep.equal(position)
      expect(tokens.read(`${text}\n`)).to.deep.equal(position)
    }
  })

  it('write their numbers as toString does', async () => {
    const word = fc.oneof(fc.nat(300), fc.nat(0xffffffff))
    await fc.assert(
      fc.property(word, word, fc.oneof(fc.nat(2000), fc.maxSafeNat()), (epoch, counter, time) => {
        const token = new ResumeTokens('/', true).make({ zxid: { epoch, counter }, time })
        expect(token.split('-').slice(1, 4)).to.deep.equal([
          epoch.toString(16),
          counter.toString(16),
          time.toString(36),
        ])
      }),
      { numRuns: 2000 },
    )
  })
})
