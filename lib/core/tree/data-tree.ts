/**
 * The replicated tree: every znode by its path. A read is one look-up, and no change walks the tree.
 * - Only txns change it, after an image is loaded. `/zookeeper/config` is the exception: each peer writes its own.
 * - Znodes are immutable: a checkpoint or a reader that holds one keeps that state.
 * - Every znode but `/` has its parent (C13).
 * - Counters and zxids of a parent never go back, however often a txn is applied.
 * ZooKeeper: DataTree.
 */

import { invariant } from '../../model/invariant.ts'
import type { Acl } from '../../model/tree/acl.ts'
import type { Digest } from '../../model/tree/digest.ts'
import { parentOf } from '../../model/tree/path.ts'
import type { ImageNodes } from '../../model/tree/replica-image.ts'
import { type Owner, type Stat, type StoredZnode, statFrom, type Znode } from '../../model/tree/znode.ts'
import { dataOfText, keepData } from '../../model/tree/znode-data.ts'
import { isAfter, later, type Zxid } from '../../model/zxid.ts'
import type { FrozenZnodes } from '../table/frozen-znodes.ts'
import type { ReadonlyPathSet } from '../table/path-set.ts'
import type { ZnodeTable } from '../table/znode-table.ts'
import { CONFIG_PATH, contentState, isCounted } from './digest.ts'
import { Quotas } from './quotas.ts'
import { SharedZnodes } from './shared-znodes.ts'
import { isSystemPath, SYSTEM_PATHS, sizeOfData, stored, systemZnode, withChild } from './stored-znode.ts'
import { type Ephemerals, IndexedZnodes, type TreeContents } from './tree-contents.ts'

interface NewZnode {
  readonly data: Uint8Array | null
  readonly acl: Acl
  readonly owner: Owner | undefined
}

/** So many bytes of each value always count towards a checkpoint. That limits the txns which a start replays. */
const SMALL_DATA_BYTES = 256

type ChangeListener = (path: string, isCreated: boolean) => void

export class DataTree {
  readonly #contents: TreeContents
  readonly #nodes: ZnodeTable
  readonly ephemerals: Ephemerals
  readonly quotas = new Quotas(this)
  /** The storage takes the frozen table as its checkpoint, and reads only the changes of system znodes. */
  readonly isShared: boolean
  #dirty = new Map<string, Znode | undefined>()
  #overwrittenBytes = 0
  #listeners: readonly ChangeListener[] = []

  /** @param nodes of an image, in any order; system znodes it lacks are added. Nothing is dirty afterwards. */
  constructor(nodes: ImageNodes = []) {
    this.isShared = nodes instanceof SharedZnodes
    this.#contents = IndexedZnodes.contentsOf(nodes)
    this.#nodes = this.#contents.znodes
    this.ephemerals = this.#contents.ephemerals
    for (const path of SYSTEM_PATHS) {
      const znode = systemZnode(path)
      if (!isCounted(path)) this.#contents.digest.subtract(path, znode)
      this.#contents.add(path, znode)
    }
    this.quotas.load()
  }

  /**
   * Adds a listener for changed znodes and Stats, and returns the function that removes it.
   * It is called within a txn, so it must not read znodes.
   */
  onChange(listener: ChangeListener): () => void {
    this.#listeners = [...this.#listeners, listener]
    return () => {
      this.#listeners = this.#listeners.filter(each => each !== listener)
    }
  }

  get(path: string): Znode | undefined {
    return this.#nodes.get(path)
  }

  has(path: string): boolean {
    return this.#nodes.has(path)
  }

  /** A live view of the names, in no promised order. */
  childrenOf(path: string): ReadonlySet<string> {
    return this.#contents.children.names(path)
  }

  listChildren(path: string): string[] {
    return this.#contents.children.list(path)
  }

  childCount(path: string): number {
    return this.#contents.children.count(path)
  }

  /** The Stat as clients see it. Passing `znode` saves the look-up. */
  stat(path: string, znode: Znode | undefined = this.#nodes.get(path)): Stat | undefined {
    return znode === undefined ? undefined : this.statOf(path, znode)
  }

  statOf(path: string, znode: Znode): Stat {
    return statFrom(znode, this.childCount(path))
  }

  /** Undefined if it exists (its parent's counters are raised all the same), or if the parent is missing or newer. */
  create(path: string, made: NewZnode, parentCversion: number, zxid: Zxid, time: number): Znode | undefined {
    const parentPath = parentOf(path)
    const parent = this.#nodes.get(parentPath)
    if (parent === undefined || isAfter(parent.czxid, zxid)) return undefined
    const cversion = isAhead(parentCversion, parent.cversion) ? parentCversion | 0 : parent.cversion
    this.#replace(parentPath, parent, withChild(parent, cversion, later(parent.pzxid, zxid)))
    const data = keepData(made.data)
    const znode: StoredZnode = {
      data,
      acl: this.#contents.acls.intern(made.acl),
      czxid: zxid,
      mzxid: zxid,
      pzxid: zxid,
      ctime: time,
      mtime: time,
      version: 0,
      cversion: 0,
      aversion: 0,
      owner: made.owner,
      content: contentState(path, made.data),
    }
    // A container is about to get a child, and most ephemerals are deleted soon.
    if (!this.#contents.add(path, znode, undefined, made.owner !== undefined)) return undefined
    this.#markDirty(path, znode, true)
    this.quotas.created(path, sizeOfData(data))
    return znode
  }

  /** Undefined if it is missing or newer (the parent's pzxid is raised all the same). It has no children (C13). */
  delete(path: string, zxid: Zxid): Znode | undefined {
    const parentPath = parentOf(path)
    const parent = this.#nodes.get(parentPath)
    if (parent !== undefined)
      this.#replace(parentPath, parent, withChild(parent, parent.cversion, later(parent.pzxid, zxid)))
    const znode = this.#nodes.get(path)
    if (znode === undefined || isAfter(znode.czxid, zxid)) return undefined
    invariant(this.childCount(path) === 0 && !isSystemPath(path), 'only a leaf that is not a system znode is deleted')
    this.#contents.remove(path, znode)
    this.#markDirty(path, undefined)
    this.quotas.deleted(path, sizeOfData(znode.data))
    return znode
  }

  /** Undefined if it does not exist. A znode that is newer than `zxid` stays as it is. */
  setData(path: string, bytes: Uint8Array | null, version: number, zxid: Zxid, time: number): Znode | undefined {
    const old = this.#nodes.get(path)
    if (old === undefined) return undefined
    if (isAfter(old.mzxid, zxid)) return old
    const data = keepData(bytes)
    const znode: StoredZnode = {
      data,
      acl: old.acl,
      czxid: old.czxid,
      mzxid: zxid,
      pzxid: old.pzxid,
      ctime: old.ctime,
      mtime: time,
      version,
      cversion: old.cversion,
      aversion: old.aversion,
      owner: old.owner,
      content: contentState(path, bytes),
    }
    const oldBytes = sizeOfData(old.data)
    if (oldBytes > SMALL_DATA_BYTES && this.#dirty.has(path)) this.#overwrittenBytes += oldBytes - SMALL_DATA_BYTES
    this.#replace(path, old, znode)
    this.quotas.dataSet(path, sizeOfData(data) - oldBytes)
    return znode
  }

  /** For znodes that no client writes: replaces the data, if the znode exists, without version, zxid or event. */
  replaceInPlace(path: string, text: string): void {
    const old = this.#nodes.get(path)
    if (old === undefined) return
    invariant(!isCounted(path), 'a znode in ZooKeeper’s digest changes only by txns')
    this.#replace(path, old, stored({ ...old, data: text }, old.acl, contentState(path, text)))
  }

  /**
   * Writes `/zookeeper/config`. Each peer writes its own, without a txn, which version −1 shows. The text of a peer
   * without other members is empty.
   */
  showConfig(text: string, version: Zxid): void {
    const old = this.#nodes.get(CONFIG_PATH)!
    const znode = { ...old, data: dataOfText(text), version: text === '' ? 0 : -1, mzxid: version }
    this.#replace(CONFIG_PATH, old, stored(znode, old.acl, contentState(CONFIG_PATH, znode.data)))
    this.#dirty.delete(CONFIG_PATH)
  }

  /**
   * Undefined if it does not exist. A newer znode stays as it is. Since setAcl leaves no zxid, czxid and aversion show
   * whether it is newer.
   */
  setAcl(path: string, acl: Acl, aversion: number, zxid: Zxid): Znode | undefined {
    const old = this.#nodes.get(path)
    if (old === undefined) return undefined
    if (isAfter(old.czxid, zxid) || isAhead(old.aversion, aversion)) return old
    const znode = stored(old, this.#contents.acls.intern(acl), old.content, aversion)
    this.#replace(path, old, znode)
    return znode
  }

  /** In no promised order; not to be held across changes. */
  entries(): Iterable<readonly [path: string, znode: Znode]> {
    return this.#nodes.entries()
  }

  /** The znodes as they are at this moment, without a copy. */
  freeze(): FrozenZnodes {
    return this.#nodes.freeze()
  }

  get size(): number {
    return this.#nodes.size
  }

  /** A live view of the paths of containers and TTL znodes. */
  get reapable(): ReadonlyPathSet {
    return this.#contents.reapable
  }

  /** Each znode that has children, with their number. A live view, in no promised order. */
  parents(): Iterable<readonly [path: string, childCount: number]> {
    return this.#contents.children.counts()
  }

  /** Bytes of all paths and data. The memory in use is larger: each znode takes some 110 bytes more. */
  get bytes(): number {
    return this.#contents.bytes
  }

  /** ZooKeeper's tree digest, version 2. */
  get statDigest(): Digest {
    return this.#contents.digest.stat.value
  }

  /** The digest of the ACLs, which `statDigest` leaves out. */
  get aclDigest(): Digest {
    return this.#contents.digest.acl.value
  }

  /** The digest of the znodes below `/zookeeper/`, which the other two leave out. 0 while these are as at the start. */
  get systemDigest(): Digest {
    return this.#contents.digest.system.value
  }

  /** Of large data that were set and replaced since `captureDirty`. No checkpoint has to write them. */
  get overwrittenBytes(): number {
    return this.#overwrittenBytes
  }

  /** What changed since the last call; undefined = deleted. See `isShared`. The caller owns the map. */
  captureDirty(): Map<string, Znode | undefined> {
    const captured = this.#dirty
    this.#dirty = new Map()
    this.#overwrittenBytes = 0
    // A stale record may keep large data alive.
    this.#nodes.packAll()
    return captured
  }

  #replace(path: string, old: StoredZnode, znode: StoredZnode): void {
    this.#contents.replace(path, old, znode)
    this.#markDirty(path, znode)
  }

  #markDirty(path: string, znode: Znode | undefined, isCreated = false): void {
    if (!this.isShared || isSystemPath(path)) this.#dirty.set(path, znode)
    for (const listener of this.#listeners) listener(path, isCreated)
  }
}

/** Serial numbers of 32 bits: after 2147483647 comes −2147483648. */
function isAhead(a: number, b: number): boolean {
  return ((a - b) | 0) > 0
}
