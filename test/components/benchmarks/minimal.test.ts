import { expect } from 'chai'
import { startMinimal } from '../../../benchmarks/ensembles/minimal.ts'
import { pacedWrites } from '../../../benchmarks/load/paced-writes.ts'

describe('the minimal ensemble of the benchmarks', () => {
  it('answers the paced writes that ZooKeeper gets, also when they overlap', async () => {
    await using minimal = await startMinimal()
    const job = { hosts: [minimal.host], pids: minimal.pids, perSecond: 100_000, count: 200 }
    const { latencies } = await pacedWrites({ kind: 'pacedWrites', ...job })
    expect(latencies).to.have.length(200)
  })
})
