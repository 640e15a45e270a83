/**
 * The sorted names of a znode's children. Listing 100,000 of them takes the peer's time, so long lists are kept.
 *
 * - A kept list serves until the znode's `pzxid` changes. Under a busy parent it serves for RELIST_MS more.
 * - The caller has just read the znode's stat, which needs the same permission as the list.
 */
import type { Client } from '../../../client/client.js'
import type { Stat } from '../../../client/values/stat.js'
import type { Clock } from '../../../platform/clock.js'

const KEPT_FROM = 2000
const LISTS_MAX = 4
const RELIST_MS = 5000

interface Kept {
  readonly stat: Stat
  readonly at: number
  readonly names: Promise<readonly string[]>
}

export class ChildNames {
  readonly #clock: Pick<Clock, 'now'>
  /** The oldest first. */
  readonly #lists = new Map<string, Kept>()

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  async of(zk: Client, path: string, stat: Stat): Promise<readonly string[]> {
    if (stat.numChildren < KEPT_FROM) return (await zk.getChildren(path)).sort()
    const at = this.#clock.now()
    const kept = this.#lists.get(path)
    const isSameZnode = kept?.stat.czxid === stat.czxid && kept.stat.aversion === stat.aversion
    if (isSameZnode && (kept.stat.pzxid === stat.pzxid || at < kept.at + RELIST_MS)) return kept.names
    const names = zk.getChildren(path).then(found => found.sort())
    this.#lists.delete(path)
    this.#lists.set(path, { stat, at, names })
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(this.#lists.keys().next().value!)
    names.catch(() => this.#lists.delete(path))
    return names
  }
}
