/**
 * The znodes of a tree, and the data derived from them: children, ephemerals, digest and size.
 * - All of these agree with the znodes after every call.
 * - It enforces no rules of txns. A child may be added before its parent.
 */
import { invariant } from '../../model/invariant.js'
import { isSentinel } from '../../model/tree/owner.js'
import type { ImageNodes } from '../../model/tree/replica-image.js'
import type { StoredZnode, Znode } from '../../model/tree/znode.js'
import { Children } from '../table/children.js'
import { NO_ROW } from '../table/column.js'
import { ZnodeTable } from '../table/znode-table.js'
import { AclTable } from './acl-table.js'
import { contentState, TreeDigest } from './digest.js'
import { Ephemerals } from './ephemerals.js'
import { sizeOf, sizeOfData, stored } from './stored-znode.js'

export class TreeContents {
  readonly znodes = new ZnodeTable()
  readonly children = new Children(this.znodes)
  readonly acls = new AclTable()
  readonly digest = new TreeDigest()
  readonly ephemerals = new Ephemerals()
  /** Containers and TTL znodes. */
  readonly reapable = new Set<string>()
  /** The size of all paths and data. */
  bytes = 0

  /** Returns false, and changes nothing, if the path is there already. */
  add(path: string, given: StoredZnode): boolean {
    const acl = this.acls.intern(given.acl)
    const znode = acl === given.acl ? given : stored(given, acl, given.content)
    const row = this.znodes.add(path, znode)
    if (row === NO_ROW) return false
    if (path !== '/') this.children.add(path, row)
    this.digest.add(path, znode)
    this.bytes += sizeOf(path, znode)
    if (isSentinel(znode.owner)) this.reapable.add(path)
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
    this.children.remove(path, this.znodes.remove(path))
    this.digest.subtract(path, znode)
    this.bytes -= sizeOf(path, znode)
    if (isSentinel(znode.owner)) this.reapable.delete(path)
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
