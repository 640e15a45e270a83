/**
 * Reads and writes the records of a rate limiter's keys.
 * - A write succeeds only if the record is as it was read.
 * - A znode that is deleted and created again repeats its versions. So each deletion also changes the version of the
 *   folder, and each write checks that.
 */
import { createHash } from 'node:crypto'
import { type MultiOp, op } from '../../client/calls/transaction.js'
import type { Client } from '../../client/client.js'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { json } from '../../client/values/codec.js'
import type { Stat } from '../../client/values/stat.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { joinPath, parentOf } from '../../model/tree/path.js'
import { ConcurrencyLimit } from '../lease/concurrency-limit.js'
import { aclFor } from '../lease/protection.js'
import { untilDone } from '../lease/scope.js'
import { type AnyClient, inContainers } from '../lease/znodes.js'
import { TokenClock } from './token-clock.js'
import { merged, type Rate, type Spent, spentIn, TOKENS, type TokenRecord, tokenRecord } from './token-record.js'

/** Keeps the list of a folder far below the size of a frame. There are 64 folders. */
const KEYS_PER_FOLDER_MAX = 10_000
/** A flood of keys must not delay the other requests of the client, or its pings. */
const KEYS_AT_ONCE = 200
const PORTION_MS_MAX = 5000
const KEY_CHARACTERS_SHOWN = 100
/** Matches any version. A znode has it after 2³² - 1 writes. */
const ANY_VERSION = -1
const NEVER = new AbortController().signal

/** A key's znode at one moment. */
export interface KeyState {
  readonly path: string
  /** Undefined if the znode or its folder is missing. */
  readonly stat: Stat | undefined
  readonly folder: Stat | undefined
  readonly spent: readonly Spent[]
}

export class TokenStore {
  readonly zk: Client<TokenRecord>
  readonly internals: ClientInternals
  /** The parent of the folders. */
  readonly root: string
  readonly rate: Rate
  /** How long a process may use a portion. */
  readonly portionMs: number
  readonly time: TokenClock
  readonly #aclOption: Acl | undefined
  readonly #inFlight = new ConcurrencyLimit(KEYS_AT_ONCE)
  #acl: Acl | undefined
  #progressAt = 0

  constructor(zk: AnyClient, path: string, rate: Rate, acl: Acl | undefined) {
    this.internals = internalsOf(zk)
    this.zk = zk.withCodec(tokenRecord)
    this.root = joinPath(path, TOKENS)
    this.rate = rate
    this.portionMs = Math.min(PORTION_MS_MAX, Math.ceil(rate.windowMs / 10))
    this.time = new TokenClock(this.internals.clock, rate.windowMs + this.portionMs)
    this.#aclOption = acl
  }

  /** For how long attempts have been in flight without any of them ending, in ms. */
  get stalledMs(): number {
    return this.#inFlight.calls === 0 ? 0 : this.internals.clock.now() - this.#progressAt
  }

  /** Retries `attempt` after a conflict, a lost answer or an expiry. */
  async retrying(attempt: () => Promise<void>): Promise<void> {
    const { clock } = this.internals
    if (this.#inFlight.calls === 0) this.#progressAt = clock.now()
    await this.#inFlight.run(NEVER, () =>
      untilDone(this.internals, undefined, attempt).finally(() => {
        this.#progressAt = clock.now()
      }),
    )
  }

  /** The znode of a key. A hash makes a short, valid name of any text. */
  pathOf(key: string): string {
    const name = createHash('sha256').update(key, 'utf16le').digest('base64url').slice(0, 22)
    return `${this.root}/${name[0]}/${name}`
  }

  async read(path: string): Promise<KeyState> {
    const [folder, found] = (await this.zk.multiRead([op.get(parentOf(path)), op.get(path)])).map(read => {
      if (!(read instanceof ZooKeeperError)) return read
      if (read.code !== 'NO_NODE') throw read
      return undefined
    })
    if (folder === undefined || found === undefined) return { path, stat: undefined, folder: folder?.stat, spent: [] }
    return { path, stat: found.stat, folder: folder.stat, spent: this.spentOf(found.value, found.stat) }
  }

  /** The tokens of a record that are not known to have expired. */
  spentOf(record: TokenRecord | undefined, stat: Stat): Spent[] {
    this.time.read(stat)
    const expiredUpTo = this.time.expiredUpTo()
    return spentIn(record, stat).filter(({ zxid }) => zxid > expiredUpTo)
  }

  /**
   * Replaces a record, and asks for more tokens. Rejects with BAD_VERSION if the znode has changed since `state`, and
   * with QUOTA_EXCEEDED if there is no room for another key.
   */
  async write(key: string, state: KeyState, asked: TokenRecord['asked']): Promise<{ stat: Stat; spent: Spent[] }> {
    const record = { key: key.slice(0, KEY_CHARACTERS_SHOWN), spent: merged(state.spent, this.rate), asked }
    try {
      const stat = (await this.zk.multi(await this.#steps(state, record))).at(-1) as Stat
      this.time.wrote(stat)
      return { stat, spent: spentIn(record, stat) }
    } catch (error) {
      const { code, index } = error as ZooKeeperError
      if (index === undefined || (code !== 'NODE_EXISTS' && code !== 'NO_NODE')) throw error
      throw new ZooKeeperError('BAD_VERSION', `${state.path}: was created or deleted meanwhile`, { cause: error })
    }
  }

  /** Deletes the znode of a key, whatever it holds. */
  async delete(path: string, signal: AbortSignal): Promise<void> {
    try {
      await this.zk.multi([op.set(parentOf(path)), op.delete(path)], { signal })
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
    }
  }

  async #steps({ path, stat, folder }: KeyState, record: TokenRecord): Promise<MultiOp<TokenRecord>[]> {
    if (stat !== undefined)
      return [
        op.check(parentOf(path), { version: folder?.version }),
        op.set(path, record, { version: stat.version }),
        // A second write passes over that version, so that the next writer's check works.
        ...(stat.version + 1 === ANY_VERSION ? [op.set(path, record)] : []),
      ]
    if ((folder?.numChildren ?? 0) >= KEYS_PER_FOLDER_MAX)
      throw new ZooKeeperError(
        'QUOTA_EXCEEDED',
        `${parentOf(path)} has ${KEYS_PER_FOLDER_MAX} keys, the most of a folder. Use fewer keys or a shorter window.`,
        { path: this.root },
      )
    this.#acl ??= await aclFor(this.zk, this.root, undefined, this.#aclOption)
    if (folder === undefined) await this.#createFolder(parentOf(path), this.#acl)
    // Before version 3.8.2, Apache ZooKeeper does not report the time of a create in a multi.
    return [op.create<TokenRecord>(path, undefined, { acl: this.#acl }), op.set(path, record)]
  }

  async #createFolder(path: string, acl: Acl): Promise<void> {
    const zk = this.zk.withCodec(json)
    const create = async (): Promise<void> => {
      if ((await zk.exists(this.root)) === undefined) await zk.create(this.root, this.rate, { ifMissing: true, acl })
      await zk.create(path, undefined, { ifMissing: true, acl })
    }
    await inContainers(zk, this.root, NEVER, create, acl)
  }
}
