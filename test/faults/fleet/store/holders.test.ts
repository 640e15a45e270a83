import { expect } from 'chai'
import { Holders } from './holders.ts'

function violationsOf(...reports: readonly [holder: string, fence: number, at: number][]): string[] {
  const holders = new Holders()
  for (const [holder, fence, at] of reports) holders.add(holder, { path: '/l', fence, at: BigInt(at) })
  return holders.violations()
}

describe('the check of lock holders', () => {
  it('accepts holders in turn, also if their reports arrive in another order', () => {
    expect(violationsOf(['b', 2, 30], ['a', 1, 10], ['a', 1, 20], ['a', 3, 40])).to.deep.equal([])
  })

  it('finds two holders at once', () => {
    expect(violationsOf(['a', 1, 10], ['b', 2, 20], ['a', 1, 30])).to.deep.equal(['a and b hold /l at once'])
  })

  it('finds a fence that does not grow', () => {
    expect(violationsOf(['a', 2, 10], ['b', 2, 20])).to.deep.equal(['the fence of /l goes from 2 to 2'])
  })

  it('reports the lost lease of a holder that has no excuse, once', () => {
    const holders = new Holders()
    for (const holder of ['a', 'b']) holders.add(holder, { path: '/l', fence: 1, lost: 'expired' })
    expect(holders.takeLosses(holder => holder === 'a')).to.deep.equal(['b has lost a lease: expired'])
    expect(holders.takeLosses(() => false)).to.deep.equal([])
  })
})
