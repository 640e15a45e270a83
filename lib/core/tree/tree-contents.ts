/**
 * The znodes of a tree, and the data derived from them: children, ephemerals, digest and size.
 * - All of these agree with the znodes after every call.
 * - It enforces no rules of txns. A child may be added before its parent.
 */

import type { SessionId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import { type Acl, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../model/tree/acl.ts'
import type { ImageNodes } from '../../model/tree/replica-image.ts'
import { isSentinel, type StoredZnode, type Znode } from '../../model/tree/znode.ts'
import type { ZnodeSource } from '../../model/tree/znode-data.ts'
import { Children } from '../table/children.ts'
import { NO_ROW } from '../table/column.ts'
import { PathSet } from '../table/path-set.ts'
import { ZnodeTable } from '../table/znode-table.ts'
import { contentState, TreeDigest } from './digest.ts'
import { sizeOf, sizeOfData, stored } from './stored-znode.ts'

export class TreeContents {
  readonly znodes = new ZnodeTable()
  readonly children = new Children(this.znodes)
  readonly acls = new AclTable()
  readonly digest = new TreeDigest()
  readonly ephemerals = new Ephemerals()
  /** Containers and TTL znodes. */
  readonly reapable = new PathSet(this.znodes)
  /** The size of all paths and data. */
  bytes = 0

  /** Returns false, and changes nothing, if the path is there already. */
  add(path: string, given: StoredZnode, source?: ZnodeSource, isUsedSoon = false): boolean {
    const acl = this.acls.intern(given.acl)
    const znode = acl === given.acl ? given : stored(given, acl, given.content)
    const row = this.znodes.add(path, znode, source)
    if (row === NO_ROW) return false
    if (isUsedSoon) this.znodes.keepRecent(path, row, znode)
    if (path !== '/') this.children.add(path, row)
    this.digest.add(path, znode)
    this.bytes += sizeOf(path, znode) + (source?.dataBytes ?? 0)
    if (isSentinel(znode.owner)) this.reapable.add(row)
    else if (znode.owner !== undefined) this.ephemerals.add(znode.owner, path)
    return true
  }

  /** Both states have the same owner. */
  replace(path: string, old: StoredZnode, znode: StoredZnode): void {
    this.znodes.replace(path, znode)
    this.digest.subtract(path, old)
    this.digest.add(path, znode)
    this.bytes += sizeOfData(znode.data) - sizeOfData(old.data)
  }

  remove(path: string, znode: StoredZnode): void {
    const row = this.znodes.remove(path)
    this.children.remove(path, row)
    this.digest.subtract(path, znode)
    this.bytes -= sizeOf(path, znode)
    if (isSentinel(znode.owner)) this.reapable.delete(row)
    else if (znode.owner !== undefined) this.ephemerals.remove(znode.owner, path)
  }
}

/**
 * The znodes of an image, already indexed so that a tree can adopt them. A storage adds them in slices while it reads.
 * Copying a million znodes afterwards would stop the event loop for a second.
 */
export class IndexedZnodes implements ImageNodes {
  #contents: TreeContents | undefined = new TreeContents()

  /** Moves the contents out of an instance of this class, which is then unusable. Copies any other iterable. */
  static contentsOf(nodes: ImageNodes): TreeContents {
    if (!(nodes instanceof IndexedZnodes)) return copied(nodes)
    const { contents } = nodes
    nodes.#contents = undefined
    return contents
  }

  get isAdopted(): boolean {
    return this.#contents === undefined
  }

  protected get contents(): TreeContents {
    invariant(this.#contents !== undefined, 'the nodes of an image are given away once, to one tree')
    return this.#contents
  }

  [Symbol.iterator](): Iterator<readonly [path: string, znode: Znode]> {
    return this.contents.znodes.entries()
  }
}

function copied(nodes: ImageNodes): TreeContents {
  const contents = new TreeContents()
  for (const [path, znode] of nodes) {
    const isNew = contents.add(path, stored(znode, znode.acl, contentState(path, znode.data)))
    invariant(isNew, 'an image has each path once')
  }
  return contents
}

const NONE: ReadonlySet<string> = new Set()

/**
 * The ephemeral znodes of each session, which closing the session deletes.
 * - The index is derived from the znodes, so it is the same on every replica (S4, S5).
 * - No session has an empty set.
 */
export class Ephemerals {
  readonly #paths = new Map<SessionId, Set<string>>()
  #count = 0

  add(owner: SessionId, path: string): void {
    const paths = this.#paths.get(owner) ?? new Set()
    if (paths.size === 0) this.#paths.set(owner, paths)
    if (paths.has(path)) return
    paths.add(path)
    this.#count += 1
  }

  remove(owner: SessionId, path: string): void {
    const paths = this.#paths.get(owner)
    if (!paths?.delete(path)) return
    this.#count -= 1
    if (paths.size === 0) this.#paths.delete(owner)
  }

  /** A live view, in no promised order. */
  of(owner: SessionId): ReadonlySet<string> {
    return this.#paths.get(owner) ?? NONE
  }

  owners(): Iterable<SessionId> {
    return this.#paths.keys()
  }

  /** Znodes that a session owns. */
  get count(): number {
    return this.#count
  }

  /** Sessions that own something. */
  get size(): number {
    return this.#paths.size
  }
}

const KEPT_MAX = 4096

/**
 * Interns ACLs, since a million znodes mostly share a handful of lists.
 * - The table is a bounded cache. After an eviction equal lists may be two objects, which costs only memory.
 * - Returned lists are frozen. A list that was not frozen is copied, so its caller cannot change a znode's ACL.
 */
export class AclTable {
  readonly #byKey = new Map<string, Acl>()
  #last: Acl = OPEN_ACL_UNSAFE

  constructor() {
    this.#reset()
  }

  intern(acl: Acl): Acl {
    if (acl === OPEN_ACL_UNSAFE || acl === READ_ACL_UNSAFE || acl === this.#last) return acl
    const key = keyOf(acl)
    let interned = this.#byKey.get(key)
    if (interned === undefined) {
      if (this.#byKey.size >= KEPT_MAX) this.#reset()
      interned = isFrozen(acl)
        ? acl
        : Object.freeze(acl.map(({ perms, scheme, id }) => Object.freeze({ perms, scheme, id })))
      this.#byKey.set(key, interned)
    }
    this.#last = interned
    return interned
  }

  #reset(): void {
    this.#byKey.clear()
    for (const acl of [OPEN_ACL_UNSAFE, READ_ACL_UNSAFE]) this.#byKey.set(keyOf(acl), acl)
  }
}

function isFrozen(acl: Acl): boolean {
  return Object.isFrozen(acl) && acl.every(Object.isFrozen)
}

/** Each string has a length prefix, so no two lists have the same key. */
function keyOf(acl: Acl): string {
  let key = ''
  for (const { perms, scheme, id } of acl) key += `${perms},${scheme.length},${scheme}${id.length},${id}`
  return key
}
