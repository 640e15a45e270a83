/** The short form of `npm run test:blocked`, without its latency check. */
import { expect } from 'chai'
import { BlockedRun, HOLDER_TIMEOUT_MS } from './blocked-run.js'

describe('three members with peers in threads, under load', function () {
  this.timeout(180_000)
  const run = new BlockedRun()
  before(() => run.start(true, 40_000))
  after(() => run.stop())

  it('L9: serve all others while each application computes in turn', async () => {
    for (const member of run.members) expect((await run.block(member, 1000)).violations).to.deep.equal([])
  })

  it("S13: keep their leader while its application is blocked, and end that application's lease first", async () => {
    const facts = await Promise.all(run.members.map(member => member.order('facts')))
    const leader = run.members[facts.findIndex(({ role }) => role === 'leading')]!
    const { violations, lease } = await run.block(leader, HOLDER_TIMEOUT_MS + 1)
    expect(violations).to.deep.equal([])
    expect(lease!.endedMs).to.be.below(lease!.takenMs)
  })
})
