import { Readable } from 'node:stream'
import { expect } from 'chai'
import { Replica } from '../../../../lib/core/replica.ts'
import type { StoreContext } from '../../../../lib/fleet/store/store-task.ts'
import { ChangedPaths } from '../../../../lib/fleet/store/uploads/changed-paths.ts'
import { Uploader } from '../../../../lib/fleet/store/uploads/uploader.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { MemoryStore } from '../../../../lib/store/memory-store.ts'
import type { Store } from '../../../../lib/store/store.ts'
import { StoredBackups } from '../../../../lib/store/stored-backups.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'
import { encrypted, intercepted, signal } from '../../store/stores.ts'

const backupsIn = (store: Store) => new StoredBackups(encrypted(store), new VirtualClock())
const upload = (backups: StoredBackups, counter: number) =>
  backups.upload({ zxid: zxid(1, counter), bootstrapId: 'abc' }, Readable.from([Buffer.of(1)]), signal)

function uploaderOf(backups: StoredBackups): Uploader {
  const core = { replica: Replica.empty(), status: { epoch: 1, appliedList: bootstrapIdField('abc') } }
  const store = { backups, intactBackup: () => backups.uploaded(signal) }
  return new Uploader({ host: { core }, store } as unknown as StoreContext, new ChangedPaths(core.replica, () => {}))
}

/** An uploader that has read indexes with these zxid counters, in this order. */
async function afterReading(...counters: number[]): Promise<Uploader> {
  const store = new MemoryStore().open()
  const uploader = uploaderOf(backupsIn(store))
  for (const counter of counters) {
    await store.delete('backup', signal)
    await upload(backupsIn(store), counter)
    await uploader.readIndex(signal)
  }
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

  it('confirms no write that a database shows only to this read, while another read ends before it', async () => {
    const store = new MemoryStore().open()
    let beforeRead: (() => Promise<void>) | undefined
    const database = intercepted(store, async (call, method) => {
      const step = beforeRead
      beforeRead = undefined
      await step?.()
      const found = await call()
      return method === 'read' && found ? { ...found, timeline: '1' } : found
    })
    const backups = backupsIn(database)
    await upload(backups, 5)
    beforeRead = async () => {
      await backups.uploaded(signal)
      await upload(backupsIn(store), 9)
    }
    const uploader = uploaderOf(backups)
    await uploader.readIndex(signal)
    expect(uploader.has(zxid(1, 9))).to.equal(false)
    await uploader.readIndex(signal)
    expect(uploader.has(zxid(1, 9))).to.equal(true)
  })
})
