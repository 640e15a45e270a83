import { expect } from 'chai'
import { Replica } from '../../../../lib/core/replica.ts'
import type { StoreContext } from '../../../../lib/fleet/store/store-task.ts'
import { ChangedPaths } from '../../../../lib/fleet/store/uploads/changed-paths.ts'
import { Uploader } from '../../../../lib/fleet/store/uploads/uploader.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { signal } from '../../store/stores.ts'

/** An uploader that has read indexes with these zxid counters, in this order. */
async function afterReading(...counters: number[]): Promise<Uploader> {
  const core = { replica: Replica.empty(), status: { epoch: 1, appliedList: bootstrapIdField('abc') } }
  const store = {
    backups: {},
    intactBackup: async () => ({ zxid: zxid(1, counters.shift()!), bootstrapId: 'abc', uploads: [{}] }),
  }
  const uploader = new Uploader(
    { host: { core }, store } as unknown as StoreContext,
    new ChangedPaths(core.replica, () => {}),
  )
  while (counters.length > 0) await uploader.readIndex(signal)
  return uploader
}

describe('an uploader that reads the index again', () => {
  it('trusts one that is the same or newer', async () => {
    expect((await afterReading(5, 5, 9)).has(zxid(1, 9))).to.equal(true)
  })

  it('confirms no write by one that was rolled back, because its parts may be deleted', async () => {
    const uploader = await afterReading(9, 5)
    expect(uploader.has(zxid(1, 5))).to.equal(false)
    expect(uploader.isBehind).to.equal(true)
  })
})
