import { expect } from 'chai'
import { leaderLast } from '../../../benchmarks/ensembles/ensemble.js'

describe('the addresses that a benchmark loads', () => {
  it('begin with the followers, whichever server leads', async () => {
    const orders = [0, 1, 2].map(leader => leaderLast({ hosts: ['a', 'b', 'c'], leader: async () => leader }))
    expect((await Promise.all(orders)).map(hosts => hosts.join(''))).to.deep.equal(['bca', 'acb', 'abc'])
  })
})
