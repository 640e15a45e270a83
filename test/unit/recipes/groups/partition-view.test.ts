/** How many shares each member of a partition gets. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { quotaOf } from '../../../../lib/recipes/groups/partition-view.ts'

describe('a partition', () => {
  it('has quotas that add up, and that never shrink when a member leaves', async () => {
    const count = fc.integer({ min: 1, max: 50 })
    await fc.assert(
      fc.property(count, count, fc.nat(49), (shares, members, leaving) => {
        const quotas = (of: number) => Array.from({ length: of }, (_, rank) => quotaOf(rank, of, shares))
        const before = quotas(members + 1)
        expect(before.reduce((sum, quota) => sum + quota)).to.equal(shares)
        expect(Math.max(...before) - Math.min(...before)).to.be.within(0, 1)
        before.splice(leaving % before.length, 1)
        for (const [rank, quota] of quotas(members).entries()) expect(quota).to.be.at.least(before[rank]!)
      }),
    )
  })
})
