import { expect } from 'chai'
import { Elections } from '../../../benchmarks/elections.ts'

function world() {
  const lines: string[] = []
  let epoch = 1
  const ensemble = { epoch: async () => epoch }
  const elect = async () => ++epoch
  return {
    lines,
    ensemble,
    all: new Map([['etcd', ensemble]]),
    elect,
    elections: new Elections(line => lines.push(line)),
  }
}

const fail = () => Promise.reject(new Error('no answer'))
const failureOf = (work: Promise<unknown>) => work.then(() => 'no failure', String)

describe('elections during a benchmark', () => {
  it('are reported once, with the innermost step, and the step keeps its result', async () => {
    const { elections, all, elect, lines } = world()
    const result = await elections.during('million', all, async () => {
      await elect()
      await elections.during('round 1', all, async () => undefined)
      return elections.during('round 2', all, () => elections.during(undefined, all, elect))
    })
    expect(result).to.equal(3)
    expect(lines).to.deep.equal([
      'etcd had an election during "million" (epoch 1 to 2)',
      'etcd had an election during "round 2" (epoch 2 to 3)',
    ])
  })

  it('are not reported when the question causes them, but right before and after', async () => {
    const { elections, all, ensemble, elect, lines } = world()
    await elections.during('failover', all, async () => {
      await elect()
      await elections.caused('etcd', ensemble, elect)
      await elect()
    })
    expect(lines.map(line => /\((.*)\)/.exec(line)![1])).to.deep.equal(['epoch 1 to 2', 'epoch 3 to 4'])
  })

  it('cost a question that fails in one only its figures', async () => {
    const { elections, all, elect, lines } = world()
    const round = () => elections.during('round 1', all, () => elect().then(fail))
    expect(await elections.unlessFailed('watches', all, round)).to.equal(undefined)
    expect(lines.at(-1)).to.equal('"watches" has no figures, because it failed in an election: Error: no answer')
  })

  it('do not excuse a failure in a later step, or in a step that ends the leader on purpose', async () => {
    const { elections, all, ensemble, elect } = world()
    const later = () => elect().then(() => elections.during('round 1', all, fail))
    const caused = () => elections.caused('etcd', ensemble, () => elect().then(fail))
    for (const work of [later, caused])
      expect(await failureOf(elections.unlessFailed('watches', all, work))).to.equal('Error: no answer')
  })

  it('make the guard repeat its measurement, three times at most', async () => {
    const { elections, all, elect, lines } = world()
    const attempts = [elect, () => elect().then(fail), async () => 0.05]
    expect(await elections.repeating('set', all, () => attempts.shift()!())).to.equal(0.05)
    expect(lines).to.have.length(3)
    expect(await failureOf(elections.repeating('set', all, elect))).to.include('an election in each of 3 attempts')
  })
})
