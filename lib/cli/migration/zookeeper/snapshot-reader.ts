/**
 * Reads an Apache ZooKeeper snapshot, and verifies its seals (checksums).
 *
 *   header · sessions · ACLs · znodes · end · seal [· digest · seal] [· last zxid · seal]
 *
 * A snapshot is fuzzy: the server applies txns while it writes, so its znodes are from different moments.
 * zookeeper/words/snapshot-file.ts writes the format. ZooKeeper: FileSnap.
 */

import { readFile, stat } from 'node:fs/promises'
import { gunzipSync } from 'node:zlib'
import { ZooKeeperError } from '../../../model/errors.ts'
import { MEMBERS_PATH } from '../../../model/members/member-list.ts'
import { type Acl, OPEN_ACL_UNSAFE } from '../../../model/tree/acl.ts'
import type { Digest } from '../../../model/tree/digest.ts'
import type { Znode } from '../../../model/tree/znode.ts'
import { keepData } from '../../../model/tree/znode-data.ts'
import { later, sameZxid, ZERO, type Zxid } from '../../../model/zxid.ts'
import { uncompress } from '../../../storage/level/leveldb/snappy.ts'
import { adler32 } from '../../../zookeeper/jute/adler32.ts'
import { aclOf } from '../../../zookeeper/jute/model-values.ts'
import { JuteReader } from '../../../zookeeper/jute/reader.ts'
import { NO_SESSION } from '../../../zookeeper/jute/records.ts'
import { list, text } from '../../../zookeeper/jute/schema.ts'
import * as format from '../../../zookeeper/jute/snapshot-records.ts'
import { readTreeDigest } from './tree-digest.ts'

/** A placeholder for an ACL that was first used after the snapshot wrote its ACL cache. The log has the real one. */
export const UNLISTED_ACL: Acl = Object.freeze([])

export interface Snapshot {
  readonly znodes: Map<string, Znode>
  /** The latest txn that the snapshot reflects. */
  readonly reaches: Zxid
  /** The digest of the server's tree at the end of the snapshot. */
  readonly digest: Digest | undefined
}

const LAST_ZXID_BYTES = 8 + format.SEAL_BYTES

/** Rejects with DATA_TOO_LARGE, or with PROTOCOL_ERROR for a damaged or unfinished file. */
export async function readSnapshot(file: string): Promise<Snapshot> {
  const bytes = await readDecompressed(file)
  const reader = new JuteReader(bytes)
  const readSeal = sealReader(bytes, reader)
  if (format.header.read(reader).magic !== format.MAGIC) reader.fail('no header of a snapshot')
  list(format.timeout).read(reader)
  const znodes = readZnodes(reader)
  readSeal()
  let reaches = ZERO
  for (const { mzxid, pzxid } of znodes.values()) reaches = later(reaches, later(mzxid, pzxid))
  let digest: Digest | undefined
  // A server can be configured to omit either part, and only their lengths distinguish them.
  if (reader.remaining > LAST_ZXID_BYTES) {
    const at = reader.zxid()
    const value = readTreeDigest(reader)
    readSeal()
    if (!sameZxid(at, ZERO)) digest = value
    reaches = later(reaches, at)
  }
  if (reader.remaining > 0) {
    reaches = later(reaches, reader.zxid())
    readSeal()
  }
  return { znodes, reaches, digest }
}

function readZnodes(reader: JuteReader): Map<string, Znode> {
  const acls = new Map<number, Acl>([[format.OPEN, OPEN_ACL_UNSAFE]])
  for (const { number, acl } of list(format.numberedAcl).read(reader)) acls.set(number, aclOf(acl))
  const znodes = new Map<string, Znode>()
  for (let path = text.read(reader); path !== format.END; path = text.read(reader)) {
    const { data, acl, czxid, mzxid, pzxid, ephemeralOwner, ...numbers } = format.nodeFields.read(reader)
    // Its mzxid is the version of the member list, which need not be a txn.
    if (path === '/zookeeper/config') continue
    // Present in snapshots that vivarium wrote for ZooKeeper.
    if (path === MEMBERS_PATH) continue
    znodes.set(path || '/', {
      data: keepData(data),
      acl: acls.get(acl) ?? UNLISTED_ACL,
      czxid,
      // Most znodes have three equal zxids. One object for them saves memory.
      mzxid: sameZxid(mzxid, czxid) ? czxid : mzxid,
      pzxid: sameZxid(pzxid, czxid) ? czxid : pzxid,
      ...numbers,
      owner: ephemeralOwner === NO_SESSION ? undefined : ephemeralOwner,
    })
  }
  return znodes
}

/** A seal is the checksum of all bytes before it. */
function sealReader(bytes: Buffer, reader: JuteReader): () => void {
  let summed = 0
  let checksum: number | undefined
  return () => {
    const end = bytes.length - reader.remaining
    checksum = adler32(bytes.subarray(summed, end), checksum)
    summed = end
    if (reader.long() !== checksum || reader.text() !== format.END) reader.fail('a wrong checksum')
  }
}

/** The most that Node.js reads into one buffer. */
const SNAPSHOT_BYTES_MAX = 2 ** 31 - 1
/** The stream format of snappy-java: this magic, two version numbers, then length-prefixed blocks. */
const SNAPPY_MAGIC = Buffer.from('\x82SNAPPY\0', 'latin1')
const SNAPPY_HEADER_BYTES = 16

/** The extension shows the `snapshot.compression.method`: none, `gz` or `snappy`. ZooKeeper: SnapStream. */
async function readDecompressed(file: string): Promise<Buffer> {
  if ((await stat(file)).size > SNAPSHOT_BYTES_MAX) throw tooLarge(file)
  const bytes = await readFile(file)
  if (file.endsWith('.gz')) return fromGzip(file, bytes)
  return file.endsWith('.snappy') ? fromSnappy(file, bytes) : bytes
}

function fromGzip(file: string, bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: SNAPSHOT_BYTES_MAX })
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(file)
    // A lack of memory is no damage of the file.
    if (!code?.startsWith('Z_') || code === 'Z_MEM_ERROR') throw cause
    throw new ZooKeeperError('PROTOCOL_ERROR', `gzip: ${(cause as Error).message}`, { cause })
  }
}

function fromSnappy(file: string, bytes: Buffer): Buffer {
  const reader = new JuteReader(bytes.subarray(SNAPPY_HEADER_BYTES))
  if (!SNAPPY_MAGIC.equals(bytes.subarray(0, SNAPPY_MAGIC.length))) reader.fail('no Snappy header')
  const blocks: Uint8Array[] = []
  let length = 0
  while (reader.remaining > 0) {
    const compressed = reader.buffer()
    const block = (compressed && uncompress(compressed, SNAPSHOT_BYTES_MAX)) ?? reader.fail('an invalid Snappy block')
    length += block.length
    if (length > SNAPSHOT_BYTES_MAX) throw tooLarge(file)
    blocks.push(block)
  }
  return Buffer.concat(blocks)
}

function tooLarge(file: string): ZooKeeperError {
  return new ZooKeeperError('DATA_TOO_LARGE', `${file} holds 2 GiB or more. Copy from the running ensemble with --from`)
}
