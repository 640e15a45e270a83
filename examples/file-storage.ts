// A custom storage for small trees. It keeps all data in one file and rewrites that file on every change.
import { randomBytes } from 'node:crypto'
import { fsync } from 'node:fs'
import { mkdir, open, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { deserialize, serialize } from 'node:v8'
import { ZooKeeperError } from 'vivarium'
import {
  type Epochs,
  encodeProposal,
  HistoryRanges,
  isAfter,
  type Proposal,
  type Recovered,
  type ReplicaChanges,
  type ReplicaImage,
  type SnapshotHeader,
  type SnapshotInstaller,
  type SnapshotReader,
  SnapshotReceiver,
  type Storage,
  type StorageIdentity,
  sameZxid,
  snapshotChunks,
  type Zxid,
} from 'vivarium/storage'

const START: Zxid = { epoch: 0, counter: 0 }
const BATCH_BYTES = 256 * 1024
const BATCH_ENTRIES = 1000

interface Tree extends SnapshotHeader {
  readonly nodes: SnapshotReceiver['nodes']
  readonly sessions: SnapshotReceiver['sessions']
}

interface State {
  readonly identity: StorageIdentity
  readonly epochs: Epochs
  readonly tree: Tree
  /** The log begins after this zxid. */
  readonly base: Zxid
  readonly log: readonly Proposal[]
}

export class FileStorage implements Storage {
  readonly #directory: string
  readonly #new: State
  #state: State | undefined
  #written: Promise<void> = Promise.resolve()

  constructor(directory: string, { ensemble, peer }: { readonly ensemble: string; readonly peer: number }) {
    this.#directory = directory
    const identity = { ensemble, peer: peer as StorageIdentity['peer'], incarnation: randomBytes(16).toString('hex') }
    const tree = { zxid: START, time: 0, digest: { high: 0, low: 0 }, nodes: new Map(), sessions: new Map() }
    this.#new = { identity, epochs: { accepted: 0, current: 0 }, tree, base: START, log: [] }
  }

  async open(): Promise<Recovered> {
    await mkdir(this.#directory, { recursive: true })
    const bytes = await readFile(join(this.#directory, 'state')).catch(error => {
      if (error.code !== 'ENOENT') throw new ZooKeeperError('STORAGE_FAILED', error.message, { cause: error })
    })
    if (bytes === undefined) await this.#change(this.#new)
    else this.#state = deserialize(bytes) as State
    const { identity, epochs, tree, base, log } = this.#opened
    const ranges = new HistoryRanges(base)
    for (const { zxid } of log) ranges.add(zxid)
    const suffix = log.filter(({ zxid }) => isAfter(zxid, tree.zxid))
    return { identity, epochs, image: imageOf(tree), suffix, history: ranges.summary() }
  }

  async append(proposals: readonly Proposal[]): Promise<void> {
    const { log } = this.#opened
    let last = this.#last
    for (const { previous, zxid } of proposals) {
      if (!sameZxid(previous, last)) throw new Error('the log would have a gap')
      last = zxid
    }
    await this.#change({ log: [...log, ...proposals] })
  }

  async truncate(after: Zxid): Promise<void> {
    await this.#change({ log: this.#opened.log.filter(({ zxid }) => !isAfter(zxid, after)) })
  }

  async saveEpochs(epochs: Epochs): Promise<void> {
    const { accepted, current } = this.#opened.epochs
    if (epochs.accepted < accepted || epochs.current < current || epochs.current > epochs.accepted)
      throw new Error('epochs never decrease, and current never passes accepted')
    await this.#change({ epochs })
  }

  async checkpoint({ zxid, time, digest, ...changes }: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    const { tree, base, log } = this.#opened
    if (isAfter(tree.zxid, zxid)) return { base } // A snapshot came first.
    if (isAfter(zxid, this.#last)) throw new Error('the checkpoint would be ahead of the log')
    const nodes = merged(tree.nodes, changes.nodes)
    const sessions = merged(tree.sessions, changes.sessions)
    // Keep the entries after the previous checkpoint, so that members that were away can catch up.
    const kept = log.filter(entry => isAfter(entry.zxid, tree.zxid))
    await this.#change({ tree: { zxid, time, digest, nodes, sessions }, base: tree.zxid, log: kept })
    return { base: tree.zxid }
  }

  async *readHistory(after: Zxid): AsyncIterable<readonly Proposal[]> {
    for (let last = after; ;) {
      const { base, log } = this.#opened
      if (isAfter(base, last)) throw new ZooKeeperError('HISTORY_PURGED', 'the log begins later')
      const at = sameZxid(base, last) ? 0 : log.findIndex(({ zxid }) => sameZxid(zxid, last)) + 1
      if (at === 0 && !sameZxid(base, last)) {
        if (isAfter(last, this.#last)) return
        throw new ZooKeeperError('HISTORY_CONFLICT', 'the log has another branch')
      }
      const batch: Proposal[] = []
      let bytes = 0
      for (const entry of log.slice(at, at + BATCH_ENTRIES)) {
        bytes += encodeProposal(entry).length
        if (bytes > BATCH_BYTES && batch.length > 0) break
        batch.push(entry)
      }
      const end = batch.at(-1)
      if (end === undefined) return
      yield batch
      last = end.zxid
    }
  }

  async readSnapshot(): Promise<SnapshotReader> {
    const { zxid, time, digest, nodes, sessions } = this.#opened.tree
    const chunks = { [Symbol.asyncIterator]: () => snapshotChunks([...nodes], [...sessions.values()]) }
    return { zxid, time, digest, chunks, close: async () => undefined }
  }

  async installSnapshot({ zxid, time, digest }: SnapshotHeader): Promise<SnapshotInstaller> {
    this.#opened
    const received = new SnapshotReceiver()
    return {
      write: async chunk => received.write(chunk),
      finish: async () => {
        const { nodes, sessions } = received
        await this.#change({ tree: { zxid, time, digest, nodes, sessions }, base: zxid, log: [] })
        return imageOf(this.#opened.tree)
      },
      abort: async () => undefined,
    }
  }

  logBytesSinceCheckpoint(): number {
    const { tree, log } = this.#opened
    const behind = log.filter(({ zxid }) => isAfter(zxid, tree.zxid))
    return behind.reduce((sum, entry) => sum + encodeProposal(entry).length, 0)
  }

  async close(): Promise<void> {
    this.#state = undefined
    await this.#written
  }

  get #opened(): State {
    if (this.#state === undefined) throw new ZooKeeperError('CLOSED', 'the storage is closed')
    return this.#state
  }

  get #last(): Zxid {
    const { base, log } = this.#opened
    return log.at(-1)?.zxid ?? base
  }

  /** Writes one change at a time. After a failed write every call fails: only reopening shows what is on disk. */
  #change(changed: Partial<State>): Promise<void> {
    this.#state = { ...(this.#state ?? this.#new), ...changed }
    const bytes = serialize(this.#state)
    this.#written = this.#written.then(() => this.#write(bytes))
    return this.#written
  }

  async #write(bytes: Uint8Array): Promise<void> {
    try {
      const next = join(this.#directory, 'state.next')
      await writeFile(next, bytes, { flush: true })
      await rename(next, join(this.#directory, 'state'))
      // Windows cannot sync a directory.
      if (process.platform === 'win32') return
      await using directory = await open(this.#directory)
      // `directory.sync()` throws under Yarn's Plug'n'Play.
      await promisify(fsync)(directory.fd)
    } catch (cause) {
      throw new ZooKeeperError('STORAGE_FAILED', 'the state is not on disk', { cause, outcome: 'unknown' })
    }
  }
}

function merged<K, V>(before: ReadonlyMap<K, V>, changes: ReadonlyMap<K, V | undefined>): Map<K, V> {
  const after = new Map(before)
  for (const [key, value] of changes) value === undefined ? after.delete(key) : after.set(key, value)
  return after
}

function imageOf({ zxid, time, digest, nodes, sessions }: Tree): ReplicaImage {
  return { zxid, time, digest, nodes: [...nodes], sessions: [...sessions.values()] }
}
