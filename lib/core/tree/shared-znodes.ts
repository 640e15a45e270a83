/** How a tree and a storage in memory share one copy of the znodes. */
import type { ReplicaChanges } from '../../model/tree/replica-image.ts'
import type { StoredZnode } from '../../model/tree/znode.ts'
import type { FrozenZnodes } from '../table/frozen-znodes.ts'
import { IndexedZnodes } from './tree-contents.ts'

/** The znodes of an image. The replica that adopts them adds `frozen` to each of its checkpoints. */
export class SharedZnodes extends IndexedZnodes {
  /** Returns false, and adds nothing, if the path is there already. */
  add(path: string, znode: StoredZnode): boolean {
    return this.contents.add(path, znode)
  }

  freeze(): FrozenZnodes {
    return this.contents.znodes.freeze()
  }
}

export interface SharedChanges extends ReplicaChanges {
  /** All znodes after these changes. With it, `nodes` has only the system znodes. */
  readonly frozen?: FrozenZnodes | undefined
}
