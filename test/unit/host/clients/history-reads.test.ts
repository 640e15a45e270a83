import { expect } from 'chai'
import { HistoryReads, type RemoteHistory } from '../../../../lib/host/clients/history-reads.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

describe('unfinished answers of the history', () => {
  it('share one limit, and the least recently read one is computed again', async () => {
    let computed = 0
    const history: RemoteHistory = {
      masked: acl => acl,
      at: async () => undefined,
      changes: async () => [],
      async differences() {
        computed++
        return [{ path: 'a'.repeat(400_000), before: undefined, after: undefined }]
      },
    }
    const query = Buffer.from(JSON.stringify(['differences', '/', ZERO, null])).toString('base64url')
    const reads = new HistoryReads(1_000_000)
    const clients = [1, 2, 3].map(() => new AbortController().signal)
    for (const client of clients) await reads.read(history, `0/${query}`, client)
    const counts: number[] = []
    for (const client of clients.reverse()) {
      await reads.read(history, `300000/${query}`, client)
      counts.push(computed)
    }
    expect(counts).to.deep.equal([3, 3, 4])
  })
})
