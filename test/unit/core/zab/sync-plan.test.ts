import { expect } from 'chai'
import { entriesUpTo, planSync } from '../../../../lib/core/zab/sync-plan.ts'
import type { HistorySummary } from '../../../../lib/model/messages/log-summary.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

describe('sync plan', () => {
  /** The leader has epoch 1 from counter 5 on, and the whole of epochs 2 and 4. The older log was purged. */
  const leader: HistorySummary = {
    base: zxid(1, 4),
    ranges: [
      { epoch: 1, first: 5, last: 9 },
      { epoch: 2, first: 1, last: 3 },
      { epoch: 4, first: 1, last: 2 },
    ],
  }

  it('counts the entries up to a zxid', () => {
    const counts = [zxid(1, 4), zxid(1, 6), zxid(3, 1), zxid(4, 1), zxid(5, 1)].map(last => entriesUpTo(leader, last))
    expect(counts).to.deep.equal([0, 2, 8, 9, 10])
  })

  const table: [what: string, last: [number, number], plan: string, after?: [number, number]][] = [
    ['sends nothing but the end to a learner at the end', [4, 2], 'diff', [4, 2]],
    ['continues from within the last epoch', [4, 1], 'diff', [4, 1]],
    ['continues from within an older epoch', [1, 7], 'diff', [1, 7]],
    ['continues from the end of an older epoch', [2, 3], 'diff', [2, 3]],
    ['continues from the base', [1, 4], 'diff', [1, 4]],
    ['sends a snapshot to a learner behind the base', [1, 3], 'snapshot'],
    ['sends a snapshot to an empty learner', [0, 0], 'snapshot'],
    ['truncates proposals that no later leader kept', [2, 5], 'truncate', [2, 3]],
    ['truncates a whole epoch that the leader lacks', [3, 1], 'truncate', [2, 3]],
    ['truncates an epoch that is longer on the learner', [1, 12], 'truncate', [1, 9]],
    ['truncates an epoch after its own', [5, 1], 'truncate', [4, 2]],
  ]

  for (const [what, last, kind, after] of table) {
    it(`Z19: ${what}`, () => {
      const plan = planSync(leader, zxid(...last))
      expect(plan).to.deep.equal(after === undefined ? { kind } : { kind, after: zxid(...after) })
    })
  }

  it('Z19: brings an empty learner to an empty leader by an empty DIFF', () => {
    expect(planSync({ base: zxid(0, 0), ranges: [] }, zxid(0, 0))).to.deep.equal({ kind: 'diff', after: zxid(0, 0) })
  })
})
