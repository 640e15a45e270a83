import { expect } from 'chai'
import { Peer } from '../../lib/index.ts'
import { LogSegments } from '../../lib/storage/level/log/log-segments.ts'
import { type ResolvedRetention, retentionNumbers } from '../../lib/storage/log-retention.ts'
import type { LogRetention } from '../../lib/testing/compliance/index.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('a peer that is put together', () => {
  let dataDir: string
  beforeEach(() => {
    dataDir = testFolder()
  })

  /** The retention that a peer with these options requests from the store at a checkpoint. */
  async function retentionOf(options: LogRetention): Promise<ResolvedRetention> {
    const { purge } = LogSegments.prototype
    const asked: ResolvedRetention[] = []
    LogSegments.prototype.purge = function (checkpoint, retention, pins) {
      asked.push(retention)
      return purge.call(this, checkpoint, retention, pins)
    }
    try {
      await using peer = await Peer.open({ id: 1, dataDir, checkpointLogBytes: 1024, ...options })
      await using zk = await peer.client()
      while (asked.length === 0) await zk.create('/n', new Uint8Array(500), { sequential: true })
    } finally {
      LogSegments.prototype.purge = purge
    }
    const { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax } = asked[0]!
    return { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax }
  }

  it('passes each log retention option to the storage', async () => {
    const defaults = Object.entries(retentionNumbers).map(([name, { byDefault }]) => [name, byDefault])
    expect(await retentionOf({})).to.deep.equal(Object.fromEntries(defaults))
    const chosen = {
      logBytesKept: 11_000_000,
      logEntriesKept: 22_000,
      logAgeMsKept: 33_000,
      logPinnedBytesMax: 44_000_000,
    }
    expect(await retentionOf(chosen)).to.deep.equal(chosen)
  })
})
