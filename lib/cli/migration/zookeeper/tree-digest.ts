/**
 * The tree digest that ZooKeeper 3.6 and later write into snapshots and after each txn.
 * It covers paths, data and Stats, so a match proves that the replay restored all of those.
 * core/tree/digest.ts computes it. ZooKeeper: DigestCalculator.
 */
import { contentState, TreeDigest } from '../../../core/tree/digest.js'
import { stored } from '../../../core/tree/stored-znode.js'
import { type Digest, sameDigest } from '../../../model/tree/digest.js'
import type { JuteReader } from '../../../zookeeper/jute/reader.js'
import type { Znodes } from '../tree-copy.js'

const DIGEST_VERSION = 2
export const TREE_DIGEST_BYTES = 12

/** Undefined for a version that this release cannot compute. */
export function readTreeDigest(reader: JuteReader): Digest | undefined {
  const version = reader.int()
  const digest = { high: reader.int() >>> 0, low: reader.int() >>> 0 }
  return version === DIGEST_VERSION ? digest : undefined
}

/** ZooKeeper hashes a path in the default charset of its JVM: UTF-8, or ASCII where no locale is set. */
const SPELLINGS: readonly ((path: string) => string)[] = [path => path, path => path.replace(/[^ -~]/g, '?')]

export function hasDigest(znodes: Znodes, expected: Digest): boolean {
  return SPELLINGS.some(spell => {
    const digest = new TreeDigest()
    for (const [path, znode] of znodes)
      digest.add(path, stored(znode, znode.acl, contentState(spell(path), znode.data)))
    return sameDigest(digest.stat.value, expected)
  })
}
