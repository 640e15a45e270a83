/**
 * Deletes the znodes of keys whose tokens have all expired. It runs while the limiter has keys and the client is open.
 * - In each interval, one process of the fleet claims the sweep by a write to the root.
 * - TTL znodes cannot do this: their deletion does not change the folder's version, and Apache ZooKeeper disables them.
 */
import { op } from '../../client/calls/transaction.js'
import { text } from '../../client/values/codec.js'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { pause, untilDone } from '../lease/scope.js'
import { countAt } from './token-record.js'
import type { TokenStore } from './token-store.js'

const INTERVAL_MS_MIN = 5000
const INTERVAL_MS_MAX = 3_600_000
/** The records of one read fit into a frame. */
const KEYS_PER_READ = 200

export class KeySweeper {
  readonly #store: TokenStore
  readonly #intervalMs: number
  #isRunning = false
  /** A key may have been created since the last look began. */
  #wasUsed = false
  /** The last claim at the last look. */
  #claim: bigint | undefined

  constructor(store: TokenStore) {
    this.#store = store
    this.#intervalMs = Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, store.rate.windowMs))
  }

  /** Call it after each use of a key's znode. */
  used(): void {
    this.#wasUsed = true
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    const { internals, root } = this.#store
    this.#isRunning = true
    for (let hasKeys = true; hasKeys || this.#wasUsed; await pause(internals, this.#intervalMs)) {
      this.#wasUsed = false
      try {
        hasKeys = await untilDone(internals, undefined, () => this.#look())
      } catch (error) {
        hasKeys = false
        if (!['NO_NODE', 'CLOSED', 'SESSION_EXPIRED'].includes((error as ZooKeeperError).code))
          internals.warn(`The unused keys of a rate limiter stay in ${root}: ${reasonIn(error)}`, { path: root })
      }
    }
    this.#isRunning = false
  }

  /** Sweeps if that is due. Resolves with whether there were keys. */
  async #look(): Promise<boolean> {
    const { root, rate, time } = this.#store
    const zk = this.#store.zk.withCodec(text)
    const { stat, value } = await zk.get(root)
    const paths = (await zk.getChildren(root)).map(name => joinPath(root, name))
    const reads = await zk.multiRead(paths.map(path => op.get(path)))
    const folders = paths.filter((_, at) => !(reads[at] instanceof ZooKeeperError) && reads[at]!.stat.numChildren > 0)
    if (folders.length === 0) return false
    const data = JSON.stringify(rate)
    const isDue = stat.mzxid === this.#claim || time.now() - stat.mtime >= this.#intervalMs || value !== data
    this.#claim = stat.mzxid
    if (!isDue) return true
    const claim = await zk.set(root, data, { version: stat.version })
    time.wrote(claim)
    this.#claim = claim.mzxid
    // A process that exits early must not leave the same folders each time.
    const first = this.#store.internals.random.uint32() % folders.length
    for (const folder of [...folders.slice(first), ...folders.slice(0, first)]) {
      const keys = (await zk.getChildren(folder)).map(name => joinPath(folder, name))
      while (keys.length > 0) await this.#sweep(folder, keys.splice(0, KEYS_PER_READ), claim.mtime)
    }
    return true
  }

  /** @param now a time that the ensemble has reached */
  async #sweep(folder: string, keys: readonly string[], now: number): Promise<void> {
    const store = this.#store
    const [parent, ...records] = await store.zk.multiRead([op.get(folder), ...keys.map(path => op.get(path))])
    if (parent instanceof ZooKeeperError) throw parent
    const deletes = records.flatMap((read, at) =>
      read instanceof ZooKeeperError || countAt(store.spentOf(read.value, read.stat), now) > 0
        ? []
        : op.delete(keys[at]!, { version: read.stat.version }),
    )
    while (deletes.length > 0) {
      try {
        await store.zk.multi([op.set(folder, undefined, { version: parent.stat.version }), ...deletes])
        return
      } catch (error) {
        if (!hasCode(error, 'BAD_VERSION') && !hasCode(error, 'NO_NODE')) throw error
        const { index = 0 } = error as ZooKeeperError
        // Another process deletes here too. The next sweep finds what it leaves.
        if (index === 0) return
        deletes.splice(index - 1, 1)
      }
    }
  }
}
