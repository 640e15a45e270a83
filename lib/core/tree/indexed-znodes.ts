/**
 * The znodes of an image, already indexed so that a tree can adopt them. A storage adds them in slices while it reads.
 * Copying a million znodes afterwards would stop the event loop for a second.
 */
import { invariant } from '../../model/invariant.js'
import type { ImageNodes } from '../../model/tree/replica-image.js'
import type { Znode } from '../../model/tree/znode.js'
import { contentState } from './digest.js'
import { stored } from './stored-znode.js'
import { TreeContents } from './tree-contents.js'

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
