import { expect } from 'chai'
import { attacks } from './attacks.ts'
import { runHostile } from './hostile-run.ts'

describe('hostile connections', () => {
  it('end by themselves and leak no memory, while well-behaved clients are served (R2)', async function () {
    this.timeout(120_000)
    const { byKind, memory, attacked, clientsLeft } = await runHostile({
      connections: 1500,
      warmUp: 700,
      seed: 11,
      niceness: 0,
      pace: 1000,
      progress: () => {},
    })
    expect([...byKind.keys()].sort()).to.deep.equal(attacks.map(({ name }) => name).sort())
    expect(attacked.answered).to.be.greaterThan(50)
    expect(attacked.newSessions).to.be.greaterThan(0)
    expect(clientsLeft).to.be.within(4, 5)
    expect(memory.after.rss - memory.warm.rss).to.be.lessThan(48e6)
  })
})
