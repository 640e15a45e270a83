/** The uploads that answers wait for: after an election, beside a base, at their pace, and at the store's limit. */
import { expect } from 'chai'
import type { Client } from '../../../../../lib/client/client.ts'
import { mergeLayers } from '../../../../../lib/fleet/store/uploads/backup-layers.ts'
import { BackupSize } from '../../../../../lib/fleet/store/uploads/backup-size.ts'
import { Pace } from '../../../../../lib/fleet/store/uploads/pace.ts'
import { RecentChanges } from '../../../../../lib/fleet/store/uploads/recent-changes.ts'
import { Uploader } from '../../../../../lib/fleet/store/uploads/uploader.ts'
import { readBackup } from '../../../../../lib/host/backup/read-backup.ts'
import { RestoredZnodes } from '../../../../../lib/host/backup/restored-tree.ts'
import { hasCode } from '../../../../../lib/model/errors.ts'
import type { Znode } from '../../../../../lib/model/tree/znode.ts'
import { sameZxid } from '../../../../../lib/model/zxid.ts'
import { NEVER_ABORTS } from '../../../../../lib/platform/waits.ts'
import { StoredBackups } from '../../../../../lib/store/stored-backups.ts'
import { replaceGetter, replaceMethod } from '../../../mutants/mutant.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import { type Story, storeRun } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'

interface StoryWithMutant extends Story {
  readonly mutants: Record<string, () => () => void>
}

const ROW = 'A17'

const clientOf = (fleet: StoredFleet) => fleet.leader.machine.client<Uint8Array>({})
const baseOf = async (fleet: StoredFleet) => (await backupsNow(fleet).latest(NEVER_ABORTS))!.uploads[0]!

/** The store must have this path at once. Reading it compares the digest of all layers with that of the tree. */
async function isInStore(fleet: StoredFleet, path: string): Promise<void> {
  const znodes = new Map<string, Znode>()
  const layers = await backupsNow(fleet).download('latest', NEVER_ABORTS)
  const damage = await readBackup(mergeLayers(layers), undefined, znodes).then(() => '', String)
  fleet.check(ROW, damage || (!znodes.has(path) && `the store lacks ${path}`))
}

async function createsWithin(fleet: StoredFleet, zk: Client<Uint8Array>, path: string, bytes: number, ms: number) {
  const began = fleet.time.now()
  await zk.create(path, fleet.random.bytes(bytes), { timeout: 60_000 })
  fleet.check(ROW, fleet.time.now() - began > ms && `${path} takes ${Math.round(fleet.time.now() - began)} ms`)
  await isInStore(fleet, path)
}

/** A fleet whose base has 20 parts, and whose changes have some uploads and an inline rest. */
async function beginLarge(fleet: StoredFleet, instances: number): Promise<Client<Uint8Array>> {
  fleet.store.maxBytes = 16_384
  await fleet.begin(instances)
  const zk = await clientOf(fleet)
  for (const bytes of [300_000, 10]) {
    await zk.create(`/large-${bytes}`, fleet.random.bytes(bytes))
    await fleet.pass(2 * BACKUP_MS)
  }
  return zk
}

const firstWriteAddsToBase = async (fleet: StoredFleet, replaceLeader: () => Promise<void>) => {
  const before = await baseOf(fleet)
  await replaceLeader()
  const zk = await clientOf(fleet)
  await createsWithin(fleet, zk, '/first', 10, 1000)
  await createsWithin(fleet, zk, '/second', 5000, 1000)
  fleet.check(ROW, !sameZxid((await baseOf(fleet)).zxid, before.zxid) && 'the new leader has uploaded a base')
}

const stories: StoryWithMutant[] = [
  {
    name: 'a new leader adds to the base of its predecessor, whose last changes are old',
    async play(fleet) {
      const zk = await beginLarge(fleet, 3)
      fleet.application.isIdle = true
      await zk.create('/old', fleet.random.bytes(5000))
      await zk.create('/inline')
      await fleet.pass(50_000)
      await zk.create('/held', undefined, { ephemeral: true })
      await firstWriteAddsToBase(fleet, async () => {
        fleet.leader.kill(true)
        await fleet.until(ROW, () => fleet.leader?.serves !== true && 'no leader')
      })
    },
    mutants: {
      'a follower keeps no paths': () =>
        replaceMethod(RecentChanges.prototype, 'forgetOld', () => {
          return function (this: RecentChanges) {
            this.paths.forgetUntil({ ...this.paths.replica.zxid, counter: 2 ** 31 })
          }
        }),
      'the paths of the inline changes are not read': () =>
        replaceMethod(StoredBackups.prototype, 'inlineChanges', () => () => undefined),
    },
  },
  {
    name: 'an instance that has restored the backup adds to its base',
    async play(fleet) {
      const zk = await beginLarge(fleet, 1)
      await zk.create('/large-10/held', undefined, { ephemeral: true })
      // The paths of inline changes are uploaded again in any case.
      await zk.create('/uploaded', fleet.random.bytes(5000))
      await zk.create('/last')
      await firstWriteAddsToBase(fleet, async () => {
        fleet.trouble('a crash')
        fleet.leader.kill(true)
        await fleet.takeWrites(ROW, fleet.add(1))
      })
    },
    mutants: {
      'the ephemerals that a restore deletes stay in the backup': () =>
        replaceMethod(RestoredZnodes.prototype, 'changedPaths', changedPaths => {
          return function* (this: RestoredZnodes) {
            for (const path of changedPaths.call(this)) if (!path.startsWith('/large')) yield path
          }
        }),
    },
  },
  {
    name: 'groups that do not fit into the index go on during the slow upload of a base',
    async play(fleet) {
      const zk = await beginLarge(fleet, 1)
      const before = await baseOf(fleet)
      for (let count = 0; sameZxid((await baseOf(fleet)).zxid, before.zxid); count++) {
        // Only a base has more than ten parts.
        if (count === 0)
          fleet.failStore(({ kind, name }) =>
            kind === 'write' && /^backup-\d+-1\d$/.test(name) ? { effectMs: 1000, answerMs: 1000 } : undefined,
          )
        await createsWithin(fleet, zk, `/group-${count}`, 5000, 1500)
        await fleet.pass(300)
      }
      await createsWithin(fleet, zk, '/last', 10, 1500)
    },
    mutants: {
      'groups wait for a base': () =>
        replaceMethod(Uploader.prototype, 'uploadBaseBeside', () => Uploader.prototype.uploadBase),
    },
  },
  {
    name: 'large awaited writes are faster than 500 KiB a second, and small ones at most 20 groups a second',
    setting: { storeMs: 2 },
    async play(fleet) {
      await fleet.begin(1)
      fleet.application.isIdle = true
      const zk = await clientOf(fleet)
      const began = fleet.time.now()
      for (let count = 0; count < 10; count++) await zk.create(`/large-${count}`, fleet.random.bytes(500_000))
      fleet.check(ROW, fleet.time.now() - began > 2000 && `5 MB take ${fleet.time.now() - began} ms`)
      await fleet.pass(20_000)
      const { write } = fleet.leader.machine.host!.store!.readings().calls!
      const [{ calls }, until] = [write, fleet.time.now() + 10_000]
      let count = 0
      for (; fleet.time.now() < until; count++) await zk.set('/large-0', fleet.random.bytes(100))
      fleet.check(ROW, (count < 250 || count > 310) && `10 s have ${count} groups`)
      fleet.check(ROW, write.calls - calls > 1.2 * count && `${count} groups take ${write.calls - calls} writes`)
    },
    mutants: { 'groups have no pace': () => replaceMethod(Pace.prototype, 'countGroup', () => () => {}) },
  },
  {
    name: 'writers that await each write share one group, and do not wait for two',
    async play(fleet) {
      await fleet.begin(3)
      fleet.application.isIdle = true
      const clients = await Promise.all(fleet.wanted.map(({ machine }) => machine.client<Uint8Array>({})))
      fleet.failStore(() => ({ effectMs: 30, answerMs: 60 }))
      const until = fleet.time.now() + 3000
      let count = 0
      const repeat = async (zk: Client<Uint8Array>, path: string) => {
        for (; fleet.time.now() < until; count++) await zk.set(path, fleet.random.bytes(10), { upsert: true })
      }
      await Promise.all(clients.flatMap((zk, at) => [0, 1, 2, 3].map(lane => repeat(zk, `/key-${at}-${lane}`))))
      fleet.check(ROW, count < 12 * (3000 / 80) && `12 writers make ${count} writes in 3 s`)
    },
    mutants: { 'a group follows the last one at once': () => replaceMethod(Pace.prototype, 'gather', () => () => {}) },
  },
  {
    name: 'a tree near the limit of the store cannot grow, and takes overwrites and deletes',
    async play(fleet) {
      fleet.store.maxBytes = 16_384
      await fleet.begin(1)
      fleet.application.isIdle = true
      const zk = await clientOf(fleet)
      const create = (count: number) => zk.create(`/n${count}`, fleet.random.bytes(20_000)).then(() => {}, String)
      let count = 0
      while (count < 60 && (await create(count)) === undefined) count++
      await fleet.pass(2 * BACKUP_MS)
      while (count < 60 && (await create(count)) === undefined) count++
      fleet.check(ROW, (count < 44 || count > 50) && `a store for 52 znodes takes ${count}`)
      const refusal = await zk.create('/more').catch(error => error)
      fleet.check(ROW, !hasCode(refusal, 'STORAGE_LOW') && `a create gives ${refusal}`)
      fleet.check(ROW, !String(refusal).includes('store is near its limit') && `no cause fits in ${refusal}`)
      await fleet.reports(ROW, fleet.leader, 'store-full', 100)
      await zk.create('/lock', undefined, { ephemeral: true })
      for (let round = 0; round < 40; round++) await zk.set('/n0', fleet.random.bytes(20_000))
      for (let at = 0; at < 10; at++) await zk.delete(`/n${at}`)
      await createsWithin(fleet, zk, '/again', 20_000, 3000)
    },
    mutants: { 'growth is never refused': () => replaceGetter(BackupSize.prototype, 'isFull', () => () => false) },
  },
  {
    name: 'one write far past the limit of the store is undone by a delete',
    async play(fleet) {
      fleet.store.maxBytes = 4096
      await fleet.begin(1)
      fleet.application.isIdle = true
      const zk = await clientOf(fleet)
      const quick = await fleet.leader.machine.client<Uint8Array>({ durable: false })
      await quick.create('/huge', fleet.random.bytes(900_000))
      await fleet.pass(20_000)
      await fleet.reports(ROW, fleet.leader, 'store-full', 100)
      await zk.delete('/huge', { timeout: 2000 })
      await createsWithin(fleet, zk, '/again', 10, 5000)
    },
    mutants: {},
  },
  {
    name: 'a tree that compresses well may be larger than the limit of the store',
    async play(fleet) {
      fleet.store.maxBytes = 16_384
      await fleet.begin(1)
      fleet.application.isIdle = true
      const zk = await clientOf(fleet)
      for (let count = 0; count < 30; count++) await zk.create(`/n${count}`, new Uint8Array(100_000))
      await isInStore(fleet, '/n29')
    },
    mutants: {},
  },
]

describe('the groups of a simulated fleet with a store', function () {
  this.timeout(120_000)

  for (const each of stories) {
    const story = { ...each, name: `${ROW}: ${each.name}` }
    it(story.name, async () => expect((await storeRun(story, 1)).violation?.message ?? '').to.equal(''))
    for (const [name, apply] of Object.entries(story.mutants))
      it(`break ${ROW} if ${name} @mutant`, async () =>
        expect((await storeRun(story, 1, { apply })).violation?.row).to.equal(ROW))
  }
})
