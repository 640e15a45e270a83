/**
 * The tree digest that ZooKeeper 3.6 and later write into snapshots and after each txn.
 * It covers paths, data and Stats, so a match proves that the replay restored all of those.
 * core/tree/digest.ts computes it. ZooKeeper: DigestCalculator.
 */
import { contentState, TreeDigest } from '../../../core/tree/digest.ts'
import { stored } from '../../../core/tree/stored-znode.ts'
import { CRC_START, crcBytes } from '../../../model/crc32.ts'
import { type Digest, sameDigest } from '../../../model/tree/digest.ts'
import type { Znode } from '../../../model/tree/znode.ts'
import { bytesOfData } from '../../../model/tree/znode-data.ts'
import type { JuteReader } from '../../../zookeeper/jute/reader.ts'
import { DIGEST_VERSION } from '../../../zookeeper/jute/snapshot-records.ts'
import type { Znodes } from '../tree-copy.ts'
import { otherCharsets } from './java-charsets.ts'

export const TREE_DIGEST_BYTES = 12

/** Undefined for a version that this release cannot compute. */
export function readTreeDigest(reader: JuteReader): Digest | undefined {
  const version = reader.int()
  const digest = { high: reader.int() >>> 0, low: reader.int() >>> 0 }
  return version === DIGEST_VERSION ? digest : undefined
}

/** ZooKeeper hashes a path in the default charset of its JVM, which its files do not name. */
export function hasDigest(znodes: Znodes, expected: Digest): boolean {
  const digest = new TreeDigest()
  const utf8 = ([path, znode]: readonly [string, Znode]) => stored(znode, znode.acl, contentState(path, znode.data))
  for (const entry of znodes) digest.add(entry[0], utf8(entry))
  if (sameDigest(digest.stat.value, expected)) return true
  const affected = [...znodes].filter(([path]) => /[^ -~]/.test(path))
  if (affected.length === 0) return false
  for (const entry of affected) digest.subtract(entry[0], utf8(entry))
  for (const encode of otherCharsets()) {
    const encoded = affected.map(([path, znode]) => {
      const content = crcBytes(crcBytes(CRC_START, encode(path)), bytesOfData(znode.data) ?? new Uint8Array(0))
      return [path, stored(znode, znode.acl, content)] as const
    })
    for (const [path, znode] of encoded) digest.add(path, znode)
    if (sameDigest(digest.stat.value, expected)) return true
    for (const [path, znode] of encoded) digest.subtract(path, znode)
  }
  return false
}
