import { expect } from 'chai'
import { LoggedValues, type Wanted } from '../../../../lib/host/feeds/logged-values.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { ZERO, type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { proposals } from '../../../../lib/testing/compliance/storage-values.ts'

const dataOf = (n: number) => Buffer.from(String(n))

describe('the values before replayed changes', () => {
  it('are read from the oldest that is wanted, and no entry twice', async () => {
    const log = proposals(ZERO, 1, 5000).map((entry, at): Proposal => {
      return {
        ...entry,
        txn: { kind: 'setData', path: `/${(at + 1) % 1000}`, data: dataOf(at + 1), version: 0, replaces: ZERO },
      }
    })
    let read = 0
    async function* readHistory(after: Zxid) {
      for (const entry of log.slice(after.counter)) {
        read++
        yield [entry]
      }
    }
    const summary = { base: ZERO, ranges: [{ epoch: 1, first: 1, last: 5000 }] }
    const values = new LoggedValues({ storage: { readHistory }, log: () => summary }, () => true, zxid(1, 5000))
    values.written('/500', zxid(1, 5001), dataOf(5001))
    for (const first of [4701, 4101]) {
      const counters = Array.from({ length: 200 }, (_, at) => first + at)
      const wanted = counters.map(
        (n): Wanted => ({ path: `/${n % 1000}`, replaces: zxid(1, n), change: { previous: undefined } }),
      )
      await values.find(wanted)
      expect(wanted.map(({ change }) => change.previous)).to.deep.equal(counters.map(dataOf))
      expect(read).to.equal(5001 - first)
    }
    expect(values.version('/999', zxid(1, 4999))?.data).to.deep.equal(dataOf(4999))
    expect(values.version('/500', zxid(1, 5001))?.data).to.deep.equal(dataOf(5001))
  })
})
