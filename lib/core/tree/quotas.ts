/**
 * Usage of the subtrees that have a quota. It is the data of `/zookeeper/quota/<path>/zookeeper_stats`, which clients
 * can read.
 * - It changes in place, without a version, a zxid or an event. ZooKeeper's digest leaves it out, `systemDigest` has
 *   it.
 * - Every change follows from a txn alone, so all replicas agree, also after a checkpoint, a snapshot or a restart.
 * - A change counts only for the deepest quota at or above it. A quota on `/` is ignored.
 * ZooKeeper: DataTree.updateQuotaStat, PathTrie.
 */
import { joinPath, nameOf, parentOf } from '../../model/tree/path.ts'
import { type QuotaNumbers, readQuota, writeQuota } from '../../model/tree/quota-text.ts'
import type { Znode } from '../../model/tree/znode.ts'
import type { ZnodeData } from '../../model/tree/znode-data.ts'

const ROOT = '/zookeeper/quota'
const BELOW = `${ROOT}/`
const LIMITS = 'zookeeper_limits'
const STATS = 'zookeeper_stats'

/** The part of the tree that quotas use. */
interface CountedTree {
  get(path: string): Znode | undefined
  childrenOf(path: string): ReadonlySet<string>
  /** Changes only the data. */
  replaceInPlace(path: string, text: string): void
}

export class Quotas {
  readonly #tree: CountedTree
  /** Paths with limits. */
  readonly #limited = new Set<string>()

  constructor(tree: CountedTree) {
    this.#tree = tree
  }

  /**
   * Finds the quotas of a loaded tree. Their usage is not counted again, since that would differ where one quota lies
   * within another. ZooKeeper counts again, since its snapshots are fuzzy.
   */
  load(): void {
    for (const path of this.#subtree(ROOT)) this.#register(path)
  }

  created(path: string, bytes: number): void {
    this.#register(path)
    const watched = pathOf(path, STATS)
    if (watched !== undefined) this.#recount(watched)
    this.#add(path, 1, bytes)
  }

  deleted(path: string, bytes: number): void {
    const limited = limitedBy(path)
    if (limited !== undefined) this.#limited.delete(limited)
    this.#add(path, -1, -bytes)
  }

  dataSet(path: string, bytesMore: number): void {
    this.#add(path, 0, bytesMore)
  }

  /** The path whose quota a change of `path` counts for. */
  deepest(path: string): string | undefined {
    if (this.#limited.size === 0) return undefined
    for (let at = path; at !== '/'; at = parentOf(at)) if (this.#limited.has(at)) return at
    return undefined
  }

  limits(of: string): QuotaNumbers | undefined {
    return numbersOf(this.#tree.get(quotaPath(of, LIMITS)))
  }

  statistics(of: string): QuotaNumbers | undefined {
    return numbersOf(this.#tree.get(quotaPath(of, STATS)))
  }

  /** The number of quotas. */
  get size(): number {
    return this.#limited.size
  }

  #add(path: string, count: number, bytes: number): void {
    const quota = this.deepest(path)
    if (quota === undefined) return
    const before = this.statistics(quota)
    if (before === undefined) return
    this.#write(quota, writeQuota(before.count + count, before.bytes + bytes, before.all))
  }

  #recount(root: string): void {
    let count = 0
    let bytes = 0
    for (const path of this.#subtree(root)) {
      const znode = this.#tree.get(path)
      if (znode === undefined) continue
      count += 1
      bytes += znode.data?.length ?? 0
    }
    this.#write(root, writeQuota(count, bytes))
  }

  *#subtree(root: string): Generator<string, void, undefined> {
    const ahead = [root]
    for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
      yield path
      for (const name of this.#tree.childrenOf(path)) ahead.push(joinPath(path, name))
    }
  }

  #register(path: string): void {
    const limited = limitedBy(path)
    if (limited !== undefined) this.#limited.add(limited)
  }

  #write(quota: string, text: string): void {
    this.#tree.replaceInPlace(quotaPath(quota, STATS), text)
  }
}

function limitedBy(path: string): string | undefined {
  return pathOf(path, LIMITS)
}

/** `/a` of `/zookeeper/quota/a/<name>`; undefined for every other path. */
function pathOf(path: string, name: string): string | undefined {
  if (!path.startsWith(BELOW) || nameOf(path) !== name) return undefined
  return path.slice(ROOT.length, -name.length - 1) || '/'
}

function quotaPath(quota: string, name: string): string {
  return quota === '/' ? `${ROOT}/${name}` : `${ROOT}${quota}/${name}`
}

function numbersOf(znode: Znode | undefined): QuotaNumbers | undefined {
  return znode === undefined ? undefined : readQuota(textOf(znode.data))
}

/** Long data are stored as bytes (znode-data.ts) and are never a quota. */
function textOf(data: ZnodeData): string {
  return typeof data === 'string' ? data : ''
}
