/** The znode history of both stores, and what is left of it after a restart. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type { Replica } from '../../../lib/core/replica.ts'
import { ZnodeHistoryService } from '../../../lib/host/feeds/znode-history.ts'
import type { HistoryKept, PeerId, Storage } from '../../../lib/index.ts'
import { PieceWriter } from '../../../lib/model/codec/history-piece.ts'
import { WHOLE_TREE } from '../../../lib/model/tree/history-coverage.ts'
import { formatZxid, ZERO, zxid } from '../../../lib/model/zxid.ts'
import type { HistoryImage, ReplacedZnode, SessionId, ZnodeHistory, Zxid } from '../../../lib/storage/index.ts'
import { LevelZnodeHistory } from '../../../lib/storage/level/history/level-znode-history.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { historyLimits, NO_HISTORY } from '../../../lib/storage/znode-history.ts'
import { changes, codeOf, proposals, znode } from '../../../lib/testing/compliance/storage-values.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const peer = { ensemble: 'test', peer: 1 as PeerId }

interface Medium {
  /** Opens a store over the data of the previous one, which is closed. */
  open(kept?: HistoryKept): Storage
}

const media: Readonly<Record<string, () => Medium>> = {
  disk() {
    const dataDir = testFolder()
    return {
      open: historyKept => new LevelStorage({ ...peer, dataDir, historyKept }),
    }
  },
  memory() {
    let storage: Storage | undefined
    return {
      open(historyKept) {
        storage ??= new MemoryStorage({ ...peer, historyKept })
        return storage
      },
    }
  },
}

/** Txn `n` of epoch 1 has replaced version `n − 1`, or has created the znode. */
function replaced(path: string, n: number, more: Partial<ReplacedZnode> = {}): ReplacedZnode {
  const time = 1_700_000_000_000 + n
  const session = '0100000000000001' as SessionId
  return { path, before: n === 1 ? undefined : znode(n - 1), zxid: zxid(1, n), time, session, ...more }
}

function piecesOf(all: readonly ReplacedZnode[]) {
  const writer = new PieceWriter()
  for (const each of all) writer.add(each)
  return writer.take()
}

async function read(storage: Storage, path: string, after: Zxid, recursive = false, newestFirst = false) {
  const found: ReplacedZnode[] = []
  for await (const batch of storage.znodeHistory!.read({ path, recursive, after, newestFirst })) found.push(...batch)
  return found
}
const places = (found: readonly ReplacedZnode[]) => found.map(({ path, zxid }) => `${path} ${formatZxid(zxid)}`)

for (const [name, create] of Object.entries(media)) {
  describe(`the history of znodes, ${name}`, () => {
    let medium: Medium
    let storage: Storage

    beforeEach(() => {
      medium = create()
    })
    afterEach(async () => {
      await storage.close()
    })

    const begin = async (kept?: HistoryKept, entries = 100) => {
      storage = medium.open(kept)
      await storage.open()
      await storage.append(proposals(ZERO, 1, entries))
    }
    const checkpoint = (at: number, all: readonly ReplacedZnode[]) =>
      storage.checkpoint({ ...changes(zxid(1, at), [['/a', znode(at)]]), replaced: piecesOf(all) })

    it('C23: has every state after a zxid, also after a restart', async () => {
      await begin({})
      const first = [replaced('/a', 1), replaced('/a/b', 2), replaced('/a-b', 3), replaced('/a', 4)]
      await checkpoint(4, first)
      await checkpoint(6, [replaced('/a', 5), replaced('/ü/𝄞', 6)])
      const check = async () => {
        expect(storage.znodeHistory!.since).to.deep.equal(ZERO)
        expect(places(await read(storage, '/a', ZERO))).to.deep.equal([
          '/a 0x100000001',
          '/a 0x100000004',
          '/a 0x100000005',
        ])
        expect(places(await read(storage, '/a', zxid(1, 4)))).to.deep.equal(['/a 0x100000005'])
        expect(places(await read(storage, '/a', ZERO, false, true))[0]).to.equal('/a 0x100000005')
        expect(places(await read(storage, '/a', zxid(1, 1), true))).to.deep.equal([
          '/a/b 0x100000002',
          '/a 0x100000004',
          '/a 0x100000005',
        ])
        expect(await read(storage, '/', ZERO, true)).to.have.length(6)
        const [last] = await read(storage, '/a', zxid(1, 4))
        expect(last).to.deep.include({ time: 1_700_000_000_005, session: '0100000000000001' })
        expect(last!.before!.version).to.equal(4)
      }
      await check()
      await storage.close()
      storage = medium.open({})
      await storage.open()
      await check()
    })

    it('drops the oldest first, and says where it begins', async () => {
      await begin({ changes: 1200 }, 3000)
      const all = Array.from({ length: 3000 }, (_, n) => replaced('/a', n + 1))
      await checkpoint(2000, all.slice(0, 2000))
      await checkpoint(3000, all.slice(2000))
      const { since } = storage.znodeHistory!
      expect(since.counter).to.be.within(1800, 2500)
      const left = await read(storage, '/a', ZERO)
      expect(left[0]!.zxid).to.deep.equal(zxid(1, since.counter + 1))
      expect(left).to.have.length(3000 - since.counter)
    })

    it('is bounded by bytes and by age, too', async () => {
      const all = Array.from({ length: 1000 }, (_, n) => replaced('/a', n + 1, { before: znode(n, 1000) }))
      for (const kept of [{ bytes: 100_000 }, { ageMs: 90 }]) {
        await begin(kept, 1000)
        for (let at = 50; at <= 1000; at += 50) await checkpoint(at, all.slice(at - 50, at))
        expect(storage.znodeHistory!.since.counter).to.be.within(900, 950)
        await storage.close()
        medium = create()
      }
    })

    it('is reset by a snapshot', async () => {
      await begin({})
      await checkpoint(2, [replaced('/a', 1), replaced('/a', 2)])
      const installer = await storage.installSnapshot({ zxid: zxid(2, 9), time: 1, digest: { high: 0, low: 0 } })
      await installer.finish()
      expect(storage.znodeHistory!.since).to.deep.equal(zxid(2, 9))
      expect(await read(storage, '/a', ZERO)).to.deep.equal([])
    })
  })
}

describe('the directory of a history', () => {
  let dataDir: string
  const open = async (historyKept?: HistoryKept) => {
    const storage = new LevelStorage({ ...peer, dataDir, historyKept })
    const recovered = await storage.open()
    return { storage, recovered }
  }

  beforeEach(() => {
    dataDir = testFolder()
  })

  it('exists only while the history is kept', async () => {
    const { storage: first } = await open()
    await first.append(proposals(ZERO, 1, 9))
    await first.checkpoint(changes(zxid(1, 3), []))
    await first.close()
    expect(existsSync(join(dataDir, 'history'))).to.equal(false)

    const { storage: second } = await open({})
    expect(second.znodeHistory!.since).to.deep.equal(zxid(1, 3))
    await second.checkpoint({ ...changes(zxid(1, 5), []), replaced: piecesOf([replaced('/a', 4)]) })
    await second.close()

    const { storage: third } = await open()
    expect(third.znodeHistory).to.equal(undefined)
    expect(existsSync(join(dataDir, 'history'))).to.equal(false)
    await third.close()
  })

  it('may be damaged: the peer continues, with a warning and an empty history', async () => {
    const { storage: first } = await open({})
    await first.append(proposals(ZERO, 1, 9))
    await first.checkpoint({ ...changes(zxid(1, 5), []), replaced: piecesOf([replaced('/a', 4)]) })
    await first.close()
    writeFileSync(join(dataDir, 'history', 'CURRENT'), 'nothing')

    const { storage, recovered } = await open({})
    expect(recovered.warnings!.join()).to.match(/history of znodes .* replaced by an empty one/)
    expect(storage.znodeHistory!.since).to.deep.equal(zxid(1, 5))
    await storage.close()
  })

  const files = () => readdirSync(join(dataDir, 'history')).filter(name => name.endsWith('.states'))
  const withThreeFiles = async (kept: HistoryKept) => {
    const { storage } = await open(kept)
    await storage.append(proposals(ZERO, 1, 3))
    for (const n of [1, 2, 3])
      await storage.checkpoint({ ...changes(zxid(1, n), []), replaced: piecesOf([replaced('/a', n)]) })
    return storage
  }

  it('has no file of states that are dropped', async () => {
    await (await withThreeFiles({ changes: 2 })).close()
    expect(files()).to.deep.equal(['0x100000002.states', '0x100000003.states'])
  })

  it('overwrites the file that it released last, and leaves none of its states', async () => {
    const { storage } = await open({ changes: 1 })
    await storage.append(proposals(ZERO, 1, 3))
    const keep = (n: number, bytes: number) =>
      storage.checkpoint({
        ...changes(zxid(1, n), []),
        replaced: piecesOf([replaced('/a', n, { before: znode(n, bytes) })]),
      })
    const statOf = (name: string) => statSync(join(dataDir, 'history', name))
    await keep(1, 5000)
    await keep(2, 10)
    const spare = statOf('spare')
    const { size } = statOf('0x100000002.states')
    await keep(3, 10)
    expect(statOf('0x100000003.states')).to.include({ ino: spare.ino, size })
    expect(spare.size).to.be.greaterThan(size)
    expect(places(await read(storage, '/a', zxid(1, 2)))).to.deep.equal(['/a 0x100000003'])
    await storage.close()
  })

  for (const [what, damage] of [
    ['deleted', (file: string) => rmSync(file)],
    ['cut', (file: string) => writeFileSync(file, readFileSync(file).subarray(0, 9))],
    ['changed', (file: string) => writeFileSync(file, readFileSync(file).fill('b', 6, 7))],
  ] as const)
    it(`begins after a file that was ${what}, says so, and does not stop the store`, async () => {
      const storage = await withThreeFiles({})
      damage(join(dataDir, 'history', files()[1]!))
      expect(await codeOf(read(storage, '/a', ZERO))).to.equal('HISTORY_PURGED')
      expect(storage.znodeHistory!.since).to.deep.equal(zxid(1, 2))
      expect(places(await read(storage, '/a', ZERO))).to.deep.equal(['/a 0x100000003'])
      await storage.append(proposals(zxid(1, 3), 1, 1))
      await storage.close()
    })

  it('is cut back to the checkpoint after a crash between the two, and not kept over a gap', async () => {
    const open = (at: number, generation = 1) =>
      LevelZnodeHistory.open(
        dataDir,
        '0'.repeat(32),
        { time: 0, generation, zxid: zxid(1, at) },
        historyLimits({}),
        () => {},
      )
    const all = async (history: ZnodeHistory) => {
      const found: ReplacedZnode[] = []
      for await (const batch of history.read({ path: '/', recursive: true, after: ZERO })) found.push(...batch)
      return places(found)
    }
    const add = (history: LevelZnodeHistory, n: number) =>
      history.add({ ...changes(zxid(1, n), []), replaced: piecesOf([replaced(`/n${n}`, n)]) })

    const first = await open(0)
    for (const n of [1, 2, 3]) await add(first, n)
    await first.close()
    const second = await open(2)
    expect([second.since, await all(second)]).to.deep.equal([zxid(1, 0), ['/n1 0x100000001', '/n2 0x100000002']])
    await add(second, 3)
    await second.close()
    const third = await open(4)
    expect([third.since, await all(third)]).to.deep.equal([zxid(1, 4), []])
    await add(third, 5)
    await third.close()
    const fourth = await open(5, 2)
    expect([fourth.since, await all(fourth)]).to.deep.equal([zxid(1, 5), []])
    await fourth.close()
  })
})

describe('the history that a disk keeps for other members', () => {
  const open = async (dataDir: string, historyKept?: HistoryKept) => {
    const storage = new LevelStorage({ ...peer, dataDir, historyKept, keepsHistoryForOthers: true })
    await storage.open()
    return storage
  }
  const install = async (storage: Storage, at: Zxid, history?: HistoryImage) => {
    const { chunks, close, ...header } = await storage.readSnapshot()
    const installer = await storage.installSnapshot({ ...header, zxid: at })
    for await (const chunk of chunks) await installer.write(chunk)
    await close()
    await installer.finish(history)
  }

  it('takes no database while no member keeps one', async () => {
    const dataDir = testFolder()
    const storage = await open(dataDir)
    storage.znodeHistory!.keepForOthers!(NO_HISTORY, ZERO)
    await storage.append(proposals(ZERO, 1, 10))
    await storage.checkpoint(changes(zxid(1, 1), []))
    await install(storage, zxid(2, 1))
    await storage.close()
    expect(existsSync(join(dataDir, 'history'))).to.equal(false)
  })

  it('A39: may begin with a snapshot, or after one', async () => {
    const kept = { paths: ['/a'], ageMs: 1e9 }
    const pieces = piecesOf([{ ...replaced('/a', 3), zxid: zxid(2, 3) }])
    for (const isInSnapshot of [true, false]) {
      const dataDir = testFolder()
      const first = await open(dataDir)
      if (!isInSnapshot) await install(first, zxid(2, 1))
      first.znodeHistory!.keepForOthers!(kept, ZERO)
      if (isInSnapshot) await install(first, zxid(2, 3), { since: ZERO, coverage: WHOLE_TREE, pieces })
      else {
        await first.append(proposals(zxid(2, 1), 2, 10))
        await first.checkpoint({ ...changes(zxid(2, 3), []), replaced: pieces })
      }
      await first.close()
      const second = await open(dataDir)
      expect(places(await read(second, '/a', ZERO))).to.deep.equal(['/a 0x200000003'])
      await second.close()
    }
  })

  it('A39: joins a history of its own, and outlasts a restart', async () => {
    const [dataDir, own] = [testFolder(), { paths: ['/own'] }]
    const first = await open(dataDir, own)
    await first.append(proposals(ZERO, 1, 10))
    first.znodeHistory!.keepForOthers!({ paths: ['/a'], ageMs: 1 }, zxid(1, 1))
    const pieces = piecesOf([replaced('/own', 2), replaced('/a', 3)])
    await first.checkpoint({ ...changes(zxid(1, 3), []), replaced: pieces })
    await first.close()

    const second = await open(dataDir, own)
    const ofOwn = { path: '/own', since: ZERO }
    expect(second.znodeHistory!.coverage).to.deep.equal([ofOwn, { path: '/a', since: zxid(1, 1) }])
    second.znodeHistory!.keepForOthers!(NO_HISTORY, zxid(1, 3))
    expect(second.znodeHistory!.coverage).to.deep.equal([ofOwn])
    expect(places(await read(second, '/own', ZERO))).to.deep.equal(['/own 0x100000002'])
    await second.close()
  })

  it('A39: ends when a history of its own is half full', async () => {
    const storage = await open(testFolder(), { paths: ['/own'], changes: 16 })
    const narrowings: (readonly string[])[] = []
    const service = new ZnodeHistoryService({
      store: () => storage.znodeHistory!,
      replica: () => ({ zxid: ZERO }) as Replica,
      access: { permits: () => true },
      narrowed: paths => narrowings.push(paths),
    })
    const keep = () => service.keepForOthers({ paths: ['/busy'], ageMs: 1e9 }, ZERO)
    await storage.append(proposals(ZERO, 1, 10))
    service.add([1, 2, 3, 4].map(n => replaced('/own', n)))
    await storage.checkpoint({ ...changes(zxid(1, 4), []), replaced: service.take() })
    service.written()
    expect(keep()).to.deep.equal(['/own', '/busy'])
    service.add([5, 6, 7, 8].map(n => replaced('/busy', n)))
    expect(narrowings).to.deep.equal([])
    service.add([replaced('/busy', 9)])
    expect([narrowings, keep()]).to.deep.equal([[['/own']], ['/own']])
    await storage.close()
  })

  it('A39: outlasts a restart, and leaves no file behind when no member wants it', async () => {
    const dataDir = testFolder()
    const states = () => readdirSync(join(dataDir, 'history')).filter(name => /\.states$|^spare$/.test(name))
    const first = await open(dataDir)
    await first.append(proposals(ZERO, 1, 10))
    await first.checkpoint(changes(zxid(1, 1), []))
    first.znodeHistory!.keepForOthers!({ paths: ['/a'], ageMs: 1e9 }, zxid(1, 2))
    await first.checkpoint({ ...changes(zxid(1, 3), []), replaced: piecesOf([replaced('/a', 3)]) })
    await first.close()

    const second = await open(dataDir)
    expect(second.znodeHistory!.coverage).to.deep.equal([{ path: '/a', since: zxid(1, 2) }])
    expect([places(await read(second, '/a', ZERO)), states().length]).to.deep.equal([['/a 0x100000003'], 1])
    second.znodeHistory!.keepForOthers!(NO_HISTORY, zxid(1, 3))
    await second.close()
    expect(states()).to.deep.equal([])
    await (await open(dataDir)).close()
    expect(existsSync(join(dataDir, 'history'))).to.equal(false)
  })
})
