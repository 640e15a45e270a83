/** Nothing optional stops a backup or a start: no copy, no history, no clean-up. */
import { ZnodeHistoryService } from '../../../../../lib/host/feeds/znode-history.ts'
import { op } from '../../../../../lib/index.ts'
import { NEVER_ABORTS } from '../../../../../lib/platform/waits.ts'
import { replaceMethod } from '../../../mutants/mutant.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import { makesProgress } from '../checkers/progress.ts'
import { beginIdle } from '../services/service-story.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'
import type { ProgressStory } from './progress-story.ts'
import { limitBytes, limited, objects, quota, spaceAlarm } from './store-faults.ts'

const ROW = 'A42'
const ROOM = 'lib/store/room/room.ts'
const UPLOADER = 'lib/fleet/store/uploads/uploader.ts'
const KEEPER = 'lib/fleet/store/backup-keeper.ts'
const FREES_NOTHING = { file: ROOM, from: 'return isLackOfRoom(refusal) &&', to: 'return false &&' }
const takenForLocalDisk = (always: boolean) => ({
  file: 'lib/store/room/lack-of-room.ts',
  from: 'return causesOf(error).some(',
  to: `return ${always}; [].some(`,
})
const historyKept = { paths: ['/config'] }

export const partsOf = ({ store }: StoredFleet) => [...store.objects.keys()].filter(name => objects.parts.test(name))

/** Writes bytes that do not compress, and leaves time for their upload. */
export async function put(fleet: StoredFleet, path: string, bytes: number): Promise<void> {
  const { machine } = fleet.leader
  await using zk = await machine.client<Uint8Array>({ durable: false })
  await zk.set(path, fleet.random.bytes(bytes), { upsert: true })
  fleet.writes.acknowledge(path, machine.host!.core)
  await fleet.pass(4000)
}

/** A base of 14 KB is one part. The index takes 2 KB of changes, or 5 KB in a full store. */
export async function beginSmall(fleet: StoredFleet, count: number): Promise<void> {
  fleet.store.maxBytes = 16_384
  await beginIdle(fleet, count)
}

/** Stops all instances. The next one must serve soon, with every write and without a token. */
export async function restarts(fleet: StoredFleet, row: string): Promise<void> {
  await fleet.stop(fleet.wanted)
  fleet.areUndisturbed(row)
  fleet.writes.mayLoseFrom = Number.POSITIVE_INFINITY
  const [next] = fleet.add(1)
  await fleet.until(row, () => !next!.leads && 'the next instance does not serve', 15_000)
}

function goesOn(fleet: StoredFleet, starts = false): Promise<void> {
  return makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: true, starts, withinMs: 15_000 })
}

function fill(fleet: StoredFleet): void {
  fleet.failStore(quota(fleet.store, fleet.store.objects.size))
}

export const fullStoreStories: readonly ProgressStory[] = [
  {
    name: `${ROW}: copies that fill a quota give way to backups and to a second instance`,
    mutants: [
      FREES_NOTHING,
      { file: 'lib/fleet/store/fleet-store.ts', from: 'backups.makeRoom(...given)', to: 'false' },
    ],
    async play(fleet) {
      await beginSmall(fleet, 1)
      for (const bytes of [3000, 7000]) await put(fleet, '/data', bytes)
      fill(fleet)
      for (let count = 0; count < 3; count++) await put(fleet, '/data', 7000)
      await goesOn(fleet, true)
      fleet.hasWarned(ROW, /the store is full, so this instance deletes the (daily copy|former backup)/)
      await put(fleet, '/last', 100)
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: three instances keep their backups with room for six objects`,
    isLong: true,
    mutants: [
      FREES_NOTHING,
      { file: 'lib/fleet/store/fleet-store.ts', from: 'spareObjects: NONCE_OBJECTS', to: 'spareObjects: []' },
    ],
    async play(fleet) {
      fleet.failStore(quota(fleet.store, 6))
      await beginSmall(fleet, 3)
      for (let count = 0; count < 10; count++) await put(fleet, '/data', 7000)
      await goesOn(fleet, true)
      await restarts(fleet, ROW)
    },
  },
  ...[
    { what: 'of many sizes', sizes: [17_000, 6000, 17_000, 6000, 17_000, 17_000], mutants: [] },
    {
      what: 'of one part each',
      sizes: [6000, 6000, 12_000, 6000, 6000, 6000],
      mutants: [{ file: ROOM, from: "purpose !== 'changes'", to: 'true' }],
    },
  ].map<ProgressStory>(({ what, sizes, mutants }) => ({
    name: `${ROW}: changes ${what} leave room for the next base`,
    mutants,
    async play(fleet) {
      fleet.failStore(quota(fleet.store, 3 + 3 * 4))
      await beginSmall(fleet, 1)
      await put(fleet, '/large', 30_000)
      for (const bytes of [17_000, 17_000, 17_000]) await put(fleet, '/a', bytes)
      fleet.heal()
      // A base of three parts, its changes, and the next base.
      fleet.failStore(quota(fleet.store, 3 + 3 + 2 + 4))
      for (const bytes of sizes) await put(fleet, bytes > 6000 ? '/a' : '/b', bytes)
      await goesOn(fleet)
      await fleet.reports(ROW, fleet.leader, 'store-full', 0)
      await restarts(fleet, ROW)
      await goesOn(fleet)
    },
  })),
  {
    name: `${ROW}: rewrites go on in a remote store with room for two and a half backups`,
    mutants: [{ file: UPLOADER, from: 'return mustAwaitBase(', to: 'return false && mustAwaitBase(' }],
    async play(fleet) {
      const [count, bytes] = [30, 20_000]
      fleet.store.maxBytes = 256 * 1024
      limitBytes(fleet.store, 2.5 * count * bytes)
      await beginIdle(fleet, 1)
      const zk = await fleet.leader.machine.client<Uint8Array>({})
      for (let at = 0; at < 3 * count; at++) {
        const written = zk.set(`/${at % count}`, fleet.random.bytes(bytes), { upsert: true, timeout: 15_000 })
        await written.catch(() => fleet.check(ROW, `write ${at} is not stored`))
        if (at % (2 * count) === count - 1) await fleet.pass(4000)
      }
    },
  },
  {
    name: `${ROW}: with ample room, rewrites of one large value wait for few bases`,
    mutants: [{ file: UPLOADER, from: 'listedBytes + bytes', to: '0' }],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const zk = await fleet.leader.machine.client<Uint8Array>({})
      let withoutChanges = 0
      for (let at = 0; at < 20; at++) {
        await zk.set('/large', fleet.random.bytes(100_000), { upsert: true })
        if (!(await backupsNow(fleet).uploaded(NEVER_ABORTS))!.hasChanges) withoutChanges += 1
      }
      fleet.check(ROW, withoutChanges > 5 && `${withoutChanges} of 20 writes have waited for a base`)
    },
  },
  {
    name: `${ROW}: a base goes out beside slow rewrites, so that none of them waits for it`,
    mutants: [{ file: UPLOADER, from: 'this.#mustAwaitBase(bytesOf(uploads) - this.#nextBaseBytes) ||', to: '' }],
    async play(fleet) {
      const [count, bytes] = [60, 20_000]
      fleet.store.maxBytes = 256 * 1024
      limitBytes(fleet.store, Number.POSITIVE_INFINITY)
      await beginIdle(fleet, 1)
      const first = await fleet.leader.machine.client<Uint8Array>({})
      await first.multi(Array.from({ length: count / 2 }, (_, at) => op.create(`/${at}`, fleet.random.bytes(bytes))))
      await first.multi(
        Array.from({ length: count / 2 }, (_, at) => op.create(`/${count / 2 + at}`, fleet.random.bytes(bytes))),
      )
      // The stop leaves a base of the whole tree, and a former backup of the same size.
      await fleet.pass(20_000)
      await first.create('/last')
      await restarts(fleet, ROW)
      const zk = await fleet.leader.machine.client<Uint8Array>({})
      for (let at = 0; at < count / 2; at++) {
        const began = fleet.time.now()
        await zk.set(`/${at}`, fleet.random.bytes(bytes))
        const ms = Math.round(fleet.time.now() - began)
        fleet.check(ROW, ms > 1500 && `write ${at} has taken ${ms} ms`)
        await fleet.pass(1000)
      }
    },
  },
  {
    name: `${ROW}: uploaded changes move into the index if a larger base needs their room`,
    mutants: [{ file: UPLOADER, from: 'count < 2', to: 'true' }],
    async play(fleet) {
      fleet.failStore(quota(fleet.store, 6))
      await beginSmall(fleet, 1)
      for (const bytes of [12_000, 14_000]) await put(fleet, '/data', bytes)
      await put(fleet, '/more', 3000)
      await fleet.stop(fleet.wanted)
      fleet.check(ROW, !partsOf(fleet).some(name => name.endsWith('-1')) && 'the store has no base of two parts')
    },
  },
  {
    name: `${ROW}: a store that takes no new object still gets the last writes`,
    mutants: [{ file: UPLOADER, from: 'changes.compressed.length <= fallbackBytesMax', to: 'false' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      fleet.failStore(quota(fleet.store, 0))
      await put(fleet, '/data', 2500)
      await goesOn(fleet)
      await restarts(fleet, ROW)
    },
  },
  ...[storeFaults.refusing, storeFaults.down].map<ProgressStory>(fault => ({
    name: `${ROW}: deletes that are ${fault.name} stop no backup and no start, and are made up later`,
    isLong: fault === storeFaults.down,
    mutants: [
      {
        file: 'lib/store/backup-objects.ts',
        from: 'this.garbage.sweepBriefly(dueIn(index), signal)',
        to: 'await this.deleteGarbage(signal)',
      },
      { file: 'lib/store/conditional-writes.ts', from: "!hasCode(error, 'STORE_FAILED')", to: 'true' },
    ],
    async play(fleet) {
      await beginSmall(fleet, 1)
      fleet.failStore(limited(fault, { kind: 'delete' }))
      for (let count = 0; count < 8; count++) await put(fleet, '/data', 7000)
      await goesOn(fleet)
      await fleet.reports(ROW, fleet.leader, 'store-unavailable', 30_000)
      fleet.hasWarned(ROW, /cannot clean up the store/)
      await restarts(fleet, ROW)
      fleet.heal()
      await fleet.until(ROW, () => partsOf(fleet).length > 5 && `the store keeps ${partsOf(fleet)}`, 70_000)
    },
  })),
  {
    name: `${ROW}: reads of parts that hang delay no upload`,
    mutants: [{ file: 'lib/fleet/store/uploads/upkeep.ts', from: '{ ms: WAIT_MS }', to: '{}' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      fleet.failStore(limited(storeFaults.down, { kind: 'read', object: objects.parts }))
      await goesOn(fleet)
    },
  },
  {
    name: `${ROW}: a stop ends the ensemble although the store refuses each base`,
    setting: { proof: 'none' },
    mutants: [{ file: KEEPER, from: '++this.#failedLastBases < LAST_BASE_ATTEMPTS', to: 'true' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      fleet.failStore(limited(storeFaults.refusing, { kind: 'write', object: objects.parts }))
      await put(fleet, '/last', 100)
      await restarts(fleet, ROW)
    },
  },
  ...(['quota', 'limit'] as const).map<ProgressStory>(bound => ({
    name: `${ROW}: a history that exceeds the ${bound} of the store is left out at once`,
    setting: { historyKept },
    isLong: bound === 'limit',
    mutants: [{ file: UPLOADER, from: '!this.#hasHistory ||', to: 'true ||' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      if (bound === 'quota') fleet.failStore(quota(fleet.store, 6))
      for (let count = 0; count < 7; count++) await put(fleet, '/config', 9000)
      if (bound === 'limit') await put(fleet, '/large', 800_000)
      await goesOn(fleet)
      fleet.hasWarned(ROW, /leaves out the history/)
    },
  })),
  {
    name: `${ROW}: a history that cannot be read is left out`,
    setting: { historyKept },
    mutants: [{ file: UPLOADER, from: 'this.#hasWarnedOfHistory = true', to: 'throw error' }],
    prepare: () => replaceMethod(ZnodeHistoryService.prototype, 'image', () => () => Promise.reject(new Error('EIO'))),
    async play(fleet) {
      await beginSmall(fleet, 1)
      await put(fleet, '/config', 100)
      await goesOn(fleet)
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: a missing part with nothing but history stops no start`,
    setting: { historyKept },
    mutants: [{ file: 'lib/store/backup-parts.ts', from: '!isInAppendix ||', to: 'true ||' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      for (const bytes of [20_000, 100]) await put(fleet, '/config', bytes)
      await fleet.stop(fleet.wanted)
      fleet.store.objects.delete(partsOf(fleet).at(-1)!)
      await restarts(fleet, ROW)
      fleet.hasWarned(ROW, /history of znodes in the backup cannot be read/)
    },
  },
  {
    name: `${ROW}: a restore of many parts succeeds although every third read of a part fails`,
    mutants: [{ file: 'lib/store/hedged-store.ts', from: 'PAUSES_MS = [0, 100, 400, 1000]', to: 'PAUSES_MS = []' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await put(fleet, '/data', 100_000)
      let reads = 0
      const scope = { kind: 'read', object: objects.parts } as const
      fleet.failStore(limited((call, usual) => (++reads % 3 ? undefined : storeFaults.refusing(call, usual)), scope))
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: a full disk that refuses every write gives up an older backup for a start`,
    mutants: [
      {
        file: 'lib/fleet/store/fleet-store.ts',
        from: 'await this.#unchecked?.backups.makeRoom(error, signal)',
        to: '',
      },
      takenForLocalDisk(false),
    ],
    async play(fleet) {
      await beginSmall(fleet, 1)
      for (const bytes of [3000, 7000]) await put(fleet, '/data', bytes)
      await fleet.stop(fleet.wanted)
      const full = quota(fleet.store, fleet.store.objects.size - 1)
      fleet.failStore((call, ...rest) => full({ ...call, name: 'a temporary file' }, ...rest))
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: a store that refuses every write, whatever is deleted, keeps all backups`,
    mutants: [takenForLocalDisk(true)],
    async play(fleet) {
      await beginSmall(fleet, 1)
      for (const bytes of [3000, 7000]) await put(fleet, '/data', bytes)
      const { signal } = new AbortController()
      const before = await backupsNow(fleet).list(signal)
      fleet.check(ROW, before.length < 2 && 'the store has no older backup')
      fleet.failStore(spaceAlarm)
      for (let count = 0; count < 4; count++) await put(fleet, '/data', 7000)
      // Parts that the index does not list are garbage, and may go.
      const backups = backupsNow(fleet)
      fleet.check(ROW, JSON.stringify(await backups.list(signal)) !== JSON.stringify(before) && 'the index has changed')
      await backups.verify(signal).catch(error => fleet.check(ROW, `a backup is deleted: ${error}`))
      fleet.heal()
      await goesOn(fleet)
    },
  },
  {
    name: `${ROW}: a repair for which there is no room leaves the newest intact backup`,
    mutants: [{ file: ROOM, from: '&& !needs(kept, each)', to: '' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await put(fleet, '/data', 7000)
      await fleet.stop(fleet.wanted)
      const older = partsOf(fleet)
      await beginIdle(fleet, 1)
      await put(fleet, '/base', 9000)
      fleet.failStore(quota(fleet.store, 0))
      for (const name of partsOf(fleet)) if (!older.includes(name)) fleet.store.objects.delete(name)
      for (let count = 0; count < 5; count++) await put(fleet, '/more', 100)
      fleet.leader.kill()
      fleet.heal()
      const [next] = fleet.add(1)
      await fleet.until(ROW, () => next!.token === undefined && 'no backup is left', 5000)
    },
  },
  {
    name: `${ROW}: a member returns from its disk although it cannot read the time waited`,
    setting: { hasDisks: true },
    mutants: [{ file: 'lib/fleet/store/waited-time.ts', from: "!hasCode(error, 'STORE_FAILED')", to: 'true' }],
    async play(fleet) {
      const [only] = await beginIdle(fleet, 1)
      await only!.stop()
      fleet.failStore(limited(storeFaults.refusing, { object: /^waited$/ }))
      only!.start()
      await goesOn(fleet)
    },
  },
]
