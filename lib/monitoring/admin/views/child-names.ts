/**
 * The sorted names of a znode's children. Listing 100,000 of them is expensive for the peer, so long lists are cached.
 *
 * - A cached list is used until the znode's `pzxid` changes, and for at least RELIST_MS.
 * - The caller has just read the znode's stat, which needs the same permission as the list.
 */
import type { Client } from '../../../client/client.js'
import type { Stat } from '../../../client/values/stat.js'
import type { Clock } from '../../../platform/clock.js'

const CACHED_FROM = 2000
const LISTS_MAX = 4
const RELIST_MS = 5000

interface Cached {
  readonly stat: Stat
  readonly at: number
  readonly names: Promise<readonly string[]>
}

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
