import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { questions } from '../../../benchmarks/questions/all.js'
import { checkGoals, type Goal, goals, peersAhead } from '../../../benchmarks/report/goals.js'
import { figure, latency } from './figures.js'

const threefold: Goal = { figure: 'set', who: 'vivarium', ratio: 3 }

describe('goals of the benchmarks', () => {
  it('are met by the factor to the better peer', () => {
    const zookeeper = figure('ZooKeeper', [90, 100, 500])
    const met = checkGoals([figure('vivarium', [300, 310, 1]), zookeeper], [threefold])
    expect(met).to.have.length(1)
    expect(met[0]).to.include({ wanted: '≥ 3 ×', reached: '3.10 ×', met: true })
    const missed = checkGoals([figure('vivarium', [300]), zookeeper, figure('etcd', [150])], [threefold])
    expect(missed[0]).to.include({ reached: '2.00 ×', met: false })
  })

  it('compare round by round, since the speed of the machine changes', () => {
    const figures = [figure('vivarium', [400, 500, 1200]), figure('ZooKeeper', [100, 200, 300])]
    expect(checkGoals(figures, [threefold])[0]).to.include({ reached: '4.00 ×', met: true })
  })

  it('compare with the lower peer where less is better', () => {
    const less = { better: 'lower', unit: 'ms' } as const
    const figures = [figure('vivarium', [10], less), figure('ZooKeeper', [40], less), figure('etcd', [16], less)]
    expect(checkGoals(figures, [{ ...threefold, ratio: 0.5 }])[0]).to.include({ wanted: '≤ 0.5 ×', met: false })
    expect(checkGoals(figures, [{ ...threefold, ratio: 0.7 }])[0]).to.include({ reached: '0.63 ×', met: true })
  })

  it('want latencies to be low, although rates are to be high', () => {
    const figures = [figure('vivarium', [1], latency(3)), figure('ZooKeeper', [1000], latency(4))]
    const goal: Goal = { figure: 'set', who: 'vivarium', measure: 'latency', ratio: 0.75 }
    expect(checkGoals(figures, [goal])[0]).to.include({ wanted: '≤ 0.75 ×', reached: '0.75 ×', met: true })
  })

  it('check the worst round where they say so', () => {
    const own = figure('vivarium', [20, 21, 400], { better: 'lower', unit: 'ms' })
    const goal: Goal = { figure: 'set', who: 'vivarium', value: 150 }
    expect(checkGoals([own], [goal])[0]).to.include({ wanted: '≤ 150 ms', reached: '21 ms', met: true })
    expect(checkGoals([own], [{ ...goal, measure: 'worst' }])[0]).to.include({ reached: '400 ms', met: false })
  })

  it('have no verdict without a peer, and none without a figure', () => {
    const alone = [figure('vivarium', [300]), figure('embedded', [100])]
    expect(checkGoals(alone, [threefold])[0]).to.include({ reached: undefined, met: undefined })
    expect(checkGoals([figure('ZooKeeper', [1])], [threefold])).to.deep.equal([])
  })

  it('name each peer that is ahead', () => {
    const figures = [figure('vivarium', [20]), figure('embedded', [1]), figure('ZooKeeper', [10]), figure('etcd', [30])]
    expect(peersAhead(figures)).to.deep.equal(['etcd is ahead in "set of 100 bytes": 30/s to 20/s'])
    expect(peersAhead(figures.map(each => ({ ...each, better: 'lower', unit: 'ms' })))).to.deep.equal([
      'ZooKeeper is ahead in "set of 100 bytes": 10 ms to 20 ms',
    ])
  })

  it('say what they compare with', () => {
    for (const goal of goals) expect([goal.ratio, goal.value].filter(each => each !== undefined)).to.have.length(1)
  })
})

describe('questions of the benchmarks', () => {
  it('have a name each, and a question as their title', () => {
    expect(new Set(questions.map(({ name }) => name)).size).to.equal(questions.length)
    for (const { title } of questions) expect(title).to.match(/^[A-Z].*\?$/)
  })

  it('are all in the README, marked if they run by default', () => {
    const page = readFileSync(new URL('../../../benchmarks/README.md', import.meta.url), 'utf8')
    const rows = page.match(/^\| `[a-z-]+` \| ●? ?\| .*\?/gm)
    const expected = questions.map(({ name, title, onlyFull }) => `| \`${name}\` | ${onlyFull ? '' : '● '}| ${title}`)
    expect(rows).to.deep.equal(expected)
  })
})
