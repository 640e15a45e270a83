import { expect } from 'chai'
import { SharedReads } from '../../../../lib/monitoring/admin/views/views.ts'

describe('a read that admin pages share', () => {
  it('is made once for all, and again after a pause that grows with its cost, or after a change', async () => {
    let [now, reads] = [0, 0]
    const shared = new SharedReads<number>({ now: () => now }, tookMs => 10 * tookMs)
    const read = async (): Promise<number> => {
      now += 50
      return ++reads
    }
    expect(await Promise.all([shared.get('a', read), shared.get('a', read)])).to.deep.equal([1, 1])
    now = 549
    expect(await shared.get('a', read)).to.equal(1)
    now = 550
    expect(await shared.get('a', read)).to.equal(2)
    shared.forget()
    expect(await shared.get('a', read)).to.equal(3)
  })
})
