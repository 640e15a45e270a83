/** What uploads cost, and how soon they come. */

import type { Client } from '../../../../../lib/client/client.ts'
import { mergeLayers } from '../../../../../lib/fleet/store/uploads/backup-layers.ts'
import { readBackup } from '../../../../../lib/host/backup/read-backup.ts'
import type { Znode } from '../../../../../lib/model/tree/znode.ts'
import { IdAllocator } from '../../../../../lib/recipes/index.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { type Call, storeFaults } from '../virtual-store.ts'

const MONTH_SECONDS = 30 * 86_400
const isPartWrite = ({ kind, name }: Call) => kind === 'write' && name.startsWith('backup-')

/** One instance whose application is idle, with a base of this size. The client does not wait for the store. */
async function beginWith(fleet: StoredFleet, bytes: number): Promise<Client<Uint8Array>> {
  const [first] = await fleet.begin(1)
  fleet.application.isIdle = true
  const zk = await first!.machine.client<Uint8Array>({ durable: false })
  await zk.create('/large', fleet.random.bytes(bytes))
  await fleet.pass(2 * BACKUP_MS)
  return zk
}

async function isStored(fleet: StoredFleet, path: string): Promise<boolean> {
  const backups = backupsNow(fleet)
  const znodes = new Map<string, Znode>()
  await readBackup(mergeLayers(await backups.download('latest', new AbortController().signal)), undefined, znodes)
  return znodes.has(path)
}

async function storesWithin(fleet: StoredFleet, zk: Client<Uint8Array>, path: string, ms: number): Promise<void> {
  await zk.create(path)
  await fleet.pass(ms)
  fleet.check('A17', !(await isStored(fleet, path)) && `the store lacks ${path} after ${ms} ms`)
}

export const uploads: Story[] = [
  {
    name: 'A17: a tree of 1 MB with a write each second uploads less than 10 GB a month',
    async play(fleet) {
      const [zk, seconds] = [await beginWith(fleet, 1e6), 120]
      // Once after the tree has grown, a second base makes the former backup hold the room for the next one.
      await zk.create('/first', fleet.random.bytes(10_000))
      await fleet.pass(3 * BACKUP_MS)
      const { write } = fleet.leader.machine.host!.store!.readings().calls!
      const before = { ...write }
      for (let second = 0; second < seconds; second++) {
        await zk.create(`/small-${second}`, fleet.random.bytes(100))
        await fleet.pass(1000)
      }
      const [monthly, calls] = [((write.bytes - before.bytes) / seconds) * MONTH_SECONDS, write.calls - before.calls]
      fleet.check('A17', monthly > 10e9 && `a month takes ${monthly} bytes`)
      fleet.check('A17', calls > seconds / 2 && `${seconds} s take ${calls} writes`)
      await storesWithin(fleet, zk, '/last', BACKUP_MS)
    },
  },
  {
    name: 'A17: a change after a quiet time is uploaded at once',
    async play(fleet) {
      const zk = await beginWith(fleet, 10)
      for (const path of ['/one', '/two']) {
        await storesWithin(fleet, zk, path, 300)
        await fleet.pass(4000)
      }
    },
  },
  {
    name: 'A17: changes are uploaded in time during a slow upload of a base',
    async play(fleet) {
      fleet.store.maxBytes = 16_384
      const zk = await beginWith(fleet, 300_000)
      // Until the former backup is large enough, a base is due sooner, and changes wait for it.
      await zk.set('/large', fleet.random.bytes(193_000))
      await fleet.pass(BACKUP_MS)
      // These changes are almost as large as the base, so the next ones make a base the cheaper upload.
      await zk.set('/large', fleet.random.bytes(187_000))
      await fleet.pass(BACKUP_MS)
      fleet.failStore(call => (isPartWrite(call) ? { effectMs: 1000, answerMs: 1000 } : undefined))
      const { length } = fleet.store.written
      await zk.create('/more', fleet.random.bytes(15_000))
      for (const path of ['/one', '/two', '/three', '/four', '/five']) await storesWithin(fleet, zk, path, BACKUP_MS)
      fleet.check('A17', fleet.store.written.slice(length).filter(isPartWrite).length < 13 && 'no base is uploaded')
      await storesWithin(fleet, zk, '/last', BACKUP_MS)
    },
  },
  {
    name: 'A17: changes are uploaded in time after a burst that follows the slow upload of a base',
    async play(fleet) {
      const zk = await beginWith(fleet, 10)
      for (const burst of ['/base', '/changes']) {
        for (let count = 0; count < 6; count++) await zk.create(`${burst}-${count}`, fleet.random.bytes(1e6))
        await fleet.pass(3000)
      }
      await storesWithin(fleet, zk, '/one', BACKUP_MS)
    },
  },
  {
    name: 'A17: three swallowed uploads in a row delay a change by seconds',
    async play(fleet) {
      const zk = await beginWith(fleet, 10)
      let left = 3
      fleet.failStore(({ kind }) => (kind === 'write' && left-- > 0 ? storeFaults.down() : undefined))
      await storesWithin(fleet, zk, '/one', 9000)
    },
  },
  {
    name: 'A11: missing changes give an error, and a token restores the state before them',
    async play(fleet) {
      const zk = await beginWith(fleet, 50_000)
      // A base follows the first uploaded changes, because the former backup is too small to hold its room.
      await zk.create('/kept', fleet.random.bytes(10_000))
      await fleet.pass(BACKUP_MS)
      await zk.create('/lost', fleet.random.bytes(10_000))
      await fleet.pass(BACKUP_MS)
      fleet.leader.kill()
      fleet.store.objects.delete(fleet.store.written.findLast(isPartWrite)!.name)
      fleet.application.isIdle = false
      const [refused] = fleet.add(1)
      await fleet.wait('A11', [refused!], 3000)
      await refused!.stop()
      await fleet.takeWrites('A11', fleet.add(1, { recover: refused!.token }), 5000)
      fleet.hasWarned('A11', /is missing\. The writes after .* are lost/)
      fleet.check('A11', !fleet.leader.machine.host!.core.replica.tree.has('/large') && 'the intact base is lost')
      const taken = await new IdAllocator(fleet.leader.zk!, '/ids').next().catch(({ code }) => code)
      fleet.check('A21', taken !== 'INVALID_DATA' && `a counter that may be lost gives ${taken}`)
    },
  },
]
