/**
 * Checksums of the tree: one per znode, summed mod 2⁶⁴. The order does not matter, and a change adds and subtracts.
 * - `statChecksum` is ZooKeeper's node digest, version 2. `aclChecksum` covers the ACLs, which that leaves out.
 * - Znodes below `/zookeeper/` count 0 in both, as in ZooKeeper. `systemChecksum` covers them, ACLs included.
 * - `/zookeeper/config` is in no sum: each peer writes its own.
 * - A checksum is passed as a signed integer, because V8 allocates a number from 2³¹ on.
 * Digests are compared between peers: a change here is a change of format.
 */

import { CRC_START, crcBytes, crcInt32, crcLatin1, crcText, pathState } from '../../model/crc32.ts'
import { type Acl, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import type { Digest } from '../../model/tree/digest.ts'
import type { StoredZnode, Znode } from '../../model/tree/znode.ts'
import type { ZnodeData } from '../../model/tree/znode-data.ts'
import type { Zxid } from '../../model/zxid.ts'

const TWO_32 = 0x100000000

export const CONFIG_PATH = '/zookeeper/config'

/**
 * The CRC-32 after path and data, which is kept with the znode. A change of the Stat alone, such as a parent's on each
 * create, then costs 60 bytes however large the data.
 */
export function contentState(path: string, data: ZnodeData): number {
  const state = pathState(path)
  if (data === null) return state
  return typeof data === 'string' ? crcLatin1(state, data) : crcBytes(state, data)
}

/**
 * CRC-32 over path (`/` counts as empty), data if not null, then czxid, mzxid, pzxid, ctime, mtime (64 bits each),
 * version, stored cversion, aversion (32 bits each), owner (64 bits).
 */
function statChecksum(content: number, znode: Znode): number {
  let crc = mixZxid(content, znode.czxid)
  crc = mixZxid(crc, znode.mzxid)
  crc = mixZxid(crc, znode.pzxid)
  crc = mixWords(crc, Math.floor(znode.ctime / TWO_32) | 0, znode.ctime | 0)
  crc = mixWords(crc, Math.floor(znode.mtime / TWO_32) | 0, znode.mtime | 0)
  crc = crcInt32(crc, znode.version)
  crc = crcInt32(crc, znode.cversion)
  crc = crcInt32(crc, znode.aversion)
  return ~mixOwner(crc, znode.owner)
}

/** Includes the path by `content`, so that two znodes that swap their ACLs do not cancel out. */
function aclChecksum(content: number, acl: Acl): number {
  return finish(content ^ listChecksum(acl))
}

/** Stat and ACL in one checksum, since ZooKeeper has no such sum to agree with. */
function systemChecksum(content: number, znode: Znode): number {
  return finish(statChecksum(content, znode) ^ listChecksum(znode.acl))
}

/** Whether ZooKeeper's digest counts this znode. */
export function isCounted(path: string): boolean {
  return !path.startsWith('/zookeeper/')
}

/** The sums of one tree. */
export class TreeDigest {
  readonly stat = new DigestSum()
  readonly acl = new DigestSum()
  readonly system = new DigestSum()

  add(path: string, znode: StoredZnode): void {
    const { content } = znode
    if (isCounted(path)) {
      this.stat.add(statChecksum(content, znode))
      this.acl.add(aclChecksum(content, znode.acl))
    } else if (path !== CONFIG_PATH) this.system.add(systemChecksum(content, znode))
  }

  subtract(path: string, znode: StoredZnode): void {
    const { content } = znode
    if (isCounted(path)) {
      this.stat.subtract(statChecksum(content, znode))
      this.acl.subtract(aclChecksum(content, znode.acl))
    } else if (path !== CONFIG_PATH) this.system.subtract(systemChecksum(content, znode))
  }
}

/** A running sum mod 2⁶⁴ of uint32 parts, without an object per step. */
export class DigestSum {
  readonly #words = new Uint32Array(2)

  add(part: number): void {
    const low = this.#words[0]! + (part >>> 0)
    this.#words[0] = low
    if (low >= TWO_32) this.#words[1]! += 1
  }

  subtract(part: number): void {
    const low = this.#words[0]! - (part >>> 0)
    this.#words[0] = low
    if (low < 0) this.#words[1]! -= 1
  }

  get value(): Digest {
    return { high: this.#words[1]!, low: this.#words[0]! }
  }
}

/** The checksum of each interned ACL, kept as long as the ACL. */
const listChecksums = new WeakMap<Acl, number>()
const openChecksum = computeListChecksum(OPEN_ACL_UNSAFE)

function listChecksum(acl: Acl): number {
  if (acl === OPEN_ACL_UNSAFE) return openChecksum
  let checksum = listChecksums.get(acl)
  if (checksum === undefined) {
    checksum = computeListChecksum(acl)
    listChecksums.set(acl, checksum)
  }
  return checksum
}

/** Each string has a length prefix, so no two lists give the same bytes. */
function computeListChecksum(acl: Acl): number {
  let crc = crcInt32(CRC_START, acl.length)
  for (const { perms, scheme, id } of acl) {
    crc = crcText(crcInt32(crcInt32(crc, perms), scheme.length), scheme)
    crc = crcText(crcInt32(crc, id.length), id)
  }
  return ~crc
}

function mixWords(state: number, high: number, low: number): number {
  return crcInt32(crcInt32(state, high), low)
}

function mixZxid(state: number, zxid: Zxid): number {
  return mixWords(state, zxid.epoch | 0, zxid.counter | 0)
}

function mixOwner(state: number, owner: string | undefined): number {
  return owner === undefined ? mixWords(state, 0, 0) : mixWords(state, wordAt(owner, 0), wordAt(owner, 8))
}

/** Parses eight hexadecimal digits without a substring. */
function wordAt(digits: string, start: number): number {
  let word = 0
  for (let at = start; at < start + 8; at++) {
    const code = digits.charCodeAt(at)
    word = (word << 4) | ((code & 0xf) + (code > 0x39 ? 9 : 0))
  }
  return word
}

/** The finalizer of MurmurHash3. Similar inputs give very different outputs, so they do not cancel out in a sum. */
function finish(value: number): number {
  let h = value
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}
