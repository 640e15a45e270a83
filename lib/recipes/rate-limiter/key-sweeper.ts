/**
 * Deletes the znodes of keys whose tokens have all expired. It runs while the limiter has keys and the client is open.
 * - A client runs one sweeper for each path, however many limiter objects it has there.
 * - In each interval, one process of the fleet claims the sweep by a write to the root.
 * - TTL znodes cannot do this: their deletion does not change the folder's version, and Apache ZooKeeper disables them.
 */

import { op } from '../../client/calls/transaction.ts'
import { text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { currentContext } from '../../platform/async-context.ts'
import { InUse } from '../in-use.ts'
import { sleep, untilDone } from '../lease/scope.ts'
import { ANSWER_MS } from './portion-plan.ts'
import { countAt } from './token-record.ts'
import type { TokenStore } from './token-store.ts'

const INTERVAL_MS_MIN = 5000
const INTERVAL_MS_MAX = 3_600_000
/** The records of one read fit into a frame. */
const KEYS_PER_READ = 100

export function intervalMsOf(windowMs: number): number {
  return Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, windowMs))
}

const running = new InUse<KeySweeper>()

export class KeySweeper {
  /** Of the limiter that was used last. */
  #store: TokenStore
  readonly #ownStore: TokenStore
  readonly #onLook: () => void
  readonly #inOwnContext = currentContext()
  /** Between looks. It fits the shortest window that was used. */
  #intervalMs = INTERVAL_MS_MAX
  #isRunning = false
  /** A key may have been created since the last look began. */
  #wasUsed = false
  /** The last claim, and since when this process knows it. */
  #claim: { readonly zxid: bigint; readonly since: number } | undefined
  #sleep: AbortController | undefined

  constructor(store: TokenStore, onLook: () => void) {
    this.#store = store
    this.#ownStore = store
    this.#onLook = onLook
  }

  /** Call it after each use of a key's znode. */
  used(): void {
    const sweeper = running.get(this.#ownStore.zk, this.#ownStore.path) ?? this
    sweeper.#usedBy(this.#ownStore)
  }

  #usedBy(store: TokenStore): void {
    this.#store = store
    const intervalMs = intervalMsOf(this.#store.rate.windowMs)
    if (intervalMs < this.#intervalMs / 2) this.#sleep?.abort('a shorter window is in use')
    this.#intervalMs = Math.min(this.#intervalMs, intervalMs)
    this.#wasUsed = true
    if (!this.#isRunning) void this.#inOwnContext(() => this.#run())
  }

  async #run(): Promise<void> {
    const { internals, root, zk, path } = this.#store
    const withdraw = running.offer(zk, path, this)
    this.#isRunning = true
    for (let hasKeys = true; hasKeys || this.#wasUsed;) {
      this.#wasUsed = false
      try {
        hasKeys = await untilDone(internals, undefined, () => this.#look())
        this.#onLook()
      } catch (error) {
        hasKeys = false
        if (!['NO_NODE', 'CLOSED', 'SESSION_EXPIRED'].includes((error as ZooKeeperError).code))
          internals.warn(`The unused keys of a rate limiter stay in ${root}: ${reasonIn(error)}`, { path: root })
      }
      this.#sleep = new AbortController()
      // The tokens of the first key count a little longer than a window.
      await sleep(internals, this.#intervalMs + 2 * ANSWER_MS, this.#sleep.signal)
    }
    withdraw()
    this.#isRunning = false
  }

  /** Sweeps if that is due. Resolves with whether there were keys. */
  async #look(): Promise<boolean> {
    const { root, shownRate, time, internals } = this.#store
    const { stat, value } = await this.#store.zk.withCodec(text).get(root)
    const folders = (await foldersOf(this.#store, root)).filter(({ stat }) => stat.numChildren > 0)
    if (folders.length === 0) return false
    const data = JSON.stringify(shownRate)
    const now = internals.clock.now()
    const isNewRate = this.#claim === undefined && value !== data
    if (this.#claim?.zxid !== stat.mzxid) this.#claim = { zxid: stat.mzxid, since: now }
    const claimedMs = Math.max(now - this.#claim.since, time.now() - stat.mtime)
    if (isNewRate || claimedMs >= intervalMsOf(shownRate.windowMs))
      this.#claim = { zxid: await sweep(this.#store, { path: root, stat }, data, folders), since: now }
    return true
  }
}

interface Znode {
  readonly path: string
  readonly stat: Stat
}

export async function foldersOf({ zk }: TokenStore, root: string): Promise<Znode[]> {
  const paths = (await zk.getChildren(root)).map(name => joinPath(root, name))
  const reads = await zk.multiRead(paths.map(path => op.get(path)))
  return reads.flatMap((read, at) => (read instanceof ZooKeeperError ? [] : { path: paths[at]!, stat: read.stat }))
}

/** Claims the sweep of a limiter, and does it. Resolves with the zxid of the claim. @param data of the root */
export async function sweep(store: TokenStore, root: Znode, data: string, folders: readonly Znode[]): Promise<bigint> {
  const { zk, time, internals } = store
  const sentAt = internals.clock.now()
  const claim = await zk.withCodec(text).set(root.path, data, { version: root.stat.version })
  time.wrote(claim, sentAt)
  // A process that exits early must not leave the same folders each time.
  const first = internals.random.uint32() % folders.length
  for (const { path: folder } of [...folders.slice(first), ...folders.slice(0, first)]) {
    const keys = (await zk.getChildren(folder)).map(name => joinPath(folder, name))
    while (keys.length > 0) await sweepKeys(store, folder, keys.splice(0, KEYS_PER_READ), claim.mtime)
  }
  return claim.mzxid
}

/** @param now a time that the ensemble has reached */
async function sweepKeys(store: TokenStore, folder: string, keys: readonly string[], now: number): Promise<void> {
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
