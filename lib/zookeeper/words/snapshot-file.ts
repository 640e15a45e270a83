/**
 * Writes a whole state as a snapshot of Apache ZooKeeper. A server loads the file when it starts, or by `restore`.
 *
 *   header · sessions · ACLs · znodes, parents first · end · seal · digest (none) · seal · last zxid · seal
 *
 * - The snapshot is exact, so it needs no log. ZooKeeper's own snapshots are fuzzy.
 * - Its length is known before it is written.
 * ZooKeeper: FileSnap, DataTree, SnapStream.
 */

import type { SessionId } from '../../model/ids.ts'
import { type Acl, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import { adler32 } from '../jute/adler32.ts'
import { aclRecord } from '../jute/model-values.ts'
import { type AclRecord, NO_SESSION } from '../jute/records.ts'
import { list, text, zxid } from '../jute/schema.ts'
import {
  DIGEST_VERSION,
  digest,
  END,
  END_BYTES,
  header,
  MAGIC,
  nodeFields,
  numberedAcl,
  OPEN,
  SEAL_BYTES,
  type SessionTimeout,
  timeout,
  VERSION,
} from '../jute/snapshot-records.ts'
import { JuteWriter } from '../jute/writer.ts'

/** The state. `entries` is read twice. */
export interface SnapshotSource {
  readonly zxid: Zxid
  /** A znode comes after its parent. */
  entries(): AsyncIterable<readonly SnapshotEntry[]>
}

export type SnapshotEntry =
  | { readonly kind: 'node'; readonly path: string; readonly znode: Znode }
  | { readonly kind: 'session'; readonly session: SessionId; readonly timeoutMs: number }

/** Gives the zxid that the file has for one of the source. It must keep their order. */
type ZxidConversion = (zxid: Zxid) => Zxid

/** ZooKeeper ignores a digest without a txn. */
const NO_DIGEST = { zxid: ZERO, version: DIGEST_VERSION, digest: 0 }

export class SnapshotFile {
  readonly bytes: number
  /** The last zxid, as the file has it. */
  readonly zxid: Zxid
  readonly #source: SnapshotSource
  readonly #sessions: readonly SessionTimeout[]
  readonly #acls: NumberedAcls
  readonly #convert: ZxidConversion

  private constructor(
    source: SnapshotSource,
    sessions: readonly SessionTimeout[],
    acls: NumberedAcls,
    nodeBytes: number,
    convert: ZxidConversion,
  ) {
    this.#convert = convert
    this.#source = source
    this.#sessions = sessions
    this.#acls = acls
    this.zxid = convert(source.zxid)
    this.bytes = this.#head().length + nodeBytes + END_BYTES + digest.bytesMin + zxid.bytesMin + 3 * SEAL_BYTES
  }

  /** Reads the source for the first time, to collect the sessions and ACLs and to compute the length. */
  static async of(source: SnapshotSource, convert: ZxidConversion = same => same): Promise<SnapshotFile> {
    const sessions: SessionTimeout[] = []
    const acls = new NumberedAcls()
    let nodeBytes = 0
    for await (const entries of source.entries())
      for (const entry of entries) {
        if (entry.kind === 'session') sessions.push({ id: entry.session, timeout: entry.timeoutMs })
        else {
          const { path, znode } = entry
          acls.number(znode.acl)
          nodeBytes += text.bytesMin + nodeFields.bytesMin + Buffer.byteLength(pathOf(path)) + (znode.data?.length ?? 0)
        }
      }
    return new SnapshotFile(source, sessions, acls, nodeBytes, convert)
  }

  /** Reads the source for the second time. */
  async *contents(): AsyncGenerator<Uint8Array, void, undefined> {
    const writer = new JuteWriter()
    let adler = 1
    const taken = (): Uint8Array => {
      const bytes = writer.take()
      adler = adler32(bytes, adler)
      return bytes
    }
    const seal = (): Uint8Array => {
      writer.long(adler)
      writer.text(END)
      return taken()
    }
    const head = this.#head()
    adler = adler32(head, adler)
    yield head
    for await (const entries of this.#source.entries()) {
      for (const entry of entries) if (entry.kind === 'node') this.#node(writer, entry.path, entry.znode)
      yield taken()
    }
    writer.text(END)
    yield taken()
    yield seal()
    digest.write(writer, NO_DIGEST)
    yield taken()
    yield seal()
    zxid.write(writer, this.zxid)
    yield taken()
    yield seal()
  }

  #head(): Uint8Array {
    const writer = new JuteWriter()
    header.write(writer, { magic: MAGIC, version: VERSION, dbId: -1 })
    list(timeout).write(writer, this.#sessions)
    list(numberedAcl).write(writer, this.#acls.records())
    return writer.take()
  }

  #node(writer: JuteWriter, path: string, znode: Znode): void {
    // Rest and spread would take longer than the encoding.
    const { data, acl, owner, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion } = znode
    const ephemeralOwner = (owner ?? NO_SESSION) as SessionId
    writer.text(pathOf(path))
    nodeFields.write(writer, {
      czxid: this.#convert(czxid),
      mzxid: this.#convert(mzxid),
      pzxid: this.#convert(pzxid),
      ctime,
      mtime,
      version,
      cversion,
      aversion,
      data: bytesOfData(data),
      acl: this.#acls.number(acl),
      ephemeralOwner,
    })
  }
}

/** In a snapshot, the path of the root is the empty string. */
function pathOf(path: string): string {
  return path === '/' ? '' : path
}

/** Each ACL is written once. Znodes refer to it by its number. */
class NumberedAcls {
  readonly #numbers = new Map<string, number>()
  readonly #acls: Acl[] = []
  #last: Acl = OPEN_ACL_UNSAFE
  #lastNumber = OPEN

  number(acl: Acl): number {
    // Neighbouring znodes often share one ACL.
    if (acl === this.#last) return this.#lastNumber
    this.#last = acl
    this.#lastNumber = this.#intern(acl)
    return this.#lastNumber
  }

  records(): { readonly number: number; readonly acl: readonly AclRecord[] }[] {
    return this.#acls.map((each, index) => ({ number: index + 1, acl: each.map(aclRecord) }))
  }

  #intern(acl: Acl): number {
    const name = JSON.stringify(acl)
    if (acl.length === 0 || name === OPEN_NAME) return OPEN
    const known = this.#numbers.get(name)
    if (known !== undefined) return known
    this.#acls.push(acl)
    this.#numbers.set(name, this.#acls.length)
    return this.#acls.length
  }
}

const OPEN_NAME = JSON.stringify(OPEN_ACL_UNSAFE)
