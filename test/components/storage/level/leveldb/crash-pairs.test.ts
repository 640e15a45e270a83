/**
 * Tests the table in level-components.ts with every combination that crashes, lost writes and mixed-up backups can leave.
 * - The directory of a running store is copied before each of its writes.
 * - Every state of log/ is combined with every state of tree/. The states of the watermark are used in rotation.
 * - The rows of the table predict what opening does, from the records as docs/internals/format.md defines them.
 * - Each row must occur.
 */
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import type { Storage } from '../../../../../lib/index.ts'
import { decodeGroup } from '../../../../../lib/model/codec/record.ts'
import { ZERO, zxid } from '../../../../../lib/model/zxid.ts'
import type { ReplicaChanges } from '../../../../../lib/storage/index.ts'
import { groupKey } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { changes, proposals, znode } from '../../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, flipped, watchingWrites } from '../../../../support/peers/data-dir.ts'

/** More znodes than one slice of a checkpoint holds, so that it needs the journal. */
const NODES = 600
const NOTHING = 'missing'
const FOREIGN = "another's"

/** The parts of the state that the table needs. Zxids are given by their counters in epoch 1. */
interface TreeState {
  readonly from: DataDir
  readonly state: 'whole' | typeof NOTHING | typeof FOREIGN
  readonly generation: number
  readonly checkpoint: number
  readonly chainBase: number
  /** `journal`: there are chunks of a journal. `next`: there are entries of the next generation. */
  readonly journal: boolean
  readonly next: boolean
  /** The number of chunks that the record names. */
  readonly journalChunks: number
}
interface LogState {
  readonly from: DataDir
  readonly state: 'whole' | 'broken' | typeof NOTHING | typeof FOREIGN
  readonly generation: number
  readonly base: number
  /** For each generation, the counters of the intact entries up to the first missing or damaged one. */
  readonly entries: ReadonlyMap<number, readonly number[]>
}
interface MarkState {
  readonly bytes: Buffer
  readonly generation: number
  readonly zxid: number
}
type Foretold = { readonly row: string } & (
  | { readonly refused: RegExp }
  | { readonly checkpoint: number; readonly base: number; readonly last: number }
)

function foretell(tree: TreeState, log: LogState, mark: MarkState): Foretold {
  const states = [log.state, tree.state]
  if (states.includes(NOTHING)) return { row: NOTHING, refused: /is missing or damaged/ }
  if (states.includes(FOREIGN)) return { row: FOREIGN, refused: /comes from another data directory/ }
  const { generation, checkpoint } = tree
  if (log.generation > generation || mark.generation > generation)
    return { row: 'log or mark of a later generation', refused: /an installed snapshot is lost/ }
  const base = log.generation === generation ? log.base : tree.chainBase
  if (base > checkpoint) return { row: 'base behind the checkpoint', refused: /a checkpoint is lost/ }
  const entries = log.entries.get(generation) ?? []
  let begin = base
  let last = base
  for (const entry of entries.filter(each => each > base)) {
    if (entry === last + 1) last = entry
    else if (entry - 1 <= checkpoint) {
      begin = entry - 1
      last = entry
    }
  }
  const required = mark.generation === generation ? Math.max(mark.zxid, checkpoint) : checkpoint
  if (last < required) return { row: 'acknowledged entries are lost', refused: /were acknowledged and are lost/ }
  const row =
    log.generation < generation
      ? 'switched, the log not yet'
      : mark.generation < generation
        ? 'switched, the mark not yet'
        : begin > base
          ? 'history shortened'
          : log.state === 'broken'
            ? 'torn'
            : tree.journalChunks > 0
              ? 'a journal that is named'
              : tree.journal
                ? 'a journal begun'
                : tree.next
                  ? 'a snapshot begun'
                  : 'checkpoint and log'
  return { row, checkpoint, base: begin, last }
}

const rows = [
  'checkpoint and log',
  'torn',
  'history shortened',
  'acknowledged entries are lost',
  'base behind the checkpoint',
  'a journal begun',
  'a journal that is named',
  'a snapshot begun',
  'switched, the log not yet',
  'switched, the mark not yet',
  'log or mark of a later generation',
  NOTHING,
  FOREIGN,
]

/** Every znode has the version of its checkpoint. A tree with two versions is therefore torn. */
function allAt(counter: number): ReplicaChanges {
  const nodes = Array.from({ length: NODES }, (_, n) => [`/n${n}`, { ...znode(n), version: counter }] as const)
  return changes(zxid(1, counter), nodes)
}

async function life(data: DataDir, seen: () => Promise<unknown>, atEnd: () => Promise<unknown>): Promise<void> {
  const source = await DataDir.make()
  const chunks: Uint8Array[] = []
  await source.with(async storage => {
    await storage.append(proposals(ZERO, 1, 15))
    await storage.checkpoint(allAt(15))
    const snapshot = await storage.readSnapshot()
    for await (const chunk of snapshot.chunks) chunks.push(chunk)
    await snapshot.close()
  })
  await source.destroy()

  const chapters: ((storage: Storage) => Promise<unknown>)[] = [
    async storage => {
      await storage.append(proposals(ZERO, 1, 2))
      // More than one unit of retention, and the end of a unit.
      await storage.append(proposals(zxid(1, 2), 1, 18, 60_000))
      await storage.checkpoint(allAt(2))
    },
    async storage => {
      await storage.append(proposals(zxid(1, 20), 1, 2))
      await storage.checkpoint(allAt(21))
    },
    async storage => {
      // The snapshot is older than the log that it replaces. The entries after it were never committed.
      const installer = await storage.installSnapshot({ zxid: zxid(1, 15), time: 1, digest: { high: 0, low: 0 } })
      for (const chunk of chunks) await installer.write(chunk)
      await installer.finish()
    },
    async storage => {
      await storage.append(proposals(zxid(1, 15), 1, 3))
      await storage.checkpoint(allAt(17))
    },
  ]
  for (const chapter of chapters) {
    const storage = data.store({ logBytesKept: 0 })
    await storage.open()
    await watchingWrites({ before: seen }, () => chapter(storage))
    await storage.close()
    await seen()
    await atEnd()
  }
}

describe('every pair of a log and a tree', function () {
  this.timeout(60_000)
  const dirs: DataDir[] = []
  const trees: TreeState[] = []
  const logs: LogState[] = []
  const marks: MarkState[] = []

  before(async () => {
    const data = await DataDir.make()
    dirs.push(data)
    await data.recovered()
    const atEnd = async () => marks.push(markOf(await readFile(data.file('mark'))))
    await atEnd()
    const seen = async () => {
      const copy = await data.copy()
      dirs.push(copy)
      addNew(logs, await logOf(copy))
      addNew(trees, await treeOf(copy))
    }
    await life(data, seen, atEnd)
    const brokenOff = await Promise.all([logs.at(-1)!, logs[2]!].map(log => withoutItsEnd(log)))
    const other = await DataDir.make()
    dirs.push(other)
    await other.recovered()
    for (const state of [NOTHING, FOREIGN] as const) {
      logs.push({ ...logs[0]!, from: other, state })
      trees.push({ ...trees[0]!, from: other, state })
    }
    logs.push(
      ...brokenOff,
      await withAHole(logs.find(({ base, entries }) => base === 0 && entries.get(1)?.at(-1) === 22)!),
    )
  })
  after(async () => {
    for (const data of dirs) await data.destroy()
  })

  async function withoutItsEnd(log: LogState): Promise<LogState> {
    const copy = await log.from.copy()
    dirs.push(copy)
    await copy.raw('log', async database => {
      const [newest] = await database
        .iterator({ gte: Buffer.from('L'), lt: Buffer.from('M'), reverse: true, limit: 1 })
        .all()
      if (newest !== undefined) await database.put(newest[0], flipped(newest[1], newest[1].length - 9))
    })
    return { ...(await logOf(copy)), state: 'broken' }
  }

  /** A copy without the group of the entries 3 to 20. */
  async function withAHole(log: LogState): Promise<LogState> {
    const copy = await log.from.copy()
    dirs.push(copy)
    await copy.raw('log', database => database.del(groupKey(1, zxid(1, 3))))
    return logOf(copy)
  }

  it('opens as its row of the table says, and every row occurs', async () => {
    const met = new Map<string, number>()
    const place = await DataDir.make()
    dirs.push(place)
    await mkdir(place.location)
    const part = async (name: 'log' | 'tree', { from, state }: LogState | TreeState) => {
      await rm(place.file(name), { recursive: true, force: true })
      if (state !== NOTHING) await cp(from.file(name), place.file(name), { recursive: true })
    }
    await cp(trees[0]!.from.file('identity'), place.file('identity'))
    for (const [t, tree] of trees.entries()) {
      for (const [l, log] of logs.entries()) {
        const mark = marks[(t + 3 * l) % marks.length]!
        await part('tree', tree)
        await part('log', log)
        await writeFile(place.file('mark'), mark.bytes)
        const foretold = foretell(tree, log, mark)
        met.set(foretold.row, (met.get(foretold.row) ?? 0) + 1)
        await expectOpening(place, foretold, JSON.stringify({ tree, log, mark: { ...mark, bytes: '' } }))
      }
    }
    expect([...met.keys()]).to.have.members(rows)
  })
})

/** Adds a state unless it differs from a known one only in what the table ignores. */
function addNew<State extends LogState | TreeState>(states: State[], state: State): void {
  const reported = (one: State) =>
    JSON.stringify({ ...one, from: '', ...('entries' in one ? { entries: [...one.entries] } : {}) })
  if (!states.some(known => reported(known) === reported(state))) states.push(state)
}

/** The words after the version byte. */
function wordsOf(bytes: Buffer): number[] {
  return Array.from({ length: (bytes.length - 5) / 4 }, (_, at) => bytes.readUInt32BE(1 + 4 * at))
}

function markOf(bytes: Buffer): MarkState {
  const slots = [0, 512].map(at => wordsOf(bytes.subarray(at, at + 33))).sort((a, b) => b[1]! - a[1]!)
  const [, , generation, , counter] = slots[0]!
  return { bytes, generation: generation!, zxid: counter! }
}

async function logOf(data: DataDir): Promise<LogState> {
  return data.raw('log', async database => {
    const [generation, , base] = wordsOf((await database.get(Buffer.from('B')))!)
    const entries = new Map<number, number[]>()
    for await (const [key, value] of database.iterator({ gte: Buffer.from('L'), lt: Buffer.from('M') })) {
      const list = entries.get(key.readUInt32BE(1)) ?? []
      entries.set(key.readUInt32BE(1), list)
      try {
        list.push(...decodeGroup(value).map(entry => entry.zxid.counter))
      } catch {
        break
      }
    }
    return { from: data, state: 'whole', generation: generation!, base: base!, entries }
  })
}

async function treeOf(data: DataDir): Promise<TreeState> {
  return data.raw('tree', async database => {
    const words = wordsOf((await database.get(Buffer.from('C')))!)
    const generation = words[0]!
    const keys = await database.keys().all()
    const journal = keys.some(key => key[0] === 0x4a)
    const next = keys.some(key => (key[0] === 0x4e || key[0] === 0x50) && key.readUInt32BE(1) > generation)
    const [journalChunks, checkpoint, chainBase] = [words[2]!, words[4]!, words[10]!]
    return { from: data, state: 'whole', generation, checkpoint, chainBase, journal, next, journalChunks }
  })
}

async function expectOpening(place: DataDir, foretold: Foretold, what: string): Promise<void> {
  if ('refused' in foretold) {
    const { code, message } = await place.failure()
    expect(code, what).to.equal('DATA_CORRUPT')
    expect(message, what).to.match(foretold.refused)
    return
  }
  const { image, suffix, history } = await place.recovered()
  const { checkpoint, base, last } = foretold
  expect(image.zxid.counter, what).to.equal(checkpoint)
  const versions = [...image.nodes].map(([, { version }]) => version)
  expect(versions, what).to.have.length(checkpoint === 0 ? 0 : NODES)
  expect(new Set(versions).size, what).to.be.at.most(1)
  if (checkpoint > 0) expect(versions[0], what).to.equal(checkpoint)
  const behind = suffix.map(entry => entry.zxid.counter)
  expect(behind, what).to.deep.equal(Array.from({ length: last - checkpoint }, (_, at) => checkpoint + 1 + at))
  expect(history.base.counter, what).to.equal(base)
}
