/** The reads that the tree's views share. They skip a znode that is deleted or unreadable. */
import type { Client } from '../../../client/client.js'
import type { Stat } from '../../../client/values/stat.js'
import { type ErrorCode, hasCode } from '../../../model/errors.js'
import { sessionIdFromBigint } from '../../../model/ids.js'
import type { Clock } from '../../../platform/clock.js'
import type { StatView } from '../page/answers.js'
import type { Source } from '../source.js'

export interface TreeReads {
  readonly zk: Client
  readonly names: ChildNames
  readonly list: Source['list']
}

/** Resolves with undefined if the read fails with one of the codes. */
export function unless<T>(codes: readonly ErrorCode[], read: Promise<T>): Promise<T | undefined> {
  return read.catch(error => {
    if (codes.some(code => hasCode(error, code))) return undefined
    throw error
  })
}

export function ifReadable<T>(read: Promise<T>): Promise<T | undefined> {
  return unless(['NO_NODE', 'NO_AUTH'], read)
}

export function statView({ czxid, mzxid, ephemeralOwner, ...stat }: Stat): StatView {
  const { ctime, mtime, version, dataLength, numChildren } = stat
  const owner = ephemeralOwner === 0n ? undefined : sessionIdFromBigint(ephemeralOwner)
  return { czxid: hexOf(czxid), mzxid: hexOf(mzxid), ctime, mtime, version, dataLength, numChildren, owner }
}

export function hexOf(zxid: bigint): string {
  return `0x${zxid.toString(16)}`
}

const CACHED_FROM = 2000
const LISTS_MAX = 4
const RELIST_MS = 5000

interface Cached {
  readonly stat: Stat
  readonly at: number
  readonly names: Promise<readonly string[]>
}

/**
 * The sorted names of a znode's children. Listing 100,000 of them is expensive for the peer, so long lists are cached.
 *
 * - A cached list is used until the znode's `pzxid` changes, and for at least RELIST_MS.
 * - The caller has just read the znode's stat, which needs the same permission as the list.
 */
export class ChildNames {
  readonly #clock: Pick<Clock, 'now'>
  /** The oldest first. */
  readonly #lists = new Map<string, Cached>()

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  async of(zk: Client, path: string, stat: Stat): Promise<readonly string[]> {
    if (stat.numChildren < CACHED_FROM) return (await zk.getChildren(path)).sort()
    const at = this.#clock.now()
    const cached = this.#lists.get(path)
    const isSameZnode = cached?.stat.czxid === stat.czxid && cached.stat.aversion === stat.aversion
    if (isSameZnode && (cached.stat.pzxid === stat.pzxid || at < cached.at + RELIST_MS)) return cached.names
    const names = zk.getChildren(path).then(found => found.sort())
    this.#lists.delete(path)
    this.#lists.set(path, { stat, at, names })
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(this.#lists.keys().next().value!)
    names.catch(() => this.#lists.delete(path))
    return names
  }
}
