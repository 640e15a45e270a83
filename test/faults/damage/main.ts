/**
 * npm run suite -- damage --images 2000 [--seed S] [--every 40]
 *
 * Damages one file of one member in copies of a real three-member data set. No false data is accepted (D1, D3, D8, D9):
 * - The image opens with exactly what the member held. The log before the checkpoint may have lost its oldest part.
 *   It is compacted while it is read, and holds the same after that.
 * - Or it is found damaged, and can be repaired with its epochs kept.
 * - Or it is refused with DATA_CORRUPT, which only a damaged identity or durable watermark allows.
 * A worker process opens the images, because LevelDB may abort it. Every `--every`th also serves with the others.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { cp, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { basename, join, relative } from 'node:path'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { ClassicLevel } from 'classic-level'
import { Examiner } from '../../../lib/cli/offline/examiner.ts'
import { fsck, type Verdict } from '../../../lib/cli/offline/fsck.ts'
import { recover } from '../../../lib/cli/offline/recover.ts'
import { applyTxn } from '../../../lib/core/operations/apply-txn.ts'
import { Replica } from '../../../lib/core/replica.ts'
import { hasCode, Peer } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { formatDigest, sameDigest } from '../../../lib/model/tree/digest.ts'
import { formatZxid, sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { LevelStorage, type LevelStorageOptions } from '../../../lib/storage/level/level-storage.ts'
import type { Recovered } from '../../../lib/storage/storage.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { watchCleaning } from '../../support/peers/cleaning.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { writtenBytes } from '../../support/written-bytes.ts'

const { values } = parseArgs({
  options: {
    images: { type: 'string', default: '2000' },
    seed: { type: 'string', default: '1' },
    every: { type: 'string', default: '40' },
    worker: { type: 'boolean', default: false },
  },
})
const ids = [1, 2, 3]
/** This member has purged the log before its checkpoint, so each of its images has something to compact. */
const PURGED = 3
const members = Object.fromEntries(ids.map(id => [id, `memory://${id}`]))
const random = new SeededRandom(Number(values.seed), 'damage')
const root = values.worker ? '' : temporaryFolder('vivarium-damage-')
const { cleaned, slices } = watchCleaning()
const started = performance.now()

function caughtUp(peers: readonly Peer[]): Promise<void> {
  return until('equal zxids', () => new Set(peers.map(peer => peer.status.applied)).size === 1, 60_000)
}

/** Three members over the directories 1, 2, 3 in `place`. */
async function openAll(place: string): Promise<Peer[]> {
  const network = memoryNetwork()
  const results = await Promise.allSettled(
    ids.map(id => {
      const transport = memory({ network, name: String(id) })
      return Peer.open({ id, members, transport, dataDir: join(place, String(id)), tickMs: 500 })
    }),
  )
  const opened = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  const failed = results.find(result => result.status === 'rejected')
  if (failed === undefined) return opened
  await Promise.all(opened.map(peer => peer.close()))
  throw failed.reason
}

async function serving(peers: readonly Peer[]): Promise<void> {
  await Promise.all(peers.map(peer => peer.serving({ timeout: 20_000 })))
}

/** All that a replica shows, one line for each znode. */
function contents(peer: Peer): string {
  const lines: string[] = []
  const ahead = ['/']
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    const { data, stat } = peer.view.get(path)!
    const numbers = [stat.version, stat.aversion, stat.cversion, stat.czxid, stat.mzxid, stat.pzxid]
    lines.push(`${path} ${data === null ? '-' : Buffer.from(data).toString('hex')} ${numbers.join(' ')}`)
    for (const child of peer.view.children(path)!) ahead.push(path === '/' ? `/${child}` : `${path}/${child}`)
  }
  return lines.sort().join('\n')
}

/** A data set with everything a member can have: checkpoints, restarts and tables on disk. */
async function makeDataSet(place: string): Promise<string> {
  await mkdir(place)
  let all = ''
  for (let round = 0; round < 4; round++) {
    const peers = await openAll(place)
    await serving(peers)
    const zk = await peers[round % 3]!.client({ sessionTimeoutMs: 10_000 })
    const writes: Promise<unknown>[] = []
    if (round === 0) {
      // ZooKeeper's digest leaves these znodes out. Their statistics change with every round.
      await zk.create('/shop')
      await zk.create('/zookeeper/quota/shop/zookeeper_limits', new Uint8Array(), { parents: true })
      await zk.create('/zookeeper/quota/shop/zookeeper_stats')
    }
    for (let n = 0; n < 20; n++) writes.push(zk.create(`/shop/r${round}-${n}`))
    for (let n = 0; n < 150; n++) {
      const data = new Uint8Array(random.below(400)).map(() => random.below(256))
      writes.push(zk.create(`/r${round}-${n}`, data))
      if (round > 0 && n % 3 === 0) writes.push(zk.set(`/r${round - 1}-${n}`, data))
      if (round > 0 && n % 10 === 9) writes.push(zk.delete(`/r${round - 1}-${n}`))
    }
    await Promise.all(writes)
    await zk.close()
    await caughtUp(peers)
    all = contents(peers[0]!)
    await Promise.all(peers.map(peer => peer.close()))
    if (round === 1) for (const id of ids) await checkpoint(join(place, String(id)), id)
    if (round === 2) await purge(join(place, String(PURGED)), PURGED)
  }
  return all
}

/** Purges the log, and leaves the purged entries in its tables. */
async function purge(directory: string, id: number): Promise<void> {
  // Each opening adds a table to level 0, and with four of them LevelDB would drop the entries by itself.
  const log = new ClassicLevel(join(directory, 'log'), { compression: false })
  await log.compactRange('\x00', '\xff')
  await log.close()
  await checkpoint(directory, id, { logBytesKept: 0 })
}

/** Writes a checkpoint, as a running member does when its log has grown. */
async function checkpoint(directory: string, id: number, options: Partial<LevelStorageOptions> = {}): Promise<void> {
  const storage = store(directory, id, options)
  const replica = replay(await storage.open())
  await storage.checkpoint(replica.captureChanges())
  await cleaned()
  await storage.close()
}

function store(dataDir: string, id: number, options: Partial<LevelStorageOptions> = {}): LevelStorage {
  return new LevelStorage({ dataDir, ensemble: 'vivarium', peer: id as PeerId, ...options })
}

/** Throws if the tree does not match its stored digest, as a starting peer does. */
function replay({ image, suffix }: Recovered): Replica {
  const replica = Replica.from(image)
  if (!sameZxid(image.zxid, ZERO) && !sameDigest(replica.digest, image.digest)) throw new NotWhole()
  for (const proposal of suffix) applyTxn(replica, proposal)
  return replica
}
class NotWhole extends Error {}

interface Held {
  readonly text: string
  /** A line for each transaction of the log. */
  readonly history: readonly string[]
  /** The digest after each transaction of the log. */
  readonly states: Readonly<Record<string, string>>
  readonly epochs: Recovered['epochs']
}

/** All that a store holds: the digest, each znode, each session, and the whole log. */
async function held(storage: LevelStorage, recovered: Recovered): Promise<Held> {
  const plain = (value: unknown) =>
    JSON.stringify(value, (_, each) => (each instanceof Uint8Array ? Buffer.from(each).toString('hex') : each))
  // List the znodes first, because the replica takes them over.
  const nodes = [...recovered.image.nodes].map(([path, znode]) => `${path} ${plain(znode)}`)
  const replica = replay(recovered)
  const lines = [`${formatZxid(replica.zxid)} ${replica.digest.high} ${replica.digest.low}`]
  lines.push(...nodes)
  for (const session of recovered.image.sessions) lines.push(plain(session))
  const states: Record<string, string> = {}
  const past = Replica.empty()
  const history: string[] = []
  for await (const batch of storage.readHistory(recovered.history.base)) {
    for (const proposal of batch) {
      history.push(plain({ ...proposal, record: undefined }))
      if (!sameZxid(recovered.history.base, ZERO)) continue
      applyTxn(past, proposal)
      states[formatZxid(past.zxid)] = formatDigest(past.digest)
    }
  }
  return { text: lines.join('\n'), history, states, epochs: recovered.epochs }
}

const kinds = ['flip', 'cut', 'zeroed page', 'missing'] as const

async function filesOf(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true, recursive: true })
  return entries.flatMap(entry => (entry.isDirectory() ? [] : join(entry.parentPath, entry.name))).sort()
}

/** Damages a random file, and returns which file and how. */
async function damage(directory: string): Promise<{ readonly file: string; readonly what: string }> {
  const all = await filesOf(directory)
  const data = all.filter(file => /(\.log|\.ldb|MANIFEST-\d+|CURRENT|identity|mark)$/.test(file))
  // The large files have most of the pages, the small ones most of the metadata.
  const file = random.pick(random.withProbability(0.9) ? data : all)
  const bytes = await readFile(file)
  const size = writtenBytes(file, bytes)
  const what = size === 0 ? 'missing' : random.pick(kinds)
  if (what === 'missing') await rm(file)
  else if (what === 'cut') await truncate(file, random.below(size))
  else {
    const at = random.below(size)
    if (what === 'flip') bytes[at]! ^= 1 << random.below(8)
    else bytes.fill(0, at & ~4095, Math.min(size, (at & ~4095) + 4096))
    await writeFile(file, bytes)
  }
  return { file: relative(directory, file), what }
}

const counts = new Map<string, number>()
const wrong: string[] = []
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1)
const mayRefuse = (file: string): boolean => ['identity', 'mark'].includes(basename(file))

/** Checks that fsck predicts what the store does, and that `recover` produces a state that existed. */
async function checkImage(directory: string, id: number, file: string, original: Held): Promise<string> {
  const { verdict, lines } = await fsck(directory, examiner)
  let made = ''
  if (random.withProbability(0.2)) {
    const copy = `${directory} to recover`
    await cp(directory, copy, { recursive: true })
    made = await recovered(copy, id, lines, original)
    if (made.includes('RECOVERED')) return made
  }
  const result = await open(directory, id, file, original)
  const expected: Record<string, readonly Verdict[]> = {
    intact: ['sound', 'mendable'],
    'history shortened': ['mendable'],
    'damage found': ['mendable'],
    refused: ['damaged'],
  }
  const agreed = expected[result]?.includes(verdict) !== false
  return agreed ? `${result}${made}` : `FSCK SAYS ${lines.at(-1)}; the store: ${result}`
}

async function recovered(directory: string, id: number, lines: readonly string[], original: Held): Promise<string> {
  const said = lines.find(line => line.startsWith('last intact: '))
  const acceptLossAfter = /0x[0-9a-f]+/.exec(said ?? '')?.[0] ?? '0x0'
  const options = { acceptLossAfter, ensemble: 'recovered', yes: true }
  try {
    for await (const _ of recover(directory, options, examiner));
  } catch (error) {
    const hopeless = said?.includes('nothing') || lines.some(line => /^identity: .*(damaged|missing)/.test(line))
    return hopeless ? ', nothing to recover' : `NOT RECOVERED, ${said}: ${String(error)}`
  }
  const storage = new LevelStorage({ dataDir: directory, ensemble: 'recovered', peer: id as PeerId })
  const { zxid, digest } = replay(await storage.open())
  await storage.close()
  const at = formatZxid(zxid)
  const same = at === acceptLossAfter && original.states[at] === formatDigest(digest)
  return same ? ', recovered' : `RECOVERED SOMETHING ELSE, ${said}: ${at}`
}

/** Opens the damaged directory with the store alone, and returns the outcome. */
async function open(directory: string, id: number, file: string, original: Held): Promise<string> {
  let storage = store(directory, id, { compactBytes: 1 })
  try {
    try {
      const opened = await storage.open()
      const found = await held(storage, opened)
      const kept = original.history.slice(opened.lostHistory === undefined ? 0 : -found.history.length)
      const same =
        found.text === original.text &&
        JSON.stringify([found.epochs, found.history]) === JSON.stringify([original.epochs, kept])
      if (!same) return 'SILENT DIFFERENCE'
      await cleaned()
      await storage.close()
      storage = store(directory, id)
      const again = await storage
        .open()
        .then(recovered => held(storage, recovered))
        .catch(String)
      if (!isDeepStrictEqual(again, found)) return 'DIFFERENCE AFTER A COMPACTION'
      return opened.lostHistory === undefined ? 'intact' : 'history shortened'
    } catch (error) {
      if (!hasCode(error, 'DATA_CORRUPT') && !(error instanceof NotWhole)) return `UNEXPECTED ${String(error)}`
      const { epochs, damage } = await storage.beginRepair(error)
      if (damage === undefined) return 'NOT MARKED AS DAMAGED'
      const kept = epochs.accepted >= original.epochs.accepted && epochs.current >= original.epochs.current
      return kept ? 'damage found' : 'EPOCHS LOST'
    }
  } catch (error) {
    if (!hasCode(error, 'DATA_CORRUPT')) return `UNEXPECTED ${String(error)}`
    return mayRefuse(file) ? 'refused' : `REFUSED ${String(error)}`
  } finally {
    await storage.close()
  }
}

/** Opens the image with the two other members. All must serve, and hold what was there. */
async function live(place: string, file: string, all: string): Promise<string> {
  let peers: Peer[]
  try {
    peers = await openAll(place)
  } catch (error) {
    return hasCode(error, 'DATA_CORRUPT') && mayRefuse(file) ? 'refused, live' : `UNEXPECTED, live: ${String(error)}`
  }
  try {
    const repaired = peers.some(peer => peer.status.state === 'repairing')
    await serving(peers)
    await caughtUp(peers)
    if (peers.some(peer => contents(peer) !== all)) return 'SILENT DIFFERENCE, live'
    return repaired ? 'repaired, live' : 'intact, live'
  } catch (error) {
    return `UNEXPECTED, live: ${String(error)}`
  } finally {
    await Promise.all(peers.map(peer => peer.close()))
  }
}

interface Task {
  readonly place: string
  readonly id: number
  readonly file: string
  readonly original: Held
  /** For an image that is opened with the other members, the contents that all must show. */
  readonly all: string | undefined
}

let worker: ChildProcess | undefined

/** Runs the task in the worker process, which LevelDB may abort. */
async function inWorker(task: Task): Promise<string> {
  worker ??= fork(import.meta.filename, ['--worker'], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  const mine = worker
  const ended = once(mine, 'exit').then(([code, signal]) => `aborted (${signal ?? code})`)
  const answered = once(mine, 'message').then(([answer]) => String(answer))
  mine.send(task)
  const result = await Promise.race([answered, ended])
  mine.removeAllListeners()
  if (result.startsWith('aborted')) worker = undefined
  return result
}

async function work(): Promise<void> {
  try {
    const set = join(root, 'set')
    const all = await makeDataSet(set)
    const originals = new Map<number, Held>()
    for (const id of ids) {
      const directory = join(root, `original ${id}`)
      await cp(join(set, String(id)), directory, { recursive: true })
      const storage = store(directory, id, { compactBytes: 1 })
      const found = await held(storage, await storage.open())
      originals.set(id, id === PURGED ? { ...found, states: originals.get(1)!.states } : found)
      await cleaned()
      await storage.close()
    }
    if (!slices.includes('log')) throw new Error('the data set has no log to compact')
    const images = Number(values.images)
    for (let image = 1; image <= images; image++) {
      const id = random.pick(ids)
      const alive = image % Number(values.every) === 0
      const place = join(root, 'image')
      if (alive) await cp(set, place, { recursive: true })
      else await cp(join(set, String(id)), join(place, String(id)), { recursive: true })
      const directory = join(place, String(id))
      const { file, what } = await damage(directory)
      const task = { place, id, file, original: originals.get(id)!, all: alive ? all : undefined }
      const result = await inWorker(task)
      count(result)
      if (/[A-Z]{4}/.test(result)) wrong.push(`image ${image}: member ${id}, ${file} ${what}: ${result}`)
      await rm(place, { recursive: true })
    }
  } finally {
    worker?.disconnect()
  }
  console.log([...counts].map(([result, times]) => `${result.slice(0, 60)} ${times}`).join(', '))
  for (const line of wrong.slice(0, 20)) console.log(`VIOLATION of D1, D3, D8 or D9: ${line}`)
  console.log(`${((performance.now() - started) / 1000).toFixed(1)} s, seed ${values.seed}, ${wrong.length} wrong`)
  process.exitCode = wrong.length === 0 ? 0 : 1
}

const examiner = new Examiner()
if (values.worker) {
  process.once('disconnect', () => examiner.close())
  process.on('message', async ({ place, id, file, original, all }: Task) => {
    const directory = join(place, String(id))
    process.send!(all === undefined ? await checkImage(directory, id, file, original) : await live(place, file, all))
  })
} else await work()
