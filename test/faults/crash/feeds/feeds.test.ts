import { expect } from 'chai'
import { runFeedTest } from './feed-run.ts'

describe('a killed process that follows changes$', () => {
  it('W11, W12: has received the whole committed log in the end, byte for byte', async function () {
    this.timeout(120_000)
    const { violation, records } = await runFeedTest(3, 2)
    expect(violation).to.equal(undefined)
    expect(records).to.be.greaterThan(100)
  })
})
