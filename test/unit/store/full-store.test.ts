import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { zxid } from '../../../lib/model/zxid.ts'
import { compress, concatenated } from '../../../lib/store/backup-parts.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { isLackOfRoom } from '../../../lib/store/room/lack-of-room.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { SkippingClock } from '../../support/stores/skipping-clock.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { change, encrypted, intercepted, noise, OLD, signal } from './stores.ts'

const FULL = Object.assign(new Error('write failed'), { code: 'ENOSPC' })
const FULL_DISK = Object.assign(new Error('write failed'), { code: 'ENOSPC', syscall: 'write' })
const HOUR_MS = 3_600_000

describe('isLackOfRoom', () => {
  for (const [status, message, expected] of [
    [403, 'configmaps "a" is forbidden: exceeded quota: rate-service, requested: configmaps=1', true],
    [500, 'etcdserver: mvcc: database space exceeded', true],
    [400, 'XMinioAdminBucketQuotaExceeded', true],
    [507, '', true],
    [403, 'AccessDenied', false],
    [403, 'status unknown for quota: objects', false],
    [429, 'Quota exceeded', false],
    [403, 'Quota exceeded for writes per minute', false],
  ] as const)
    it(`is ${expected} for ${status} ${message}`, () => {
      const cause = Object.assign(new Error(message), { status })
      expect(isLackOfRoom(new Error('the store cannot write', { cause }))).to.equal(expected)
    })
})

describe('the compliance check of hasObject', () => {
  it('fails a store that matches a prefix', async () => {
    const shared = new MemoryStore()
    const hasObject = async (name: string) => shared.names().some(each => each.startsWith(name))
    const checks = storeChecks({ create: () => ({ open: () => ({ ...shared.open(), hasObject }) }) })
    const { run } = checks.find(({ name }) => name.includes('hasObject'))!
    expect((await rejectionOf(run())).message).to.include('takes a-1 for a')
  })
})

describe('backups in a store that is full or busy', () => {
  let shared: MemoryStore
  let clock: VirtualClock
  let backups: StoredBackups
  let warnings: string[]
  let refusal: Error
  let refuses: (method: string, name: string) => boolean
  const open = (store: Store) =>
    new StoredBackups(encrypted(store, [OLD], clock), clock, { makesCopies: true, gaveUp: text => warnings.push(text) })
  const origin = (counter: number) => ({ zxid: zxid(1, counter), bootstrapId: 'first' })
  async function* content(counter: number, parts = 1): AsyncGenerator<Uint8Array> {
    yield Buffer.concat([Buffer.of(counter), noise((parts - 1) * 16_384 + 100)])
  }
  async function inTime<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    void Promise.allSettled([work]).then(() => (isDone = true))
    for (await settled(); !isDone; await settled()) await clock.advance(100)
    return work
  }
  const base = (counter: number, parts = 1) => inTime(backups.upload(origin(counter), content(counter, parts), signal))
  async function add(after: number, counter: number) {
    const compressed = await concatenated(compress(content(counter)))
    return inTime(backups.addChanges({ ...origin(counter), after: zxid(1, after), compressed }, signal))
  }
  const kept = async () => (await backups.list(signal)).map(each => `${each.kind} ${each.zxid.counter}`).join(', ')
  const counters = (layers: Awaited<ReturnType<StoredBackups['download']>>) =>
    Promise.all(layers.flat().map(async each => (await buffer(each))[0]))
  const isCreate = (method: string, name: string) => method === 'write' && !shared.names().includes(name)
  function limit(objects: number): void {
    refuses = (method, name) => isCreate(method, name) && shared.names().length >= objects
  }

  beforeEach(async () => {
    shared = new MemoryStore({ maxBytes: 16_384 })
    clock = new VirtualClock()
    warnings = []
    refusal = FULL
    refuses = () => false
    backups = open(
      intercepted(shared.open(), (call, method, name) => (refuses(method, name) ? Promise.reject(refusal) : call())),
    )
    for (const counter of [1, 2, 3, 4, 5, 6]) {
      await base(counter)
      if (counter < 4) await clock.advance(HOUR_MS)
    }
    expect([await kept(), shared.names().length]).to.eql(['latest 6, former 5, hourly 3, hourly 2, daily 1', 7])
  })

  it('A42: gives up garbage, then one copy at a time, and the former backup only for a base', async () => {
    limit(7)
    for (const [at, copies] of [', hourly 3, hourly 2, daily 1', ', hourly 3, hourly 2', ', hourly 3', ''].entries()) {
      await add(6 + at, 7 + at)
      expect([await kept(), warnings.length]).to.eql([`latest ${7 + at}, former 5${copies}`, at])
    }
    await refused(add(10, 11), 'STORE_FAILED')
    await base(11)
    expect(await kept()).to.equal('latest 11, former 10')
    await backups.verify(signal)
  })

  it('keeps the latest backup whole, and leaves no parts, if its successor does not fit', async () => {
    await add(6, 7)
    limit(7)
    await refused(base(8, 5), 'STORE_FAILED')
    expect([await counters(await backups.download('latest', signal)), shared.names().length]).to.eql([[6, 7], 3])
  })

  it('keeps a copy that shares all its parts with the latest backup', async () => {
    await clock.advance(HOUR_MS)
    await add(6, 7)
    limit(0)
    await refused(base(8), 'STORE_FAILED')
    expect(await kept()).to.equal('latest 7, hourly 6')
  })

  it('does not take its own upload for garbage', async () => {
    limit(7)
    await base(7, 3)
    expect(await kept()).to.equal('latest 7, former 6, hourly 3')
  })

  it('waits for a quota that counts a deleted object a little longer', async () => {
    const freedAt = clock.now() + 500
    refuses = (method, name) => isCreate(method, name) && clock.now() < freedAt
    await base(7)
    expect(warnings).to.eql([])
  })

  describe('that keeps deleted data', () => {
    const ALL = 'latest 6, former 5, hourly 3, hourly 2, daily 1'
    const keeping = () =>
      open({
        ...intercepted(shared.open(), (call, method, name) =>
          isCreate(method, name) && isFull ? Promise.reject(FULL) : call(),
        ),
        traits: { keepsDeleted: () => true },
      })
    let isFull: boolean
    /** A leader tries a base, and the other peers try another object. */
    async function refuseFor(minutes: number, others: readonly StoredBackups[] = []): Promise<void> {
      for (const end = clock.now() + minutes * 60_000; clock.now() < end; await clock.advance(20_000)) {
        await refused(base(9), 'STORE_FAILED')
        for (const other of others) await inTime(other.makeRoom(FULL, signal))
      }
    }

    beforeEach(() => {
      isFull = true
      backups = keeping()
    })

    it('A49: gives up one backup for each ten minutes of refusals, however many peers meet them', async () => {
      const others = [keeping(), keeping()]
      await refuseFor(9.9, others)
      expect([await kept(), warnings]).to.eql([ALL, []])
      await refuseFor(10, others)
      expect(await kept()).to.equal('latest 6, former 5, hourly 3, hourly 2')
      await refuseFor(2, others)
      expect(await kept()).to.equal('latest 6, former 5, hourly 3')
    })

    it('A49: does not add up refusals that a pause or a new base has ended', async () => {
      await refuseFor(6)
      await clock.advance(120_000)
      await refuseFor(6)
      isFull = false
      await base(7)
      isFull = true
      await refuseFor(6)
      expect(warnings).to.eql([])
    })
  })

  it('gives up no copy that it cannot delete', async () => {
    refuses = (method, name) => method === 'delete' || isCreate(method, name)
    await refused(base(7), 'STORE_FAILED')
    expect(warnings).to.eql([])
  })

  it('A42: gives up no backup while the store refuses the index too, and none afterwards', async () => {
    refuses = method => method === 'write'
    await refused(base(7), 'STORE_FAILED')
    while (await inTime(backups.makeRoom(FULL, signal)));
    refuses = () => false
    await add(6, 7)
    expect(await kept()).to.equal('latest 7, former 5, hourly 3, hourly 2, daily 1')
    expect([warnings, backups.isShortOfRoom]).to.eql([[], false])
    await backups.verify(signal)
  })

  it('A42: gives up no backup at the end of that time, after however many refusals', async () => {
    for (let refusals = 1; refusals < 16; refusals++) {
      let left = refusals
      refuses = method => method === 'write' && left-- > 0
      while (left > 0) await Promise.allSettled([base(6)])
      await clock.advance(60_000)
    }
    expect(await kept()).to.equal('latest 6, former 5, hourly 3, hourly 2, daily 1')
  })

  it('A42: gives up no backup if the store begins to refuse the index after it has taken one', async () => {
    let indexes = 1
    refuses = (method, name) => method === 'write' && (name !== 'backup' || indexes-- <= 0)
    await refused(base(7), 'STORE_FAILED')
    await backups.verify(signal)
    expect(warnings).to.eql([])
  })

  it('A42: deletes a copy before the index on a full local disk', async () => {
    refusal = FULL_DISK
    const isFull = () => shared.names().length >= 6
    refuses = method => method === 'write' && isFull()
    while (isFull() && (await inTime(backups.makeRoom(FULL_DISK, signal))));
    expect(await kept()).to.equal('latest 6, former 5, hourly 3, hourly 2')
    await backups.verify(signal)
  })

  const harms = {
    missing: (name: string) => shared.open().delete(name, signal),
    damaged: (name: string) => change(shared.open(), name, bytes => bytes.with(-1, bytes.at(-1)! ^ 1)),
  }
  const repair = () => inTime(backups.upload(origin(7), content(7), signal, { isRepair: true }))
  for (const [how, harm] of Object.entries(harms)) {
    for (const [count, left] of [
      [1, 'former 5'],
      [2, 'hourly 3'],
    ] as const)
      it(`A42: keeps the ${left} if the ${count} newer ones have a ${how} part`, async () => {
        for (const name of shared.names().slice(-count)) await harm(name)
        limit(0)
        await refused(repair(), 'STORE_FAILED')
        expect(await kept()).to.equal(`latest 6, ${left}`)
        expect(await counters((await backups.downloadOlder(signal))[0]!)).to.eql([Number(left.at(-1))])
      })

    it(`A42: gives up the other copies to replace a ${how} part`, async () => {
      await harm(shared.names().at(-1)!)
      limit(shared.names().length - 2)
      await repair()
      expect(await kept()).to.equal('latest 7, former 5, hourly 3')
    })
  }

  it('A42: keeps the newest intact base if no backup is intact as a whole', async () => {
    await add(6, 7)
    const harmed = shared.names().filter(name => /^backup-/.test(name))
    await base(8)
    const [intact] = harmed.splice(-2, 1)
    for (const name of [...harmed, shared.names().at(-1)!]) await harms.missing(name)
    limit(0)
    await refused(base(9), 'STORE_FAILED')
    expect(shared.names()).to.include(intact)
  })

  it('downloads the latest backup only once for a series of refusals', async () => {
    let reads = 0
    const counted = intercepted(shared.open(), (call, method, name) => {
      if (method === 'read' && name === shared.names().at(-1)) reads += 1
      return isCreate(method, name) ? Promise.reject(FULL) : call()
    })
    const full = open({ ...counted, hasObject: async name => shared.names().includes(name) })
    for (let count = 0; count < 5; count++) while (await inTime(full.makeRoom(FULL, signal)));
    expect(reads).to.equal(1)
  })

  it('gives up no older backup for a start while the latest lacks a part', async () => {
    await shared.open().delete(shared.names().at(-1)!, signal)
    while (await inTime(backups.makeRoom(FULL, signal)));
    expect(warnings).to.eql([])
  })

  it('asks for a base before changes take the room of one, if the former backup is smaller', async () => {
    for (const [counter, expected] of [
      [10, true],
      [20, false],
    ] as const) {
      await base(counter, 2)
      for (const after of [counter, counter + 1]) await add(after, after + 1)
      expect(backups.lacksRoomForBase).to.equal(expected)
    }
  })

  it('runs the uploads of one peer in turn', async () => {
    await Promise.all([base(7, 3), base(8, 3)])
    expect(await kept()).to.include('latest 8, former 7')
  })

  it('takes no part for missing that only a cache lacks, or that was replaced meanwhile', async () => {
    const checker = open({ ...shared.open(), hasObject: async () => false })
    await checker.latest(signal)
    await checker.requireParts(signal)
    for (const counter of [7, 8, 9]) await base(counter)
    await checker.requireParts(signal)
  })

  it('fetches a backup although the leader replaces its last changes before each read of them', async () => {
    let last = 7
    await add(6, last)
    const reader = intercepted(shared.open(), async (call, _, name) => {
      if (name === shared.names().at(-1)) {
        if (last === 7) await add(6, ++last)
        for (let count = 0; count < 2; count++) await add(8, ++last)
      }
      return call()
    })
    const layers = await open(reader).fetch('latest', signal)
    for (const counter of [100, 101, 102]) await base(counter)
    expect(await counters(layers)).to.eql([6, 8])
  })
})

describe('backups on a full disk, where the index needs room beside its last version', () => {
  const origin = (counter: number) => ({ zxid: zxid(1, counter), bootstrapId: 'first' })
  async function* noiseOf(bytes: number): AsyncGenerator<Uint8Array> {
    yield noise(bytes)
  }

  async function begin() {
    const [shared, clock] = [new MemoryStore({ maxBytes: 16_384 }), new SkippingClock()]
    const store = shared.open()
    const disk = { bytes: Number.POSITIVE_INFINITY }
    const used = async () => {
      const objects = await Promise.all(shared.names().map(name => store.read(name, signal)))
      return objects.reduce((sum, each) => sum + each!.data.length, 0)
    }
    const write: Store['write'] = async (name, data, ...rest) =>
      (await used()) + data.length > disk.bytes ? Promise.reject(FULL_DISK) : store.write(name, data, ...rest)
    const backups = new StoredBackups(encrypted({ ...store, write }, [OLD], new VirtualClock()), clock)
    await backups.upload(origin(1), noiseOf(10_000), signal)
    return { backups, leave: async (bytes: number) => (disk.bytes = (await used()) + bytes) }
  }

  const uploads = {
    base: (backups: StoredBackups, bytes: number) => backups.upload(origin(2), noiseOf(bytes), signal),
    async 'reserved base'(backups: StoredBackups, bytes: number) {
      const reserved = (await backups.reserveBase(origin(2), signal))!
      await reserved.write(zxid(1, 2), noiseOf(bytes), {})
      await reserved.commit().finally(reserved.release)
    },
  }
  for (const [what, upload] of Object.entries(uploads))
    for (const [bytes, left] of [
      [8000, 8200],
      [20_000, 16_450],
    ] as const)
      it(`A42: takes a smaller base after a ${what} of ${bytes} bytes has left no room for the index`, async () => {
        const { backups, leave } = await begin()
        await leave(left)
        await refused(upload(backups, bytes), 'STORE_FAILED')
        expect((await backups.upload(origin(3), noiseOf(1000), signal))?.zxid).to.eql(zxid(1, 3))
        await backups.verify(signal)
      })

  it('A42: commits a base without the former backup if its changes fill the index', async () => {
    const { backups, leave } = await begin()
    await backups.addInline({ ...origin(2), after: zxid(1, 1), compressed: Buffer.from(noise(5000)) }, signal)
    await leave(3000)
    await backups.upload(origin(3), noiseOf(1000), signal)
    expect((await backups.list(signal)).map(each => [each.kind, each.zxid.counter])).to.eql([['latest', 3]])
  })
})
