import { expect } from 'chai'
import { leaderLast } from '../../../benchmarks/ensembles/ensemble.ts'
import { leadershipOf, type MemberStatus } from '../../../benchmarks/ensembles/vivarium.ts'

describe('the addresses that a benchmark loads', () => {
  it('begin with the followers, whichever server leads', async () => {
    const orders = [0, 1, 2].map(leader => leaderLast({ hosts: ['a', 'b', 'c'], leader: async () => leader }))
    expect((await Promise.all(orders)).map(hosts => hosts.join(''))).to.deep.equal(['bca', 'acb', 'abc'])
  })
})

describe('the leader that a benchmark finds', () => {
  const status = (role: string, epoch: number, serving = true): MemberStatus => ({
    kind: 'status',
    role,
    epoch,
    serving,
  })
  const among = (...statuses: (MemberStatus | undefined)[]) => leadershipOf(new Map(statuses.entries()))

  it('is the one in whose epoch all members serve', () => {
    expect(among(status('following', 2), status('leading', 2))).to.deep.equal({ server: 1, epoch: 2 })
  })

  it('is none while a deposed leader still reports that it leads, or a member does not serve', () => {
    expect(among(status('leading', 1), status('leading', 2), status('following', 2))).to.equal(undefined)
    expect(among(status('leading', 2), status('following', 2, false))).to.equal(undefined)
    expect(among(status('leading', 2), undefined)).to.equal(undefined)
  })
})
