/**
 * Compares the chunks of a snapshot with its digest, without building a tree. The chunks may come in any order.
 * The checksums of single entries cannot show that an entry is missing, or that a deleted one has returned.
 */
import { sessionChecksum } from '../../core/session/session-table.ts'
import { DigestSum, isCounted, TreeDigest } from '../../core/tree/digest.ts'
import { SYSTEM_PATHS, systemZnode } from '../../core/tree/stored-znode.ts'
import { SnapshotChunkReader } from '../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeStoredZnode, SharedParts } from '../../model/codec/tree-codec.ts'
import { pathState } from '../../model/crc32.ts'
import { hasCode } from '../../model/errors.ts'
import { addDigests, sameDigest } from '../../model/tree/digest.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import type { SnapshotHeader } from '../../storage/storage.ts'

const FROM_THE_START: readonly string[] = SYSTEM_PATHS

export class SnapshotCheck {
  readonly #header: SnapshotHeader
  readonly #shared = new SharedParts()
  readonly #znodes = new TreeDigest()
  readonly #sessions = new DigestSum()
  /** With it, the decoder copies no short data. */
  readonly #source = { view: new DataView(new ArrayBuffer(0)), dataStart: 0, dataBytes: 0, pathBytes: 0, pathState: 0 }
  /** The chunks that are not checked to their end. */
  readonly #unfinished: SnapshotChunkReader[] = []
  #error: unknown

  constructor(header: SnapshotHeader) {
    this.#header = header
    // A checkpoint leaves out the system znodes that never changed.
    for (const path of SYSTEM_PATHS.filter(isCounted)) this.#znodes.add(path, systemZnode(path))
  }

  /**
   * Checks the rest of the earlier chunks, and then `chunk`. Never throws.
   * @param isOver asked after each entry. If it is true, the call returns false, and a later one continues.
   */
  add(chunk?: Uint8Array, isOver?: () => boolean): boolean {
    try {
      if (chunk !== undefined) this.#unfinished.push(new SnapshotChunkReader(chunk))
      for (let entry = this.#unfinished[0]; entry !== undefined; entry = this.#unfinished[0]) {
        if (!entry.next()) this.#unfinished.shift()
        else if (entry.kind === 'session') this.#sessions.add(sessionChecksum(decodeSession(entry.value())))
        else this.#addZnode(entry.key(), entry)
        if (isOver?.()) return false
      }
    } catch (error) {
      this.#error ??= error
      this.#unfinished.length = 0
    }
    return true
  }

  /** Called after the last chunk. A format that is too new is no damage: the reader of the chunks reports it. */
  isDamaged(): boolean {
    this.add()
    if (this.#error !== undefined) return !hasCode(this.#error, 'DATA_TOO_NEW')
    const { stat, acl, system } = this.#znodes
    const found = { ...[stat.value, acl.value, this.#sessions.value].reduce(addDigests), system: system.value }
    // A storage has no digest before its first txn.
    return !sameZxid(this.#header.zxid, ZERO) && !sameDigest(found, this.#header.digest)
  }

  #addZnode(path: string, { frame, valueStart, valueEnd }: SnapshotChunkReader): void {
    if (FROM_THE_START.includes(path)) this.#znodes.subtract(path, systemZnode(path))
    const znode = decodeStoredZnode(frame, valueStart, valueEnd, pathState(path), this.#shared, true, this.#source)
    this.#znodes.add(path, znode)
  }
}
