/** The leader's changes leave the room of the next base, so deletes lead out of a full store. */

import { op } from '../../../../../lib/index.ts'
import { sameZxid } from '../../../../../lib/model/zxid.ts'
import { NEVER_ABORTS } from '../../../../../lib/platform/waits.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import { deletesLeadOut, isStored, STALL } from '../checkers/way-out.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { BACKUP_MS } from '../stored-fleet.ts'
import { beginSmall, restarts } from './full-store.ts'
import type { ProgressStory } from './progress-story.ts'
import { quota } from './store-faults.ts'

const ROW = 'A42'
const UNSTORED = 'lib/host/durability/unstored-writes.ts'
/** A base of all these znodes has eight parts, and one value does not fit into the index. */
const PATHS = Array.from({ length: 16 }, (_, at) => `/d${at}`)
const VALUE_BYTES = 7800

/** Makes the tree by one write, so the former backup is small. Then the store has room for so many parts. */
async function beginImported(fleet: StoredFleet, instances: number, parts: number): Promise<void> {
  await beginSmall(fleet, instances)
  await using zk = await fleet.leader.machine.client<Uint8Array>({ durable: false })
  await zk.multi(PATHS.map(path => op.create(path, fleet.random.bytes(VALUE_BYTES))))
  await fleet.pass(10_000)
  // The index, the record and the object of the check at a start.
  fleet.failStore(quota(fleet.store, 3 + parts))
}

/** Resolves with false at the first write that the store does not take. */
async function rewrites(fleet: StoredFleet, count: number): Promise<boolean> {
  await using zk = await fleet.leader.machine.client<Uint8Array>({})
  for (let at = 0; at < count; at++)
    if (!(await isStored(zk.set(PATHS[at % PATHS.length]!, fleet.random.bytes(VALUE_BYTES), STALL)))) return false
  return true
}

export const wayOutStories: readonly ProgressStory[] = [
  {
    name: `${ROW}: deletes lead out of a store that has no room for a second base`,
    mutants: [
      { file: 'lib/store/backup-objects.ts', from: 'this.room.requireRoomForPart(job.purpose, this.last)', to: '' },
      {
        file: 'lib/fleet/store/fleet-store.ts',
        from: "isLackOfRoom(error) ? 'store-full'",
        to: "false ? 'store-full'",
      },
      { file: UNSTORED, from: 'isStoreFull === true', to: 'false' },
    ],
    async play(fleet) {
      await beginImported(fleet, 2, 15)
      fleet.check(ROW, (await rewrites(fleet, 32)) && 'the store does not fill up')
      // The changes of the first half do not fit into the index, so only a base leads out.
      await deletesLeadOut(fleet, ROW, PATHS.slice(8))

      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: a tree that does not grow never fills a store with room for little more than two bases`,
    mutants: [{ file: 'lib/fleet/store/uploads/uploader.ts', from: 'store.backups.lacksRoomForBase ||', to: '' }],
    async play(fleet) {
      await beginImported(fleet, 1, 20)
      // A base follows the first changes, before any write has to wait for it.
      const baseOf = async () => (await backupsNow(fleet).uploaded(NEVER_ABORTS))!.uploads[0]!.zxid
      const first = await baseOf()
      await rewrites(fleet, 2)
      await fleet.pass(BACKUP_MS)
      fleet.check(ROW, sameZxid(first, await baseOf()) && 'no base has followed the changes')
      fleet.check(ROW, !(await rewrites(fleet, 48)) && 'a write waits')
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: on a local disk, fast changes leave the room to a slow base`,
    setting: { hasJournal: true },
    mutants: [{ file: 'lib/fleet/store/uploads/uploader.ts', from: "plan !== 'inline' &&", to: 'false &&' }],
    async play(fleet) {
      const [{ store }, parts] = [fleet, 20]
      Object.defineProperty(store, 'freeBytes', {
        get: () => Math.min(parts, 3 + parts - store.objects.size) * VALUE_BYTES,
      })
      await beginImported(fleet, 1, parts)
      // The first upload with a second part is the base.
      let slowParts = 1
      fleet.failStore(({ kind, name }) =>
        kind === 'write' && name.endsWith('-1') && slowParts-- > 0 ? { effectMs: 2000, answerMs: 2001 } : undefined,
      )
      fleet.check(ROW, !(await rewrites(fleet, 24)) && 'a write waits')
    },
  },
  {
    name: `${ROW}: deletes lead out although one write has taken all room`,
    mutants: [
      {
        file: 'lib/fleet/store/uploads/uploader.ts',
        from: 'uploadIntoIndex(signal, true)',
        to: 'uploadIntoIndex(signal)',
      },
    ],
    async play(fleet) {
      await beginImported(fleet, 1, 8 + 1 + 4)
      await using zk = await fleet.leader.machine.client<Uint8Array>({})
      fleet.check(ROW, !(await isStored(zk.create('/large', fleet.random.bytes(60_000), STALL))) && 'it does not fit')
      fleet.check(ROW, (await rewrites(fleet, 2)) && 'the store does not fill up')
      await deletesLeadOut(fleet, ROW, ['/large', ...PATHS.slice(0, 10)])
    },
  },
]
